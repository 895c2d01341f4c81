/* The leader-local data of a group: member sessions, delayed requests, timers and pending writes.
 *
 * A runtime is created on demand or by the scan after a failover. It is freed when the group
 * becomes empty or the node loses leadership. It is not replicated: the next leader rebuilds it
 * from the state, R1 (state implies action).
 *
 * Handlers and timers only update sessions and mark the group dirty. At the end of each input,
 * runtime_process_dirty() acts on all changes together, so members that leave or expire at the same
 * time cost one record and one rebalance. */
#ifndef SERVER_CORE_GROUP_RUNTIME_RUNTIME_H
#define SERVER_CORE_GROUP_RUNTIME_RUNTIME_H

#include <sys/queue.h>

#include "server/core/containers/table.h"
#include "server/core/group/runtime/pending_leaves.h"
#include "server/core/group/runtime/session.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/records/record.h"

/* A rebalance of a classic group (group/classic/rebalance.h).
 *
 *          first join               delay is over              applied
 *   IDLE --------------> DELAYED -----------------> GENERATING --------> IDLE
 *     |                                               ^    |
 *     | a member joined, changed, left or expired     |    | rejected by the log
 *     '----------------> JOINING ---------------------'    '-----------> JOINING
 *                                all have joined, or
 *                                the timeout is over
 *
 * If the log rejects the generation of a group without members, DELAYED is next instead of JOINING.
 * Clients see the committed phase in IDLE, and PreparingRebalance in all other stages. */
enum rebalance_stage { REBALANCE_IDLE, REBALANCE_DELAYED, REBALANCE_JOINING, REBALANCE_GENERATING };

struct group_runtime {
    struct group_slot *slot;          /* the committed group */
    LIST_ENTRY(group_runtime) link;   /* in the list of all runtimes */
    struct group_runtime *next_dirty; /* in the dirty list */
    bool is_dirty;

    /* Pending writes (pending_write.h). */
    uint32_t pending_writes;     /* proposals in flight */
    bool is_shared;              /* all of these replace static members */
    struct request_list waiting; /* requests delayed until they complete */
    struct deadline waiting_due;
    struct deadline retry; /* backoff after a rejected proposal */
    struct deadline pause; /* ends pending_write_yield(), which counts as a pending write */

    /* Member sessions (session.h) and their counts. */
    TAILQ_HEAD(, member_session) sessions; /* in join order */
    struct table by_id;
    struct table by_instance;        /* candidates only; the state indexes the members */
    struct member_session *removals; /* sessions scheduled for removal, in order */
    struct member_session **removals_last;
    struct pending_leaves leaves; /* LeaveGroups that wait for removals */
    int32_t members_joined;       /* members with a delayed JoinGroup */
    int32_t syncs;                /* delayed SyncGroups */
    int32_t members_unconfirmed;  /* members that may not know their ids */
    int32_t candidates;           /* clients that join for the first time */
    int32_t candidates_joined;    /* candidates with a delayed JoinGroup */
    int32_t pending;              /* issued but unused member ids */
    int32_t pending_proposed;     /* ids whose record is in flight */
    int64_t bytes;                /* what the delayed JoinGroups would add to group->bytes */

    /* The current rebalance. */
    enum rebalance_stage stage;
    int64_t started_ms;
    struct deadline join_due; /* the end of the delay (DELAYED) or of the rebalance timeout */
    bool is_overdue;          /* join_due has passed */
    int64_t delay_end_ms;     /* DELAYED: no join extends the delay beyond this */
    int32_t timeout_ms;       /* JOINING: the rebalance timeout */
    struct deadline late_due; /* JOINING: next step of rebalance_delay_track() */
    struct deadline sync_due; /* members that have sent no SyncGroup by then are removed */
    int64_t sync_end_ms;      /* no SyncGroup waits beyond this, even for a pending write */
    struct deadline grace;    /* a rebalance waits for unconfirmed members until then */

    /* The cause of the current or next rebalance (rebalance_cause.h). */
    enum rebalance_cause cause;
    struct buf cause_member; /* member id and client id of the cause */
    struct buf cause_client;
    struct buf cause_reason;
    uint64_t last_rejoined; /* the member that rejoined last, other than the initiator; 0: none */
    uint64_t initiator;     /* the member whose JoinGroup began the last rebalance; 0: none did */
    bool is_second_round;   /* it was the second round of a cooperative rebalance */
    struct rebalance_limiter *limiter; /* NULL: no client was charged in the last minute */

    /* The members' protocols (group/runtime/protocols.h). */
    struct buf candidates_type; /* the protocol type of the candidates */
    uint64_t *common;           /* the keys of those that all support */
    int32_t common_count;
    bool common_is_known;
    struct buf vote; /* the protocol that the members vote for */
    bool vote_is_known;

    /* What a classic group had when it was last found to stay classic (group/migration/). */
    struct classic_check {
        int32_t generation; /* 0: there was no check */
        enum group_start start;
        uint64_t topics_version;
        bool has_warned; /* that it should not */
    } classic_check;

    uint64_t sample_changes;           /* group/consumer/subscription/regex_acl.h */
    uint64_t rejoin_batch;             /* the open batch, if a member rejoins in it; else 0 */
    struct consumer_runtime *consumer; /* NULL for a classic group */
};

/* ---- Lifecycle ---- */

/* Returns the group's runtime. If there is none, creates it and starts all member sessions. */
struct group_runtime *runtime_of(struct coordinator *c, struct group_slot *slot);
/* Redirects the group's delayed requests to the next leader, except those with a write in
 * flight. */
void runtime_redirect(struct coordinator *c, struct group_runtime *runtime);
/* On loss of leadership: redirects all delayed requests and frees all runtimes. */
void runtime_drop_all(struct coordinator *c);
/* Call this just before the group is deleted. Fails its members' requests. Requests that may
 * recreate the group move to c->orphans, and are dispatched again after apply. */
void runtime_on_group_deleted(struct coordinator *c, struct group_slot *slot);

/* ---- Dirty groups ---- */

/* Queues the group for the next runtime_process_dirty(). */
void runtime_mark_dirty(struct coordinator *c, struct group_runtime *runtime);
/* Advances all dirty groups, and frees the runtimes that have become idle. */
void runtime_process_dirty(struct coordinator *c);

/* ---- Helpers for handlers ---- */

/* The number of the next generation. */
int32_t runtime_next_generation(const struct group_runtime *runtime);
/* The phase that a client sees. */
enum group_phase runtime_phase(const struct group_slot *slot);
/* Logs that a deletion is rejected because the group is in use, and names one member. */
void runtime_log_in_use(struct coordinator *c,
                        const struct group_slot *slot,
                        const struct request *req);
/* If the member is being removed, delays the request until that is applied and returns true: R6
 * (removal in flight). */
bool runtime_waits_for_removal(struct coordinator *c,
                               struct group_slot *slot,
                               const struct member *member,
                               struct request *req);
/* session_renew() with the member's session timeout. */
void runtime_renew_session(struct coordinator *c,
                           struct group_slot *slot,
                           const struct member *member);

/* For tests: aborts if a runtime's counters do not match its sessions. */
void runtime_check(const struct coordinator *c);

#endif
