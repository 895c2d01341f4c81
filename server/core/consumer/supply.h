/* Which partitions of its topics a server-assigned group may be given, R21 (lineage). Topics may
 * have a million shards, and a look at one may need the group's offset. So this is found out over
 * many turns, as the last part of a census (census.h).
 *
 * Each shard is seen as it is in its turn. Whatever changes one later also changes the version of
 * the topics, or is told to the group, which then looks again. */
#ifndef SERVER_CORE_CONSUMER_SUPPLY_H
#define SERVER_CORE_CONSUMER_SUPPLY_H

#include "server/core/assignor/assignor.h"
#include "server/core/facts/run_set.h"

struct group;
struct job_subscriptions;
struct state;

/* Zeroed, it has seen nothing. Its memory is in the arena of its subscriptions. */
struct supply {
    int doublings;                 /* of the work that makes a piece; the owner may set it */
    struct assignor_topic *topics; /* one for each topic of the subscriptions */
    int32_t topics_count;          /* that are complete */
    int64_t shards_count;          /* of the topics that may withhold some */
    bool has_weights;              /* an operator gave one to a shard */
    struct run_set ready;          /* the first LIMIT_HANDED_SHARDS children to hand out */
    int32_t ready_count;
    struct run_set awaited; /* parents that are consumed and still held; in no order */

    /* Of the topic at hand. */
    int32_t next;
    bool has_withheld;
    uint64_t *withheld_bits;
    uint64_t *ready_bits;
};

/* Goes on with subscriptions->supply for about [most] pieces of work, and returns how many it has
 * done. A piece is as much as a name in job_subscriptions_work(). */
int64_t supply_work(struct job_subscriptions *subscriptions,
                    const struct state *state,
                    const struct group *group,
                    int64_t most);

/* How many of so many partitions from [first] on are withheld. Those that the topic lacks are not.
 */
int32_t supply_withheld(const struct assignor_topic *topic, int32_t first, int32_t count);

#endif
