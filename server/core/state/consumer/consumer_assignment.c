#include "server/core/state/consumer/consumer_assignment.h"

#include "rpc/kafka/codec.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/state/topic/topic.h"

/* Writes the partitions of the first topic in [ranges]. Returns the number of ranges consumed. */
static int32_t write_topic(const struct assigned_range *ranges,
                           int32_t count,
                           struct arena *arena,
                           struct consumer_protocol_topic_partition *out)
{
    int32_t same = 0;
    int32_t partitions = 0;
    for (; same < count && ranges[same].topic == ranges[0].topic; same++) {
        partitions += ranges[same].count;
    }
    out->partitions = arena_alloc(arena, (size_t)partitions * sizeof *out->partitions);
    for (int32_t i = 0; i < same; i++) {
        for (int32_t p = 0; p < ranges[i].count; p++) {
            out->partitions[out->partitions_count++] = ranges[i].first + p;
        }
    }
    return same;
}

struct span consumer_assignment_write(const struct state *state,
                                      struct assigned_ranges owned,
                                      int16_t version,
                                      struct arena *arena)
{
    struct consumer_protocol_assignment assignment;
    codec_set_defaults(consumer_protocol_assignment_schema(), &assignment);
    assignment.assigned_partitions =
        arena_alloc_raw(arena, (size_t)owned.count * sizeof *assignment.assigned_partitions);

    /* Each round writes one topic. The entry of a deleted topic is not counted, and so is
     * reused. */
    size_t cursor = 0;
    for (int32_t i = 0; i < owned.count;) {
        const struct topic *topic = state_topic_in_order(state, owned.at[i].topic, &cursor);
        struct consumer_protocol_topic_partition *out =
            &assignment.assigned_partitions[assignment.assigned_partitions_count];
        *out = (struct consumer_protocol_topic_partition){0};
        i += write_topic(&owned.at[i], owned.count - i, arena, out);
        if (topic != NULL) {
            out->topic = topic->name;
            assignment.assigned_partitions_count++;
        }
    }

    struct buf bytes = BUF_EMPTY;
    consumer_protocol_write_assignment(&bytes, version, &assignment);
    struct span copy = arena_copy(arena, buf_span(&bytes));
    buf_close(&bytes);
    return copy;
}

static bool exists(const struct topic *topic, int32_t partition)
{
    if (partition < 0 || partition >= topic->partitions_count) {
        return false;
    }
    return topic->labels == NULL || shard_names_exists(topic, partition);
}

/* Adds the listed partitions that exist, coalescing consecutive ones. */
static void add_ranges(struct range_set *ranges,
                       const struct topic *topic,
                       const struct consumer_protocol_topic_partition *named,
                       struct arena *arena)
{
    struct range range = {.topic = topic->id};
    for (int32_t i = 0; i < named->partitions_count; i++) {
        int32_t partition = named->partitions[i];
        if (!exists(topic, partition)) {
            continue;
        }
        if (partition != range.first + range.count) {
            range_set_push(ranges, arena, range);
            range = (struct range){topic->id, partition, 0};
        }
        range.count++;
    }
    range_set_push(ranges, arena, range);
}

static struct range_set find_ranges(const struct state *state,
                                    const struct consumer_protocol_topic_partition *all,
                                    int32_t count,
                                    struct arena *arena)
{
    struct range_set ranges = {0}; /* unsorted */
    for (int32_t i = 0; i < count; i++) {
        const struct topic *topic = state_topic(state, all[i].topic);
        if (topic != NULL) {
            add_ranges(&ranges, topic, &all[i], arena);
        }
    }
    if (ranges.count < 2) {
        return ranges;
    }
    return range_set_of_unsorted(arena, ranges.ranges, ranges.count);
}

struct range_set consumer_assignment_read(const struct state *state,
                                          const struct group *group,
                                          const struct member *member,
                                          enum classic_list list,
                                          struct arena *arena)
{
    if (list == CLASSIC_LIST_OWNED) {
        struct span metadata = group_member_metadata(group, member);
        struct consumer_protocol_subscription subscription;
        if (!consumer_protocol_read_subscription(metadata, arena, &subscription)) {
            return (struct range_set){0};
        }
        return find_ranges(state, subscription.owned_partitions,
                           subscription.owned_partitions_count, arena);
    }

    struct consumer_protocol_assignment assignment;
    if (!consumer_protocol_read_assignment(member_assignment(member), arena, &assignment)) {
        return (struct range_set){0};
    }
    return find_ranges(state, assignment.assigned_partitions, assignment.assigned_partitions_count,
                       arena);
}
