/* Lets an oracle observe the inputs and effects of each node's coordinator. The driver's calls are
 * wrapped at link time, so the product needs no hooks. */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_COORDINATOR_TAP_H
#define TESTS_SIMULATION_CLUSTER_WORLD_COORDINATOR_TAP_H

#include <stdint.h>

#include "server/core/coordinator.h"
#include "tests/simulation/cluster/world/world.h"

struct request;
struct effect;

enum input_kind {
    INPUT_REQUEST,
    INPUT_GONE,
    INPUT_APPLY,
    INPUT_CONFIRMED,
    INPUT_COMPUTED,
    INPUT_TICK,
    INPUT_WINNING,
    INPUT_ELECTED,
    INPUT_SUSPENDED,
    INPUT_DEPOSED,
    INPUT_REJECTED,
    INPUT_LEADER,
    INPUT_NODE,
    INPUT_STOPPING,
    INPUT_RESTORE
};

struct input {
    enum input_kind kind;
    int node;
    uint64_t incarnation;
    struct coordinator *coordinator;
    int64_t now_ms; /* the node's */
    union {
        struct request *req;           /* request, gone */
        const struct applied *applied; /* apply */
        uint64_t term;                 /* winning, elected */
        uint64_t number;               /* confirmed, rejected */
        uint64_t node_id;              /* leader, node */
        int64_t wall_ms;               /* tick */
        const struct span *snapshot;   /* restore */
    };
};

/* Optional callbacks, run inside the node. They must not block, and may use only the queries of
 * node.h. They allocate from the simulator's heap. */
struct input_events {
    void (*before)(void *ctx, const struct input *input);
    void (*after)(void *ctx, const struct input *input);
    /* Called for each effect when the driver takes it. */
    void (*effect)(void *ctx,
                   int node,
                   struct coordinator *coordinator,
                   const struct effect *effect);
};
void coordinator_tap_listen(const struct input_events *events, void *ctx);

#endif
