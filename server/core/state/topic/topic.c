#include "server/core/state/topic/topic.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/requirements.h"
#include "server/core/state/topic/shard_labels.h"

struct topic *topic_new(struct cow *cow,
                        uint64_t id,
                        struct span name,
                        const struct uuid *uuid,
                        int32_t partitions_count)
{
    struct topic *topic = memory_new(sizeof *topic + name.len);
    memcpy(topic + 1, name.data, name.len);
    topic->id = id;
    topic->name = span_of(topic + 1, name.len);
    topic->uuid = *uuid;
    topic->cow_epoch = cow->current;
    topic->partitions_count = partitions_count;
    return topic;
}

struct topic *topic_copy(struct cow *cow, const struct topic *topic)
{
    struct topic *copy =
        topic_new(cow, topic->id, topic->name, &topic->uuid, topic->partitions_count);
    copy->creator = topic->creator;
    copy->is_upstream = topic->is_upstream;
    copy->version = topic->version;
    copy->shards_version = topic->shards_version;
    copy->hash = topic->hash;
    copy->high_offsets = paged_copy(&topic->high_offsets);
    copy->lineage = lineage_copy(topic->lineage);
    copy->labels = shard_labels_copy(topic);
    copy->requirements = requirements_copy(topic);
    copy->requirements_version = topic->requirements_version;
    return copy;
}

void topic_drop_version(struct cow *cow, struct topic *topic)
{
    uint32_t cow_epoch = topic->cow_epoch;
    paged_drop_version(cow, &topic->high_offsets, cow_epoch);
    lineage_drop_version(cow, topic->lineage, cow_epoch);
    cow_drop(cow, topic->labels, cow_epoch);
    requirements_drop_version(cow, topic);
    cow_drop(cow, topic, cow_epoch);
}

void topic_drop(struct cow *cow, struct topic *topic)
{
    shard_labels_drop(cow, topic);
    requirements_drop_pages(cow, topic);
    paged_drop_pages(cow, &topic->high_offsets);
    if (topic->lineage != NULL) {
        paged_drop_pages(cow, &topic->lineage->shards);
    }
    topic_drop_version(cow, topic);
}

void topic_grow(const struct cow *cow, struct topic *topic, int32_t partitions_count)
{
    ensure(partitions_count >= topic->partitions_count);
    topic->partitions_count = partitions_count;
    if (topic->labels != NULL) {
        shard_labels_grow(cow, topic);
    }
}

uint64_t topic_head_hash(const struct topic *topic)
{
    uint64_t hash = hash_begin(topic->is_upstream ? ROW_HASH_KAFKA_TOPIC : ROW_HASH_TOPIC);
    hash = hash_word(hash, topic->id);
    hash = hash_span(hash, topic->name);
    hash = hash_span(hash, span_of(topic->uuid.bytes, sizeof topic->uuid.bytes));
    hash = hash_word(hash, topic->version);
    hash = hash_word(hash, topic->shards_version);
    hash = hash_word(hash, (uint32_t)topic->partitions_count);
    if (topic->requirements_version != 0) {
        hash = hash_word(hash, topic->requirements_version);
    }
    return hash_end(hash);
}

uint64_t topic_hash(const struct topic *topic)
{
    uint64_t hash = topic_head_hash(topic);
    if (topic->labels != NULL) {
        hash += topic->labels->hash;
    }
    if (topic->requirements != NULL) {
        hash += topic->requirements->hash;
    }

    /* A high offset of 0 adds nothing, so pages that are not allocated can be skipped. */
    const struct paged *highs = &topic->high_offsets;
    for (int32_t i = paged_next(highs, 0); i < INT32_MAX; i = paged_next(highs, i + 1)) {
        hash += topic_high_hash(topic->id, i, topic_high_offset(topic, i));
    }
    for (int32_t i = 0; topic->lineage != NULL && i < topic->partitions_count; i++) {
        hash += lineage_hash(topic->id, i, lineage_shard(topic, i));
    }
    return hash;
}
