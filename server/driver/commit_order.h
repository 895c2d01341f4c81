/* Detects a commit that reaches the coordinator after a later commit to the same group.
 *
 * A commit may be delayed by the log's queue, a quota or earlier requests on its connection. Its
 * client may time out and commit again on a new connection, which is served first. */
#ifndef SERVER_DRIVER_COMMIT_ORDER_H
#define SERVER_DRIVER_COMMIT_ORDER_H

#include "server/core/containers/hash.h"

enum { COMMIT_ORDER_SLOTS = 1024 };

/* The zero value is ready for use. Groups are hashed to slots, so false positives are possible. */
struct commit_order {
    uint64_t latest[COMMIT_ORDER_SLOTS];
};

/* Records that a commit is being dispatched. [arrival] increases with each received request.
 * Returns whether a later commit has already been dispatched. */
static inline bool commit_order_record(struct commit_order *all,
                                       struct span group,
                                       uint64_t arrival)
{
    uint64_t *latest = &all->latest[hash_of_span(group) % COMMIT_ORDER_SLOTS];
    if (arrival < *latest) {
        return true;
    }
    *latest = arrival;
    return false;
}

#endif
