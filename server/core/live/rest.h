/* A group at rest: it is Stable, all members have their assignments, and nothing waits. Most groups
 * are so most of the time. The leader then gives up the live group and its seats, and remembers
 * little more than when each session ends. consumer/consumer_rest.h says which server-assigned
 * groups rest.
 *
 * Commits, and heartbeats that change nothing, leave the group at rest. Everything else calls
 * live_of(), which makes the live group anew from the facts and from the rest. Members change only
 * by decisions of a live group, so they stay as they are during a rest. */
#ifndef SERVER_CORE_REST_H
#define SERVER_CORE_REST_H

#include "server/core/live/live.h"

/* What the rest of a server-assigned group also remembers. */
struct rest_assigned {
    uint64_t topics_version; /* these three are those of struct consumer_live, ... */
    uint64_t topics_filter;
    int64_t target_ms;
    uint64_t newest_member; /* ... and these two those of its balance */
    int64_t calm_until_ms;
    struct client_notes notes[]; /* by group_position() */
};

static inline bool rest_is_on(const struct group_slot *slot)
{
    return slot->rest != 0;
}

/* The group has had a turn. If it is calm, it will soon come to rest. */
void rest_consider(struct coordinator *c, struct live_group *live);
/* The member at this group_position() of a group at rest is alive: its session starts anew. */
void rest_renew(struct coordinator *c,
                const struct group_slot *slot,
                int32_t at,
                int32_t session_ms);
/* The same for a member of a classic group. */
static inline void rest_touch(struct coordinator *c,
                              const struct group_slot *slot,
                              const struct member *member)
{
    rest_renew(c, slot, (int32_t)member->place, member->session_timeout_ms);
}
/* The group must be server-assigned, and at rest. */
struct rest_assigned *rest_assigned(const struct coordinator *c, const struct group_slot *slot);
/* Where a group at rest keeps the member's bearer (live/bearer.h); NULL: the rules are off. */
struct principal **rest_bearer(const struct coordinator *c,
                               const struct group_slot *slot,
                               const struct member *member);
/* The next tick that has time for it ends the group's rest. */
void rest_end_soon(struct coordinator *c, const struct group_slot *slot);
/* live_of() has made the live group of a group at rest. Gives it all that the rest remembers. */
void rest_end(struct coordinator *c, struct live_group *live);
/* For seating.h: the first forgets a rest, and the second names a group at rest. There must be
 * one. Neither looks at the facts. */
void rest_drop(struct coordinator *c, struct group_slot *slot);
struct group_slot *rest_last(const struct coordinator *c);

/* For tests: aborts if a rest does not fit its group. */
void rest_check(const struct coordinator *c);

#endif
