/* The cluster on which a transcript runs: two coordinators, an in-memory log and a manual clock. */
#ifndef TESTS_SCENARIOS_RUNNER_WORLD_H
#define TESTS_SCENARIOS_RUNNER_WORLD_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/kafka/api.h"
#include "server/core/coordinator.h"
#include "tests/scenarios/runner/names.h"

enum { WORLD_JOBS_MAX = 100 };
enum { WORLD_NODES = 2, WORLD_REQUESTS_MAX = 60000, WORLD_DEADLINES_MAX = 200000 };

struct world_node {
    char name[8];
    uint64_t id;
    uint64_t incarnation; /* of the process; rises with each restart */
    struct coordinator *coordinator;
};

/* An entry of the log, or a proposal that is not committed yet. */
struct world_entry {
    struct applied applied;
    struct buf records; /* owned */
    int proposer;       /* a node; -1: none of them */
    uint64_t incarnation;
};

/* A job that a node has asked for. */
struct world_job {
    struct job *job;
    int node;
    uint64_t incarnation;
};

struct world_request {
    struct request req;
    struct arena arena;
    struct buf bytes; /* the memory to which the request points */
    char label[64];
    int node;
    uint64_t incarnation;
    bool has_response;
};

enum { WORLD_PRINCIPALS = 16 };

struct world {
    struct principal *principals[WORLD_PRINCIPALS];
    struct coordinator_limits limits;
    struct world_node nodes[WORLD_NODES];
    bool is_started;
    int leader; /* -1: nobody */
    uint64_t term;
    int64_t now_ms;
    int64_t wall_ahead_ms;
    bool is_wall_off;

    struct world_entry *log; /* committed */
    size_t log_count;
    struct world_entry *held;
    size_t held_count;
    bool is_holding;
    uint64_t batch_index; /* that the next proposals share; 0: each gets one of its own */
    struct world_job jobs[WORLD_JOBS_MAX];
    size_t jobs_count;
    bool is_holding_jobs;
    /* what happens to the next proposal: 0 it is taken, 1 there is no room, 2 the node does not
     * lead */
    int reject;

    struct world_request **requests;
    size_t requests_count;
    uint64_t entropy;

    void *frozen; /* by freeze */
    int frozen_node;
    uint64_t frozen_index;

    bool shows_records;
    bool is_quiet;        /* nothing is printed */
    char log_events[512]; /* only these log lines are printed: " NAME NAME "; "": all */
    struct names *names;
    struct buf out;
    char error[300]; /* empty if there is no error */
};

void world_init(struct world *w);
void world_close(struct world *w);
void world_fail(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* n1 leads from now on. The first command calls this. */
void world_start(struct world *w);
void world_advance(struct world *w, int64_t to_ms);
/* Call this after each input. Executes the effects and what is due now, and checks that hashes are
 * equal and invariants hold. */
void world_settle(struct world *w);

/* Looks up a Kafka API or an internal request type. */
const struct api *world_api(int16_t key);
/* Sends the request to the node's coordinator. */
void world_send(struct world *w, int node, struct world_request *req);
struct world_request *world_new_request(struct world *w, const char *label, int node);
/* All requests of a user share one principal, as those of a connection do. */
struct principal *world_principal(struct world *w, struct span name);
/* The last request with this label; NULL: there is none. */
struct world_request *world_find_request(struct world *w, struct span label);

/* Appends records to the log, as if another process had proposed them. */
void world_append(struct world *w, struct span records);
void world_commit(struct world *w, size_t count);
void world_lose(struct world *w);
/* Runs all jobs that wait. */
void world_compute(struct world *w);

void world_depose(struct world *w);
void world_win(struct world *w, int node);
void world_elected(struct world *w);
void world_restart(struct world *w, int node);
void world_freeze(struct world *w, int node);
void world_thaw(struct world *w);

/* The checks at the end of a file. */
void world_finish(struct world *w);

#endif
