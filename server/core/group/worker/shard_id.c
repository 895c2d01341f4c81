#include "server/core/group/worker/shard_id.h"

#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/topic/shard_names.h"

struct shard_id shard_id_read(const struct state *state, struct span text)
{
    if (text.len == 0) {
        return (struct shard_id){0};
    }
    const uint8_t *slash = memchr(text.data, '/', text.len);
    if (slash == NULL) {
        return (struct shard_id){0};
    }
    size_t len = (size_t)(slash - text.data);
    const struct topic *topic = state_topic(state, span_of(text.data, len));
    if (topic == NULL) {
        return (struct shard_id){NULL, -1};
    }
    int32_t partition = shard_names_find(topic, span_of(slash + 1, text.len - len - 1));
    return (struct shard_id){partition < 0 ? NULL : topic, partition};
}

struct span shard_id_join(struct arena *arena, struct span topic, struct span name)
{
    uint8_t *text = arena_alloc_raw(arena, topic.len + 1 + name.len);
    memcpy(text, topic.data, topic.len);
    text[topic.len] = '/';
    memcpy(text + topic.len + 1, name.data, name.len);
    return span_of(text, topic.len + 1 + name.len);
}

struct span shard_id_write(struct arena *arena, struct shard_id id)
{
    struct shard_digits digits;
    return shard_id_join(arena, id.topic->name, shard_names_of(id.topic, id.partition, &digits));
}

const struct assigned_range *shard_id_held(struct shard_id id,
                                           const struct member *member,
                                           int64_t owner_epoch)
{
    if (id.topic == NULL) {
        return NULL;
    }

    const struct assigned_range *range = consumer_held_range(member, id.topic->id, id.partition);
    if (range == NULL || range->owner_epoch != (uint64_t)owner_epoch) {
        return NULL;
    }
    return range;
}
