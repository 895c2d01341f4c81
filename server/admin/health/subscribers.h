/* The members that could take a shard. Advice that counts on other members, or asks for
 * new ones, is checked against these. */
#ifndef SERVER_ADMIN_HEALTH_SUBSCRIBERS_H
#define SERVER_ADMIN_HEALTH_SUBSCRIBERS_H

#include "server/admin/health/check.h"

/* Whether the member wants any of the topic's shards, and not only pinned ones, and has the labels
 * for [shard]. It may still be drained or full. */
bool subscribers_include(const struct check *check,
                         const struct member *member,
                         struct range shard);

/* Such members, without the spares and those that are drained or away. */
struct subscribers {
    int32_t count;
    bool has_room;                          /* one of them may be given another shard */
    const struct member_health *least_busy; /* it has the fewest shards; NULL: there is none */
};

/* Leaves out the member with the id [except], unless that is 0. Call it after check_shards().
 * May yield. */
struct subscribers subscribers_of(struct check *check, struct range shard, uint64_t except);

#endif
