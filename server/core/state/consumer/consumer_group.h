/* The replicated state of a consumer group (KIP-848). Only state_apply() changes it. A group is a
 * consumer group if group.consumer is not NULL, and the fields of group.h then mean:
 *
 *   group.generation         the group epoch
 *   group.protocol_type      "consumer"; protocol_name is null
 *   group.has_assignment, is_changed, leader, pending   false, false, 0, none
 *   member.consumer          not NULL, whichever protocol the member uses
 *   member_assignment()      null
 *   member.protocols         empty unless the member uses the classic protocol
 *
 * Member epoch <= assignment epoch <= group epoch. None of them decreases, except that a rejoining
 * member restarts at 0: R13 (lost responses). A new group has an empty target assignment at its
 * group epoch, so a member gets a nonzero epoch even before the assignor has run.
 *
 * A member *holds* a partition while it owns or is revoking it. At most one member holds a
 * partition (guarantee 3); see consumer_owner(). */
#ifndef SERVER_CORE_STATE_CONSUMER_CONSUMER_GROUP_H
#define SERVER_CORE_STATE_CONSUMER_CONSUMER_GROUP_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"
#include "server/core/state/consumer/consumer_subscription.h"
#include "server/core/state/consumer/mixed_subscriptions.h"
#include "server/core/state/ranges/range_set.h"
#include "server/core/state/ranges/ranges.h"

struct group;
struct member;
struct state;
struct topic;

/* A member's reconciliation state; see "Reconciliation" in reference/protocol.md. */
enum consumer_state {
    CONSUMER_STABLE,     /* it owns its whole assignment for its epoch */
    CONSUMER_UNREVOKED,  /* it has not yet acknowledged a revocation */
    CONSUMER_UNRELEASED, /* it waits for partitions that other members still hold */
    CONSUMER_FENCED,     /* removed by an operator, but its client may still be running */
    CONSUMER_STATES      /* number of values */
};

/* The partitions that a member owns and those it must revoke. Immutable. */
struct current_assignment {
    int32_t owned_count;
    int32_t revoking_count;
    uint64_t hash;
    uint32_t cow_epoch; /* see containers/cow.h */
    int32_t partitions; /* of all ranges */
    struct assigned_range
        ranges[]; /* the owned ones, then the revoking ones; each part is sorted */
};

/* A member's target assignment, in one allocation. */
struct consumer_target {
    int32_t epoch; /* the assignment epoch of this target */
    int32_t count;
    uint64_t hash;
    uint32_t cow_epoch;
    uint32_t partitions; /* of the first [count] ranges */
    int32_t former_count;
    struct range ranges[]; /* the target, then the former target; each part is sorted */
};

/* The additional state of a worker (workers.md), whose name is its instance id. A worker without
 * topics is leaving. One that is away holds nothing but keeps its target assignment. */
struct consumer_worker {
    struct span address; /* null: none */
    struct span user;    /* the authenticated user; null: anonymous */
    struct span process; /* "HOST:PID"; null: not given */
    int32_t capacity;    /* 0: it gets only pinned shards */
    bool starts_latest;  /* its `start_from`: group/group_start.h */
    bool is_replaced;    /* fenced because another worker took its name */
    int32_t back_ms;     /* how long it may be away */
    int32_t prepare_ms;  /* how long a move to it may wait for its warm-up */
    /* Assignment versions, from the owner epoch sequence. Each change takes a new one. */
    uint64_t first_version;
    uint64_t version; /* 0: no assignment yet */
};

/* Stored inside the member's allocation, as is [worker] with its strings. */
struct consumer_member {
    /* The subscription: set by the records consumer_begun and consumer_member. */
    const struct consumer_subscription *subscription;
    struct consumer_worker *worker; /* NULL: not a worker */
    bool is_classic;                /* uses the classic protocol: JoinGroup, SyncGroup, Heartbeat */

    /* For the histories, if the member was fenced at FEATURE_LEVEL_PLACEMENT or later. */
    int8_t fence_cause;      /* an enum owner_cause, or a rebalance_cause; CAUSE_NONE: it was not */
    struct span former_name; /* the instance id that it has lost; null: none */

    /* The reconciliation state: set by the record consumer_current. */
    bool is_away;  /* a static member that left temporarily (epoch -2); it keeps its partitions */
    int32_t epoch; /* 0: it has rejoined and has no assignment yet */
    int32_t previous_epoch; /* its epoch before that one, R13 (lost responses); 0: none */
    enum consumer_state state;

    /* Use the functions below to read these. */
    const struct current_assignment *current; /* NULL: nothing */
    const struct consumer_target *target;     /* NULL: nothing */
};

/* A regular expression that members subscribe with. It matches nothing until it [is_resolved]. */
struct consumer_pattern {
    struct span regex;
    bool is_resolved;
    uint64_t topics_version; /* state_totals.topics_version when it was resolved */
    /* topic.id, ascending; some of the topics may have been deleted since. */
    const uint64_t *topics;
    int32_t topics_count;
    int32_t users; /* reference count of subscribing members */
};

struct consumer_owners;

/* Accounted sizes of all members' current and target assignments (state_size.h). */
struct consumer_sizes {
    int64_t held;
    int64_t target;
};

