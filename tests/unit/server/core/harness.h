/* Test fixture: a leading coordinator with an in-memory log. Proposals wait until harness_commit().
 */
#ifndef TESTS_UNIT_SERVER_CORE_HARNESS_H
#define TESTS_UNIT_SERVER_CORE_HARNESS_H

#include <stddef.h>
#include <stdint.h>

#include "server/core/coordinator.h"

struct harness_entry {
    uint64_t number;
    bool is_read; /* it is confirmed without an entry */
    struct buf records;
};

struct harness {
    struct coordinator *core;
    uint64_t term;
    uint64_t index; /* of the last entry that was applied */
    int64_t now_ms;
    struct harness_entry *waiting; /* proposed, not committed */
    size_t waiting_count;
    size_t waiting_cap;
    void (*response)(struct request *req, const void *response);
    void (*log)(const char *line); /* may be NULL */
};

/* The coordinator's limits are those of tests/unit/server/core/limits.h. */
void harness_init(struct harness *harness,
                  void (*response)(struct request *req, const void *response));
/* Aborts if the coordinator's state and counters are inconsistent. */
void harness_close(struct harness *harness);

/* Carries out the effects of an input that the test has given. */
void harness_drain(struct harness *harness);

/* Each function gives the coordinator one input and carries out the effects that follow. */
void harness_request(struct harness *harness, struct request *req);
/* Delivers a node's registration. */
void harness_registration(struct harness *harness, uint64_t node_id, struct span registration);
void harness_depose(struct harness *harness);
/* Makes the coordinator the leader of the next term. */
void harness_elect(struct harness *harness);
void harness_tick(struct harness *harness, int64_t to_ms);
/* Commits and applies only what waits now: one round trip of the log. */
void harness_commit_round(struct harness *harness);
/* Commits and applies all that waits, and all that is proposed meanwhile. */
void harness_commit(struct harness *harness);

#endif
