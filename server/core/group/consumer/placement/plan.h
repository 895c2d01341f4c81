/* The result of placement (placement.h): each member's role and planned assignment. Only the leader
 * has it. A plan is immutable once its job has run, so the next job reads it without a copy. */
#ifndef SERVER_CORE_GROUP_CONSUMER_PLACEMENT_PLAN_H
#define SERVER_CORE_GROUP_CONSUMER_PLACEMENT_PLAN_H

#include "server/core/group/runtime/standby_copies.h"
#include "server/core/state/ranges/range_set.h"

struct member;

#define PLAN_NEVER INT64_MAX

enum plan_role {
    PLAN_ACTIVE,   /* the assignor assigns to it */
    PLAN_SPARE,    /* it waits for a member to replace */
    PLAN_EXCLUDED, /* it is draining and awaits no spare, or has no capacity or no topics */
};

/* Times are on the coordinator's monotonic clock. */
struct plan_member {
    /* Unlike member.id, these two survive the restart of a static member. */
    uint32_t place;
    uint64_t name_hash;

    enum plan_role role;
    bool is_away;
    bool is_ejected; /* see ejection.h */
    bool
        is_unpaired; /* it is new and unlike the others, so it may replace one: placement_roles.c */
    int32_t capacity;
    /* Set only if the job has suspect shards (strikes.h). At most LIMIT_CRASH_UPTIME_MAX_MS. */
    int32_t uptime_ms;
    int32_t worked_ms; /* the part of its uptime in which it had shards */
    int64_t joined_ms; /* INT64_MIN: before the first plan */
    int64_t drain_ms;  /* when it stops waiting for a spare; PLAN_NEVER: it is not draining */
    bool was_retained, is_retained;      /* group_policy_retains(), before and with this plan */
    struct range_set shards;             /* its target once all warm-ups have ended */
    struct range_set old_former, former; /* consumer_former_of(), before and with this plan */

    /* Warm-up. */
    int32_t prepare_ms;        /* how long a move to it may wait; 0: it needs no warm-up */
    struct range_set ready;    /* as last reported before the plan */
    struct range_set incoming; /* those of [shards] that are still in another member's target */
    int64_t *incoming_due_ms;  /* for each of these shards: when it moves at the latest */
};

/* A member's copies (standbys.h). */
struct plan_standbys {
    bool is_known;                /* it has said which copies it has; if not, it gets none */
    struct standby_copies before; /* as in its session */
    struct standby_copies after;  /* each is KEPT or OUTGOING; its session knows which are ready */
};

struct placement_plan {
    int32_t references; /* counted in the event loop */
    int32_t members_count;
    struct plan_member *members;    /* in the order of the group */
    int64_t warmup_due_ms;          /* the earliest incoming_due_ms, or PLAN_NEVER */
    int64_t outgoing_due_ms;        /* the earliest due_ms of the copies, or PLAN_NEVER */
    bool has_redirected_suspects;   /* it may be unbalanced until their strikes expire */
    int32_t shards_without_kind;    /* they exceed LIMIT_REQUIREMENT_SETS */
    struct plan_standbys *standbys; /* per member; NULL: the group has no standbys */
    struct arena arena;
};

static inline bool plan_is_draining(const struct plan_member *member)
{
    return member->drain_ms != PLAN_NEVER;
}

static inline bool plan_is_active_and_present(const struct plan_member *member)
{
    return member->role == PLAN_ACTIVE && !member->is_away;
}

/* A plan with one reference and zeroed members. */
struct placement_plan *plan_new(int32_t members_count);
void plan_release(struct placement_plan *plan); /* accepts NULL */
/* Releases a finished plan, and returns a copy in one allocation, since an arena would be the
 * largest part of a small group. Of the range sets, it keeps only [shards] and [incoming]. */
struct placement_plan *plan_compact(struct placement_plan *plan);

/* An entry in which only the member's identity is set. */
struct plan_member plan_identify(const struct member *member);
/* The entry of the same member, or NULL. [plan] may be NULL. O(log members). */
const struct plan_member *plan_find(const struct placement_plan *plan,
                                    const struct plan_member *key);
/* When a spare or a draining member stops waiting; PLAN_NEVER for any other. */
int64_t plan_member_due_ms(const struct plan_member *member, int32_t delay_ms);
/* When the first spare, draining member or move stops waiting, or PLAN_NEVER. */
int64_t plan_due_ms(const struct placement_plan *plan, int32_t delay_ms);

#endif