struct consumer_group {
    int32_t assignment_epoch;
    /* CAUSE_BACKOFF, CAUSE_WARMUP or CAUSE_DELAY if the target awaits the end of one. Only the
     * leader that wrote it knows the details, so the next one replaces it. Otherwise CAUSE_JOIN if
     * it awaits the return of a member that is away, or else CAUSE_NONE. */
    int8_t pending_cause;
    struct span assignor;    /* computed the target assignment; empty before the first one */
    uint64_t topics_version; /* the topics version that the group epoch reflects */
    /* The last batch that changed an owner or an owner epoch; 0: none. */
    uint64_t owners_version;
    /* The topics version since which the group has had classic members. Their clients may not know
     * of partitions that were added later. 0: they may not know of earlier ones either. */
    uint64_t classic_topics_version;
    /* A classic member that owns its target needs no new epoch. Each target sets this from the
     * feature level, so that raising the level changes no group's state by itself. */
    bool keeps_classic_epochs;
    struct consumer_pattern *patterns; /* ascending by regex */
    int32_t patterns_count;

    /* Derived and node-local data. */
    struct consumer_owners *owners;
    struct mixed_subscriptions mixed_subscriptions;
    struct consumer_sizes sizes;
    int32_t reconciled_count; /* members for which consumer_is_reconciled() is true */
    int32_t classic_count;    /* members on the classic protocol */
    int32_t workers_count;
    uint64_t steps_hash;    /* sum of consumer_step_hash() */
    uint64_t patterns_hash; /* sum of consumer_pattern_hash() */
    uint64_t targets_hash;  /* sum of consumer_member_target_hash() */
};

/* ---- Members ---- */

struct assigned_ranges consumer_owned(const struct member *member);
struct assigned_ranges consumer_revoking(const struct member *member);
struct assigned_lists consumer_lists(const struct member *member);
int32_t consumer_count_ranges(const struct member *member); /* in both lists */

/* The partitions of both lists, allocated in the arena. */
struct range_set consumer_held(const struct member *member, struct arena *arena);
/* The member's target assignment. */
struct ranges consumer_target_of(const struct member *member);
/* The shards that a pause has taken from its target, and those that it has kept since then. Empty
 * if none are paused. It grants nothing, and only guides the placement after the resume. */
struct ranges consumer_former_of(const struct member *member);

/* The partition counts of the current and the target assignment, added up. O(1). */
int64_t consumer_partitions_of(const struct member *member);

/* Whether the member is stable at the assignment epoch and not away. A worker only needs the epoch
 * at which its own target last changed. A classic member needs no new epoch either while it owns
 * its target, since an eager one would stop all its work to get it (keeps_classic_epochs). */
bool consumer_is_reconciled(const struct group *group, const struct member *member);

/* Whether the member, of either kind of group, is a worker. */
bool consumer_is_worker(const struct member *member);
/* Whether the member, of either kind of group, is a worker that has sent `leaving`. */
bool consumer_is_leaving_worker(const struct member *member);
/* The worker state of a consumer group member; all zero if it is not a worker. */
const struct consumer_worker *consumer_worker_of(const struct member *member);
/* Whether the member, of either kind of group, is CONSUMER_FENCED. */
bool consumer_is_fenced(const struct member *member);

/* Ignores the regex. O(log names). */
bool consumer_subscribes_by_name(const struct member *member, struct span name);
/* Whether the member subscribes to the topic by name, or by its regex as last resolved. */
bool consumer_subscribes(const struct group *group,
                         const struct member *member,
                         const struct topic *topic);

/* Filters [ranges] to existing partitions of subscribed topics. Allocates in [arena]. */
struct range_set consumer_subscribed(const struct state *state,
                                     const struct group *group,
                                     const struct member *member,
                                     struct ranges ranges,
                                     struct arena *arena);

/* ---- The group ---- */

/* The member that holds the partition; NULL: there is none. O(1). */
const struct member *consumer_owner(const struct group *group, uint64_t topic, int32_t partition);
/* That member's range that contains the partition, or NULL. */
const struct assigned_range *consumer_assigned_range(const struct group *group,
                                                     uint64_t topic,
                                                     int32_t partition);
/* The same if [member] owns the partition or has yet to release it, and otherwise NULL. Its cost
 * does not depend on the size of the group. */
const struct assigned_range *consumer_held_range(const struct member *member,
                                                 uint64_t topic,
                                                 int32_t partition);

/* NULL: no member has this regular expression. */
const struct consumer_pattern *consumer_pattern(const struct group *group, struct span regex);

/* The group states of KIP-848. consumer_phase() is O(1). */
enum consumer_phase {
    CONSUMER_EMPTY,       /* no members */
    CONSUMER_ASSIGNING,   /* group epoch > assignment epoch */
    CONSUMER_RECONCILING, /* some member is not reconciled */
    CONSUMER_RECONCILED,  /* Kafka's "Stable" */
};
enum consumer_phase consumer_phase(const struct group *group);

/* Whether the member may commit an offset for the partition with member epoch [epoch] (KIP-1251).
 * The current epoch is accepted unless another member holds the partition, which Kafka does not
 * check. An older one is accepted if the member has held the partition since then. */
bool consumer_may_commit(const struct group *group,
                         const struct member *member,
                         int64_t epoch,
                         uint64_t topic,
                         int32_t partition);

/* Aborts where an invariant is broken (docs/internals/invariants.md); part of group_check(). */
void consumer_check(const struct group *group);

#endif
