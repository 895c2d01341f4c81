/* Delays a worker's heartbeat until its assignment may have changed or a deadline passes. The
 * heartbeat is then handled again. A worker has at most one heartbeat in a long poll.
 *
 * A heartbeat whose worker may have a reconciliation step to take is *queued* for the group's next
 * batches. It keeps its deadline, so the length of that queue never delays a lease renewal. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_LONG_POLL_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_LONG_POLL_H

#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/requester.h"

/* Lives in the request's arena. */
struct long_poll {
    struct requester requester;
    struct request *req;
    struct member_session *session; /* NULL: the request is not waiting */
    struct request_list *list;      /* the group's [polling] or [for_step] */
    struct deadline due;
    uint64_t version; /* the worker's assignment version when the wait began */
};

void long_poll_init(struct coordinator *c);
void long_poll_close(struct coordinator *c);

/* Delays the request until [due_ms] at the latest. */
void long_poll_begin(struct coordinator *c,
                     struct member_session *session,
                     struct long_poll *long_poll,
                     int64_t due_ms);
/* Queues a waiting heartbeat, unless it is queued already. */
void long_poll_queue(struct long_poll *long_poll);
/* Ends the wait, and returns the request for the caller to handle. */
struct request *long_poll_end(struct coordinator *c, struct long_poll *long_poll);
/* Wakes the waiting heartbeat of one session, if any, or all those of the group. */
void long_poll_wake(struct coordinator *c, struct member_session *session);
void long_poll_wake_all(struct coordinator *c, struct group_runtime *runtime);
/* Fails all waiting heartbeats of the group with NOT_COORDINATOR. */
void long_poll_redirect(struct coordinator *c, struct group_runtime *runtime);
/* Disables long polling for the request, and handles it now if it is waiting. */
void long_poll_expedite(struct coordinator *c, struct request *req);

/* Adds a worker that waits for shards to [targets] of the group's runtime, unless it is there. A
 * release then finds it without visiting all members. */
void long_poll_index_target(struct group_runtime *runtime, const struct member *member);

/* Call after a member has changed. Queues its heartbeat if it has an update or is reconciling. */
void long_poll_check_member(struct coordinator *c, struct member_session *session);
/* The same for the workers whose targets overlap [ranges], which have changed owners. A [count] of
 * 0 means any partition. May be called during apply. */
void long_poll_check_ranges(struct coordinator *c,
                            struct group_runtime *runtime,
                            const struct range *ranges,
                            size_t count);
/* The same for all workers, but only if the target or the assignable shards have changed. */
void long_poll_check_group(struct coordinator *c, struct group_runtime *runtime);
/* After a topic change, schedules a topic check for groups with waiting heartbeats, in batches. */
void long_poll_check_topics(struct coordinator *c);

#endif
