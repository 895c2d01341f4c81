#include "server/core/state/group/owner_counts.h"

#include "rpc/base/minmax.h"
#include "server/core/containers/key_hash.h"

struct topic_counts {
    uint64_t topic;
    int32_t partitions_count; /* 0: the topic was deleted */
    uint8_t owners[];         /* by partition, up to OWNER_HISTORY_OWNERS */
};

void owner_counts_init(struct owner_counts *counts, const struct state *state)
{
    *counts = (struct owner_counts){.state = state};
    arena_init(&counts->arena, SIZE_MAX);
}

void owner_counts_close(struct owner_counts *counts)
{
    table_close(&counts->topics);
    arena_close(&counts->arena);
}

static bool is_of_topic(const void *item, const void *key)
{
    return ((const struct topic_counts *)item)->topic == *(const uint64_t *)key;
}

static struct topic_counts *counts_of(struct owner_counts *counts, uint64_t id)
{
    uint64_t hash = key_hash_pair(id, 0);
    struct topic_counts *found = table_find(&counts->topics, hash, is_of_topic, &id);
    if (found != nullptr) {
        return found;
    }

    const struct topic *topic = state_topic_by_id(counts->state, id);
    int32_t partitions_count = topic == nullptr ? 0 : topic->partitions_count;
    found = arena_alloc(&counts->arena, sizeof *found + (size_t)partitions_count);
    found->topic = id;
    found->partitions_count = partitions_count;
    table_put(&counts->topics, hash, found);
    return found;
}

bool owner_counts_add(struct owner_counts *counts, const struct owner_change *change)
{
    bool is_gain = change->owner_epoch != 0;
    bool is_needed = false;
    struct topic_counts *topic = nullptr;
    for (int32_t i = 0; i < change->shards.count; i++) {
        struct range range = change->shards.at[i];
        if (topic == nullptr || topic->topic != range.topic) {
            topic = counts_of(counts, range.topic);
        }
        int32_t end = min(ranges_end_of(range), topic->partitions_count);
        for (int32_t partition = range.first; partition < end; partition++) {
            bool has_room = topic->owners[partition] < OWNER_HISTORY_OWNERS;
            is_needed |= has_room;
            if (is_gain && has_room) {
                topic->owners[partition]++;
            }
        }
    }
    return is_needed;
}
