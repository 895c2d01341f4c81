/* What a group has done with the shards of its topics, apart from its offsets: the child shards
 * that it has been granted, R21 (lineage), where it starts (group_start.h), and from which other
 * cluster its offsets came (group_origin.h). Immutable, and independent of the group's protocol.
 * For most groups of Kafka clients group_ext.shards is NULL. */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_SHARDS_H
#define SERVER_CORE_STATE_GROUP_GROUP_SHARDS_H

#include <stdint.h>

#include "server/core/state/group/group_origin.h"
#include "server/core/state/group/group_start.h"
#include "server/core/state/ranges/range_set.h"
#include "server/core/state/records/record.h"

struct group;
struct state;

/* The ranges of the two sets and the start times follow the struct in the same allocation. */
struct group_shards {
    enum group_start start;  /* the operator's setting */
    bool has_started_latest; /* in any topic, ever */
    uint32_t cow_epoch;      /* see containers/cow.h */
    uint64_t hash;
    struct group_origin origin;
    struct range_set granted; /* granted child shards */
    /* The partitions whose start is fixed. A topic has at most one range, which ends at
     * LIMIT_PARTITIONS and so includes the partitions that are added later. */
    struct range_set started;
    struct start_time *start_times; /* of some of the started topics, ascending by topic */
    int32_t start_times_count;
};

/* All zero for a group that has none. */
const struct group_shards *group_shards_of(const struct group *group);
/* Whether it has a start or a grant, and not only an origin. */
bool group_shards_has_progress(const struct group_shards *shards);
/* How many ranges the two sets have. */
int32_t group_shards_ranges(const struct group_shards *shards);

/* How many ranges and shards a search through the group's grants and their ancestors may visit, as
 * when a shard is reopened. O(ranges). */
int64_t group_shards_search_cost(const struct state *state, const struct group *group);

bool group_shards_has_grants(const struct group *group, uint64_t topic);
bool group_shards_is_granted(const struct group *group, uint64_t topic, int32_t partition);

#endif
