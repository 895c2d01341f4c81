/* A node's state, made from records as the log makes them, and requests to the APIs
 * that the node handles by itself.
 *
 * Requests and responses go through the codec in the version asked for. So a test sees what a
 * client sees: fields that the version does not have get their defaults. */
#ifndef TESTS_UNIT_SERVER_KAFKA_FIXTURE_H
#define TESTS_UNIT_SERVER_KAFKA_FIXTURE_H

#include "rpc/base/arena.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/state/node.h"
#include "server/core/state/records/record.h"
#include "server/kafka/local.h"

enum { FIXTURE_PORT = 9092 };

struct fixture {
    struct state *state;
    struct arena arena;
    struct local_context ctx; /* node 1 of "cluster", which leads and has the listener PLAINTEXT */
    struct local_response response; /* the response to the last request, before it was encoded */
    struct client_info memo;
    const char *client_id;       /* of each request */
    struct principal *principal; /* the same */
    uint64_t index;
    int hints;           /* lines that were logged */
    char hint_event[64]; /* of the last one */
    char hint_key[64];
    const uint8_t *entropy; /* 16 random bytes for each request; NULL: zeros */
};

void fixture_init(struct fixture *f);
void fixture_close(struct fixture *f);
/* fixture_init(), with one node and the topic "jobs". It has 3 partitions, and commits of the
 * offsets 40 and 12 for partition 1. */
void fixture_open_jobs(struct fixture *f);

/* The record must take effect. */
void fixture_apply(struct fixture *f, enum record_type type, const void *body);
/* Registers a node at "host<id>":FIXTURE_PORT. If [listener] is NULL, its name is PLAINTEXT. */
void fixture_node(struct fixture *f, uint64_t id, const char *listener);
/* The topic's uuid consists of 16 bytes [mark]. */
void fixture_topic(struct fixture *f, const char *name, int32_t partitions, uint8_t mark);
/* Commits an offset for a group without members. */
void fixture_commit(struct fixture *f, const char *topic, int32_t partition, int64_t offset);

/* Where a shard ends now. */
void fixture_end(struct fixture *f, const char *topic, int32_t partition, int64_t offset);

struct uuid fixture_uuid(uint8_t mark);

/* The response as a client decodes it; NULL: there is none. */
const void *fixture_call(struct fixture *f,
                         enum api_key api_key,
                         int16_t version,
                         const void *request);

#endif
