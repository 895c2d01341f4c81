/* Topic metadata. Roster stores no messages: partitions are only units of assignment. See "Topics
 * without data" in docs/reference/protocol.md. */
#ifndef SERVER_CORE_STATE_TOPIC_TOPIC_H
#define SERVER_CORE_STATE_TOPIC_TOPIC_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "rpc/kafka/uuid.h"
#include "server/core/containers/paged.h"

struct lineage;
struct requirements;
struct shard_labels;

/* Topics are copy-on-write, so a pointer is valid only until the next apply. */
struct topic {
    /* Never reused: a recreated topic has a new id. */
    uint64_t id;
    struct span name;
    uint64_t creator; /* usage.h */
    struct uuid uuid;
    /* Index of the last batch that created or enlarged it, or split, merged or sealed shards. */
    uint64_t version;
    /* state_totals.topics_version when the topic was created, or a shard was last created, deleted,
     * sealed, unlisted or relisted. Unlike an index, it differs between the proposals of one batch.
     * It is never 0, and a recreated topic has a higher one. Clients make changes conditional on
     * it. */
    uint64_t shards_version;
    int32_t partitions_count;
    /* Per partition, the highest offset that any group has committed, at least 0. ListOffsets
     * returns it, because some clients discard a committed offset above the latest one. */
    struct paged high_offsets; /* topic_high_offset() */
    /* topic/lineage.h; NULL: no partition was ever split, merged or sealed, or had its end
     * reported. */
    struct lineage *lineage;
    struct shard_labels *labels;       /* topic/shard_names.h; NULL: it is a numbered topic */
    struct requirements *requirements; /* topic/requirements.h; NULL: no shard has any */
    /* The shards_version at which an existing shard's requirements last changed; 0: never. */
    uint64_t requirements_version;
    /* The topic is stored in Kafka, which determines its uuid and partitions (kafka_cluster.h). */
    bool is_upstream;

    /* Derived and node-local data. */
    uint64_t hash;
    uint32_t cow_epoch; /* see containers/cow.h */
};

static const int64_t topic_no_high = 0; /* [replicated] */

#define TOPIC_HIGHS ((struct paged_kind){sizeof topic_no_high, &topic_no_high})

static inline int64_t topic_high_offset(const struct topic *topic, int32_t partition)
{
    return *(const int64_t *)paged_at(&topic->high_offsets, TOPIC_HIGHS, partition);
}

/* [topic] may be NULL: a missing topic has version 0. */
static inline uint64_t topic_shards_version(const struct topic *topic)
{
    return topic == NULL ? 0 : topic->shards_version;
}

/* 1-249 of [a-zA-Z0-9._-], not "." or "..". */
bool topic_name_is_legal(struct span name);

#endif
