#include "server/core/group/consumer/subscription/topic_starts.h"

#include "rpc/base/minmax.h"
#include "server/core/group/runtime/member_principal.h"
#include "server/core/limits.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/lineage_walk.h"
#include "server/core/state/topic/shard_names.h"

bool topic_starts_are_needed(const struct group *group)
{
    return group->consumer->workers_count > 0 || group_start_setting(group) == GROUP_START_LATEST;
}

bool topic_starts_is_running(const struct group *group, uint64_t topic)
{
    struct range all = {topic, 0, LIMIT_PARTITIONS};
    return !consumer_owners_is_unowned(group->consumer->owners, all);
}

static bool is_latest(const struct group *group, const struct topic *topic, enum group_start start)
{
    /* The setting may have changed, or the worker may have left, since the first record. */
    bool is_resumed = group_start_fixed_from(group, topic->id) < LIMIT_PARTITIONS;
    return is_resumed || start == GROUP_START_LATEST;
}

bool topic_starts_may_store(const struct group *group,
                            const struct topic *topic,
                            enum group_start start)
{
    /* The ends of Kafka's topics are not in the state. The gateway stores them before a worker
     * joins (gateway/offsets/start_offsets.c). */
    bool has_ends = topic->lineage != NULL;
    if (!has_ends) {
        return false;
    }
    return is_latest(group, topic, start) && !topic_starts_is_running(group, topic->id);
}

/* Offsets keep shards from being retired, so a member that may not commit them must not get them
 * this way. Adds its work to [*steps]. */
static bool has_reader(const struct coordinator *c,
                       const struct group_slot *slot,
                       const struct topic *topic,
                       int64_t *steps)
{
    const struct group *group = slot->committed;
    for (int32_t i = 0; i < group->members_count; i++) {
        if (member_principal_subscribes(c, slot, group->members[i], topic, steps)) {
            return true;
        }
    }
    return false;
}

static bool has_offset(const struct group *group, const struct topic *topic, int32_t partition)
{
    return offsets_find(&group->offsets, topic->id, partition) != NULL;
}

/* Returns a bitmap of the shards that have an ancestor in which the group has an offset. They
 * continue that ancestor, so skipping their records would leave a gap: R21 (lineage). An offset
 * that an earlier record of this start has stored does not count. */
static const uint64_t *find_continued(const struct group *group,
                                      const struct topic *topic,
                                      struct arena *arena)
{
    uint64_t *positioned = lineage_new_bits(topic, arena);
    for (int32_t partition = 0; partition < topic->partitions_count; partition++) {
        const struct shard *shard = lineage_shard(topic, partition);
        if (shard->children_count == 0) {
            continue;
        }
        const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
        if (row != NULL && !offset_row_is_skipped(row)) {
            lineage_mark(positioned, partition);
        }
    }
    return lineage_mark_descendants(topic, positioned, arena);
}

/* Lists the ends of the shards from out->first up to [end] that have records to skip. A sealed
 * shard is then consumed. */
static void add_ends(const struct group *group,
                     const struct topic *topic,
                     int32_t end,
                     struct record_topic_start *out,
                     struct arena *arena)
{
    int32_t first = (int32_t)out->first;
    bool is_last_record = first == 0;
    const uint64_t *continued = find_continued(group, topic, arena);
    out->offsets = arena_alloc_raw(arena, (size_t)(end - first) * sizeof *out->offsets);
    for (int32_t partition = first; partition < end; partition++) {
        const struct shard *shard = lineage_shard(topic, partition);
        bool may_be_read = shard_names_exists(topic, partition) && shard->state != SHARD_RETIRED;
        bool has_records = may_be_read && shard->end > 0;
        bool has_position =
            has_offset(group, topic, partition) || lineage_has(continued, partition);
        if (has_records && !has_position) {
            out->offsets[out->offsets_count++] = (struct record_offset){
                .partition = (uint64_t)partition,
                .offset = shard->end,
                .leader_epoch = -1,
                .commit_ms = -1,
                .metadata = SPAN_EMPTY,
                .is_skipped = !is_last_record && shard->children_count > 0,
            };
        }
    }
}

struct record_topics_started topic_starts_record(const struct coordinator *c,
                                                 const struct group_slot *slot,
                                                 const struct new_topic_start *topics,
                                                 int32_t count,
                                                 struct arena *arena)
{
    const struct group *group = slot->committed;
    struct record_topics_started record = {.group = group->id};
    record.topics = arena_alloc(arena, (size_t)count * sizeof *record.topics);
    int32_t partitions_left = LIMIT_COMMIT_PARTITIONS;
    int64_t steps = 0;
    size_t place = 0;
    for (int32_t i = 0; i < count; i++) {
        if (partitions_left <= 0 || steps >= LIMIT_SCAN_BATCH) {
            break;
        }
        const struct topic *topic = state_topic_in_order(c->state, topics[i].topic, &place);
        if (topic == NULL) {
            continue;
        }
        struct record_topic_start *out = &record.topics[record.topics_count++];
        out->topic = topic->id;
        out->is_latest = is_latest(group, topic, topics[i].start);
        if (!topic_starts_may_store(group, topic, topics[i].start)) {
            continue;
        }
        if (!has_reader(c, slot, topic, &steps)) {
            continue;
        }
        /* Continue downwards from where the last record has stopped. */
        int32_t fixed_from = group_start_fixed_from(group, topic->id);
        int32_t end = min(fixed_from, topic->partitions_count);
        int32_t partitions = min(end, partitions_left);
        out->first = (uint64_t)(end - partitions);
        add_ends(group, topic, end, out, arena);
        partitions_left -= partitions;
    }
    return record;
}
