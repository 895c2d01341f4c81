/* Modifies and validates lineages. [topic] must come from state_edit_topic(). */
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/lineage_walk.h"
#include "server/core/state/topic/shard_names.h"

struct lineage *lineage_copy(const struct lineage *lineage)
{
    if (lineage == NULL) {
        return NULL;
    }
    struct lineage *copy = memory_copy(lineage, sizeof *lineage);
    copy->shards = paged_copy(&lineage->shards);
    return copy;
}

void lineage_drop_version(struct cow *cow, struct lineage *lineage, uint32_t cow_epoch)
{
    if (lineage != NULL) {
        paged_drop_version(cow, &lineage->shards, cow_epoch);
        cow_drop(cow, lineage, cow_epoch);
    }
}

/* Invalidates pointers to the topic's other shards. */
static struct shard *edit_shard(struct cow *cow, struct topic *topic, int32_t partition)
{
    return paged_edit(cow, &topic->lineage->shards, LINEAGE_SHARDS, partition,
                      topic->partitions_count);
}

static bool is_declared(const struct shard *shard)
{
    bool has_keys = shard->parent_keys[0] != 0 || shard->parent_keys[1] != 0;
    return shard->is_stream || has_keys;
}

/* Whether the shard still has the values of lineage_default_shard. */
static bool is_plain(const struct shard *shard)
{
    bool is_unchanged = shard->state == SHARD_ACTIVE && shard->end == -1 && shard->version == 0;
    bool is_root = shard->parents[0] == -1;
    return is_unchanged && is_root && !is_declared(shard);
}

uint64_t lineage_hash(uint64_t topic, int32_t partition, const struct shard *shard)
{
    if (is_plain(shard)) {
        return 0; /* default shards do not affect the hash */
    }
    uint64_t hash = hash_begin(ROW_HASH_SHARD);
    hash = hash_word(hash, topic);
    hash = hash_word(hash, (uint32_t)partition);
    hash = hash_word(hash, (uint64_t)shard->end);
    hash = hash_word(hash, shard->version);
    hash = hash_word(hash, (uint32_t)shard->parents[0]);
    hash = hash_word(hash, (uint32_t)shard->parents[1]);
    hash = hash_word(hash, (uint64_t)shard->state);
    if (is_declared(shard)) {
        hash = hash_word(hash, shard->is_stream);
        hash = hash_word(hash, shard->is_unlisted);
        hash = hash_word(hash, shard->parent_keys[0]);
        hash = hash_word(hash, shard->parent_keys[1]);
    }
    return hash_end(hash);
}

bool lineage_add_parent(struct shard *shard, int32_t parent)
{
    if (lineage_has_parent(shard, parent)) {
        return true;
    }
    if (shard->parents[1] >= 0) {
        return false;
    }
    if (shard->parents[0] >= 0 && shard->parents[0] < parent) {
        shard->parents[1] = parent;
    } else {
        shard->parents[1] = shard->parents[0];
        shard->parents[0] = parent;
    }
    return true;
}

/* Adds the shard to the derived counts, or subtracts it ([sign] -1). */
static void count_shard(struct cow *cow, struct topic *topic, struct shard shard, int sign)
{
    if (shard.state == SHARD_SEALED) {
        topic->lineage->sealed_count += sign;
    }
    if (shard.state != SHARD_ACTIVE) {
        topic->lineage->ended_count += sign;
    }
    if (shard.is_stream) {
        topic->lineage->stream_count += sign;
    }
    for (int32_t i = 0; i < SHARD_PARENTS && shard.parents[i] >= 0; i++) {
        edit_shard(cow, topic, shard.parents[i])->children_count += sign;
    }
}

void lineage_set(struct cow *cow, struct topic *topic, int32_t partition, struct shard to)
{
    count_shard(cow, topic, *lineage_shard(topic, partition), -1);
    count_shard(cow, topic, to, 1);
    struct shard *shard = edit_shard(cow, topic, partition);
    to.children_count = shard->children_count;
    *shard = to;
}

/* ---- Restoring from a snapshot ---- */

bool lineage_restore(struct cow *cow,
                     struct topic *topic,
                     int32_t partition,
                     const struct shard *from)
{
    if (topic->lineage == NULL) {
        topic->lineage = memory_new(sizeof *topic->lineage);
    }
    if (!is_plain(from)) {
        lineage_set(cow, topic, partition, *from);
    }

    int64_t lowest_end = from->state == SHARD_RETIRED ? 0 : -1;
    if (from->end < lowest_end || (from->is_unlisted && !from->is_stream)) {
        return false;
    }
    bool parents_ascend = from->parents[0] >= 0 && from->parents[0] < from->parents[1];
    return from->parents[1] < 0 || parents_ascend;
}

static bool is_valid_shard(const struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    if (shard->children_count > 0 && shard->state == SHARD_ACTIVE) {
        return false;
    }
    if (topic->labels == NULL) {
        return !is_declared(shard) && !lineage_lacks_end(shard);
    }
    struct shard_label label = shard_names_label(topic, partition);
    if (label.phase == SHARD_UNLISTED) {
        return !shard->is_stream;
    }
    if (label.phase != SHARD_VACANT) {
        return true;
    }
    /* R26 (names): the next shard with this number must inherit nothing. */
    bool has_ended = shard->state != SHARD_ACTIVE;
    bool is_reserved = label.from_ms == INT64_MAX;
    return has_ended == lineage_is_linked(shard) && is_reserved == lineage_reserves_number(shard);
}

bool lineage_is_valid(const struct topic *topic)
{
    if (topic->lineage == NULL) {
        return true;
    }
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (!is_valid_shard(topic, i)) {
            return false;
        }
    }
    return !lineage_has_cycle(topic);
}

void lineage_check(const struct topic *topic)
{
    if (topic->lineage == NULL) {
        return;
    }

    /* Restoring the shards into a scratch topic validates them, and recomputes the derived data. */
    struct cow cow = {0};
    struct topic *again =
        topic_new(&cow, topic->id, topic->name, &topic->uuid, topic->partitions_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        bool is_valid = lineage_restore(&cow, again, i, lineage_shard(topic, i));
        ensure(is_valid);
    }

    ensure(lineage_is_valid(topic));
    ensure(again->lineage->stream_count == topic->lineage->stream_count);
    ensure(again->lineage->sealed_count == topic->lineage->sealed_count);
    ensure(again->lineage->ended_count == topic->lineage->ended_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct shard *a = lineage_shard(topic, i);
        const struct shard *b = lineage_shard(again, i);
        ensure(a->children_count == b->children_count);
    }
    topic_drop(&cow, again);
    cow_close(&cow);
}
