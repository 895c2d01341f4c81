/* The leader's unreplicated state of a consumer group (KIP-848). It extends struct group_runtime
 * (group/runtime/runtime.h).
 *
 * A heartbeat is handled in steps, each of which reads only committed state. A step that must
 * change the member, its subscription or its assignment adds a record to the group's batch
 * (batch.h). Once the batch is applied, the handler runs again and skips that step. A heartbeat
 * that needs no record gets a response immediately, even while writes are in flight. */
#ifndef SERVER_CORE_GROUP_CONSUMER_CONSUMER_RUNTIME_H
#define SERVER_CORE_GROUP_CONSUMER_CONSUMER_RUNTIME_H

#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/failures/failures.h"
#include "server/core/group/consumer/failures/strikes.h"
#include "server/core/group/consumer/placement/placement.h"
#include "server/core/group/consumer/placement/standbys.h"
#include "server/core/group/consumer/seek_end.h"
#include "server/core/group/consumer/subscription/consumer_shards.h"
#include "server/core/group/consumer/subscription/subscription_scan.h"
#include "server/core/group/consumer/target/balance.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group/runtime/runtime.h"

/* Flags in req->done: the completed steps of a heartbeat, or of a classic member's JoinGroup. */
enum heartbeat_step {
    STEP_JOINED = 1,        /* the join is committed */
    STEP_CHANGED = 2,       /* the member update is committed */
    STEP_AWAITED = 4,       /* the wait for a target has timed out */
    STEP_ADVANCED = 8,      /* the member was reconciled */
    STEP_ASSIGNED = 16,     /* reconciliation changed its assignment */
    STEP_PATTERN_SEEN = 32, /* its regular expression is valid */
    STEP_LEFT = 64,         /* the static member has left temporarily (epoch -2) */
    STEP_CREATED = 128,     /* the group was created for it */
};

struct consumer_runtime {
    struct group_runtime *runtime;

    /* Delayed requests, by what they wait for (wait.h). */
    struct request_list in_batch;    /* the batch that has their records */
    struct request_list for_target;  /* a target that includes them, or regex validation */
    struct request_list for_epoch;   /* the group epoch to be unlocked */
    struct request_list for_removal; /* the removal of their members */
    struct request_list ready;       /* nothing: they are woken and due to be handled */
    struct deadline for_target_due;
    struct deadline delayed_due; /* the first deadline in for_epoch, for_removal and ready */
    struct deadline resume;      /* continues unfinished work */
    bool yields; /* the next iteration starts no job, so that requests and removals get in */
    bool has_warned_of_racks;

    /* Worker heartbeats in a long poll (long_poll.h). */
    int32_t polled_epoch; /* the assignment epoch when all were checked; -1 forces a check */
    uint64_t polled_deleted_topic;   /* deleted_topic_of_group() at that time */
    struct request_list polling;     /* they wait for a change */
    struct request_list for_step;    /* they are queued for a batch */
    struct consumer_owners *targets; /* the reconciling workers by target partition; may be NULL */

    /* Cached result of deleted_topic_of_group(), and the versions that it is valid for. */
    uint64_t deleted_topic;
    uint64_t deleted_topics_version;
    uint64_t deleted_steps;

    /* The key of a protocol that all classic members supported at this group->members_changes; 0:
     * none is known. */
    uint64_t common;
    uint32_t common_changes;

    int32_t downgrade_epoch; /* a downgrade needs all members at this epoch; 0: none is due */
    int32_t counted_epoch;
    struct consumer_batch batch;
    struct balance balance;
    struct failures failures;
    struct strikes strikes;
    struct placement placement;
    struct standbys standbys;
    struct subscription_scan scan;
    struct seek_timer seek;

    /* The target (target.h). */
    struct deadline target_due;     /* the assignment interval is over */
    int64_t target_ms;              /* when that interval begins; INT64_MIN: there is none yet */
    int64_t joined_ms;              /* of the last join since then */
    int64_t target_began_ms;        /* when the computation of the next one began */
    uint64_t target_job;            /* job number, until the result is applied; 0: no job */
    struct job *building;           /* the job while its input is being copied; owned */
    struct job *target;             /* the finished job, until it is proposed; owned */
    bool has_only_joins;            /* nothing else has bumped the epoch since [target_ms] */
    enum rebalance_cause requested; /* by target_request(); CAUSE_NONE: no request */
    uint64_t requested_for;         /* the member that is the cause of that request; 0: none */

    /* Regular expressions (patterns.h). */
    uint64_t patterns_job;        /* number of the running job; 0: none */
    struct job *patterns;         /* the last result; owned */
    int64_t patterns_ms;          /* when it arrived; INT64_MIN: never */
    bool has_new_pattern;         /* a delayed request has a regex that is new to the group */
    uint64_t names_version;       /* topic names version that the next job waits for, or 0 */
    struct deadline patterns_due; /* the next job may begin */

    /* The topics (topic_changes.h, consumer_shards.h). */
    uint64_t topics_version; /* at the last check; 0 forces another check */
    uint64_t topics_filter;  /* from the last scan, for state_topics_changed_since() */
    struct consumer_shards shards;
};

/* The callbacks of group/runtime/runtime_kind.h. */
void consumer_runtime_arm_member(struct coordinator *c,
                                 struct member_session *session,
                                 const struct member *member);
void consumer_runtime_arm(struct coordinator *c, struct group_runtime *runtime);
/* Returns whether there was nothing to propose. */
bool consumer_runtime_process(struct coordinator *c, struct group_runtime *runtime);
void consumer_runtime_orphan(struct coordinator *c, struct group_runtime *runtime);
void consumer_runtime_redirect(struct coordinator *c, struct group_runtime *runtime);
bool consumer_runtime_is_idle(const struct group_runtime *runtime);
void consumer_runtime_free(struct coordinator *c, struct group_runtime *runtime);

/* Call after a classic group was upgraded. Drops the sessions of pending members. */
void consumer_runtime_begin(struct coordinator *c, struct group_runtime *runtime);

/* Schedules a topic check because the group's assignable shards have changed. */
void consumer_runtime_shards_changed(struct coordinator *c, struct group_runtime *runtime);
/* Schedules a topic check if relevant topics have changed since the last one. Call on each request
 * for the group. */
void consumer_runtime_check_topics(struct coordinator *c, struct group_runtime *runtime);
/* Charges the ready queue's budget for a request of this member, by the size of its subscription
 * and assignment. [member] may be NULL. */
void consumer_runtime_charge(struct coordinator *c, const struct member *member);

/* Call after a proposal was applied. Counts a rebalance if the group epoch has changed. */
void consumer_runtime_count_epoch(struct coordinator *c,
                                  struct group_runtime *runtime,
                                  enum rebalance_cause cause);

#endif
