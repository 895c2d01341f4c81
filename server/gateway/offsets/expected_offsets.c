#include "server/gateway/offsets/expected_offsets.h"

#include "rpc/base/memory.h"
#include "server/core/containers/key_hash.h"

static bool is_same_partition(const void *item, const void *key)
{
    const struct expected_offset *a = item;
    const struct expected_offset *b = key;
    return a->topic == b->topic && a->partition == b->partition;
}

struct expected_offset *expected_offsets_get(struct expected_offsets *offsets,
                                             uint64_t topic,
                                             int32_t partition)
{
    struct expected_offset key = {.topic = topic, .partition = partition};
    uint64_t hash = key_hash_pair(topic, (uint64_t)partition);
    struct expected_offset *entry =
        table_find(&offsets->by_partition, hash, is_same_partition, &key);
    if (entry == NULL) {
        entry = memory_copy(&key, sizeof key);
        table_put(&offsets->by_partition, hash, entry);
        SLIST_INSERT_HEAD(&offsets->all, entry, link);
    }
    return entry;
}

void expected_offsets_clear(struct expected_offsets *offsets)
{
    for (struct expected_offset *entry; (entry = SLIST_FIRST(&offsets->all)) != NULL;) {
        SLIST_REMOVE_HEAD(&offsets->all, link);
        free(entry);
    }
    table_close(&offsets->by_partition);
    *offsets = (struct expected_offsets){0};
}
