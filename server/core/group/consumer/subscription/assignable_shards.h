/* Determines which partitions of its topics a consumer group may be assigned, R21 (lineage). A
 * group may have 250,000 shards, and each may need an offset lookup, so this runs incrementally as
 * the last stage of a subscription scan (subscription_scan.h).
 *
 * The result is not a consistent snapshot. Any later change to a shard bumps the topics version or
 * notifies the group, which then scans again. A topic deleted during its scan has no partitions. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_ASSIGNABLE_SHARDS_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_ASSIGNABLE_SHARDS_H

#include "server/core/assignor/assignor.h"
#include "server/core/group/consumer/subscription/child_grants.h"
#include "server/core/state/ranges/ranges.h"
#include "server/core/state/topic/lineage_walk.h"

struct group;
struct job_subscriptions;
struct state;

/* Shards whose release others wait for: consumed parents, and descendants of a reopened shard. */
struct awaited_parents {
    struct range *parents; /* each is one shard; in no order */
    int32_t count;
    bool is_cut;    /* truncated at LIMIT_AWAITED_SHARDS, so any release triggers a scan */
    uint64_t steps; /* the group's count of ownership changes when the scan began */
};

/* Zero it and set partitions_left. [topics] and the bitmaps are in the subscriptions' arena. */
struct assignable_shards {
    struct assignor_topic *topics;  /* one for each topic of the subscriptions */
    struct assignor_topic *resumed; /* without pauses, back-offs and moves; or NULL */
    int32_t topics_count;           /* that are complete */
    int64_t shards_count;           /* of the topics that may withhold some */
    bool has_weights;               /* an operator has set a shard weight */
    bool has_requirements;          /* group_requirements_apply() to one of the topics */
    uint64_t requirements_version;  /* the highest of the topics, unless the group ignores them */
    int32_t partitions_left; /* of group.consumer.max.partitions; the oldest topics get them */
    int64_t partitions_cut;  /* those beyond that limit, which count as absent */
    struct child_grants grants;
    struct awaited_parents awaited;
    bool is_taken; /* assignable_shards_take() has moved these two out */
    /* Topics from this id on count as empty if the group has yet to start them; 0: none do. */
    uint64_t deferred_from;
    bool has_deferred;
    bool is_over_quota; /* so do the topics whose start may have offsets to store */
    bool defers_grants; /* they have exceeded a quota */

    /* State of the topic being scanned. */
    int32_t next; /* how many of its shards are done */
    struct lineage_walk walk;
    bool has_withheld;
    uint64_t *withheld_bits;
    uint64_t *ready_bits;
    uint64_t *blocking_bits;       /* their children wait for more than a release */
    struct lineage_walk ancestors; /* of waiting shards that are still held; zero until one is */
};

/* Continues subscriptions->assignable for about [max] work units, as counted by
 * job_subscriptions_continue(). Returns the units spent. */
int64_t assignable_shards_continue(struct job_subscriptions *subscriptions,
                                   const struct state *state,
                                   const struct group *group,
                                   int64_t max);

/* Transfers ownership of the grants and the awaited parents to the caller. */
void assignable_shards_take(struct assignable_shards *assignable,
                            struct child_grants *grants,
                            struct awaited_parents *awaited);
void assignable_shards_close(struct assignable_shards *assignable);

/* Counts the withheld partitions in [first, first + count), ignoring nonexistent ones. */
int32_t assignable_shards_withheld(const struct assignor_topic *topic,
                                   int32_t first,
                                   int32_t count);

#endif
