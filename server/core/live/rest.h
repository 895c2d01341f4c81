/* A classic group at rest: it is Stable, all members have their assignments, and nothing waits.
 * Most groups are so most of the time. The leader then gives up the live group and its seats, and
 * remembers little more than when each session ends.
 *
 * Heartbeats and commits of members leave the group at rest. Everything else calls live_of(), which
 * makes the live group anew from the facts and from the rest. No client can tell the difference.
 * Members change only by decisions of a live group, so they stay as they are during a rest. */
#ifndef SERVER_CORE_REST_H
#define SERVER_CORE_REST_H

#include "server/core/live/live.h"

static inline bool rest_is_on(const struct group_slot *slot)
{
    return slot->rest != 0;
}

/* The group has had a turn. If it is calm, it will soon come to rest. */
void rest_consider(struct coordinator *c, struct live_group *live);
/* The member of a group at rest is alive: its session starts anew. */
void rest_touch(struct coordinator *c, const struct group_slot *slot, const struct member *member);
/* Where a group at rest keeps the member's bearer (live/bearer.h); NULL: the rules are off. */
struct principal **rest_bearer(const struct coordinator *c,
                               const struct group_slot *slot,
                               const struct member *member);
/* live_of() has made the live group of a group at rest. Gives it all that the rest remembers. */
void rest_end(struct coordinator *c, struct live_group *live);
/* For seating.h: the first forgets a rest, and the second names a group at rest. There must be
 * one. Neither looks at the facts. */
void rest_drop(struct coordinator *c, struct group_slot *slot);
struct group_slot *rest_last(const struct coordinator *c);

/* For tests: aborts if a rest does not fit its group. */
void rest_check(const struct coordinator *c);

#endif
