/* When the leader has last heard from a member, and how often it expects to.
 *
 * Like all views, this changes nothing, never yields, and accepts any group on any node. Times are
 * on the coordinator's monotonic clock. */
#ifndef SERVER_CORE_VIEW_SILENCE_VIEW_H
#define SERVER_CORE_VIEW_SILENCE_VIEW_H

#include <stdint.h>

struct coordinator;
struct group_slot;
struct member;

struct silence_view {
    /* False if the member waits for a response, has left or is being removed, and on a follower.
     * The rest is then zero. */
    bool expects_heartbeats;
    int64_t since_ms;    /* its last request, or when this leader loaded the group */
    int64_t interval_ms; /* between its heartbeats; 0: not known yet */
    int32_t session_timeout_ms;
};

/* [member] is a member of [slot]. */
struct silence_view silence_view_of(const struct coordinator *c,
                                    const struct group_slot *slot,
                                    const struct member *member);

#endif
