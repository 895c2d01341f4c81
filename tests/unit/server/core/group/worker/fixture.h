/* A coordinator with the group "g" of workers on the topic "t", whose shards are named "s0", "s1"
 * and so on. Each test runs in its own process, so the fixture is global. */
#ifndef TESTS_UNIT_SERVER_CORE_GROUP_WORKER_FIXTURE_H
#define TESTS_UNIT_SERVER_CORE_GROUP_WORKER_FIXTURE_H

#include "server/core/group/worker/worker_requests.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/state.h"
#include "server/core/topics/shard_requests.h"
#include "tests/unit/server/core/harness.h"

enum { FIXTURE_WORKERS = 8, FIXTURE_SHARDS = 1001, MINUTE_MS = 60000 };

struct fixture_worker {
    int32_t capacity; /* 0: it does not run; -1: it has the capacity 0 */
    bool is_draining, is_drained;
    bool is_named; /* its id is also its name */
    int64_t version;
    int32_t failures; /* the count that it reports for each of its shards; 0: no report */
};

/* Every request that the harness gets is part of one of these. */
struct fixture_request {
    struct request req;
    const void *response;
};

extern struct fixture {
    struct harness harness;
    struct arena arena; /* for requests; reset by each round of heartbeats */
    int32_t responses;
    struct principal *principal; /* of the connection that sends the next requests; may be NULL */
    struct fixture_worker workers[FIXTURE_WORKERS];
    int owner[FIXTURE_SHARDS]; /* the last worker that was assigned it; -1: none */
    int64_t owner_epoch[FIXTURE_SHARDS];
    int64_t moved_ms[FIXTURE_SHARDS];
    int32_t moves;               /* from one worker to another */
    double load[FIXTURE_SHARDS]; /* that its owner reports; 0: none for it and those after it */
    int noise_percent;
} fixture;

void fixture_init(void);
void fixture_close(void);

/* Advances the clock, and applies all proposals. */
void fixture_wait(int64_t ms);
/* Sends a request. Returns where its response will be stored. */
const void **fixture_begin(int16_t key, int16_t version, const void *request);
/* The same, and waits for the response. */
const void *fixture_request(int16_t key, int16_t version, const void *request);
/* The names of the shards [first, first + count). */
struct span *fixture_names(int32_t first, int32_t count);
/* 7 for the shard id "t/s7". */
int32_t fixture_shard_number(struct span id);
const struct shard_names_response *fixture_create(int32_t first, int32_t count, int32_t weight);
/* Creates shards whose names are padded to this length. */
void fixture_create_long(int32_t count, size_t name_bytes);

/* Counts one entry of LIMIT_FAILURES for each of [count] other groups. Call it once. */
void fixture_add_failing_groups(int32_t count);

/* Changes the policy of "g", which must succeed. */
void fixture_policy(struct group_policy_request request);
void fixture_set(enum group_setting setting, int32_t value);

/* Each running worker heartbeats and releases its revoked shards. The first has the id "A". */
void fixture_heartbeat(void);
/* They do so every ten seconds. */
void fixture_work(int64_t ms);
/* Starts the next [count] workers, and waits for their assignments. */
void fixture_add_workers(int count, int32_t capacity);

#endif
