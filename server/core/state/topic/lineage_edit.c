/* Modifies and validates lineages. [topic] must come from state_edit_topic(). */
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/topic/lineage.h"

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

struct shard *lineage_edit(struct cow *cow, struct topic *topic, int32_t partition)
{
    return paged_edit(cow, &topic->lineage->shards, LINEAGE_SHARDS, partition,
                      topic->partitions_count);
}

static bool is_plain(const struct shard *shard)
{
    return shard->state == SHARD_ACTIVE && shard->end == -1 && shard->version == 0 &&
           shard->parents[0] == -1;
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
    return hash_end(hash);
}

void lineage_add_child(struct cow *cow,
                       struct topic *topic,
                       int32_t child,
                       const int32_t *parents,
                       int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        lineage_edit(cow, topic, child)->parents[i] = parents[i];
        struct shard *parent = lineage_edit(cow, topic, parents[i]);
        if (parent->children_count++ == 0) {
            parent->first_child = child;
        }
    }
}

/* ---- Restoring from a snapshot ---- */

/* Checks that the parents exist before the child and have ended, and that a split or a merge could
 * have given them these children. */
static bool link_child(struct cow *cow,
                       struct topic *topic,
                       int32_t child,
                       const int32_t parents[SHARD_PARENTS])
{
    int32_t count = parents[0] < 0 ? 0 : parents[1] < 0 ? 1 : 2;
    if ((count == 0 && parents[1] >= 0) || (count == 2 && parents[0] >= parents[1])) {
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        if (parents[i] >= child || lineage_shard(topic, parents[i])->state == SHARD_ACTIVE) {
            return false;
        }
        const struct shard *parent = lineage_shard(topic, parents[i]);
        bool is_second = count == 1 && parent->children_count == 1 &&
                         parent->first_child == child - 1 &&
                         lineage_shard(topic, child - 1)->parents[1] < 0;
        if (parent->children_count != 0 && !is_second) {
            return false;
        }
    }
    lineage_add_child(cow, topic, child, parents, count);
    return true;
}

bool lineage_restore(struct cow *cow,
                     struct topic *topic,
                     int32_t partition,
                     const struct shard *from)
{
    if (topic->lineage == NULL) {
        topic->lineage = memory_new(sizeof *topic->lineage);
    }
    if (!is_plain(from)) {
        struct shard *shard = lineage_edit(cow, topic, partition);
        shard->state = from->state;
        shard->end = from->end;
        shard->version = from->version;
    }
    if (from->state == SHARD_SEALED) {
        topic->lineage->sealed_count++;
    }
    if (from->state != SHARD_ACTIVE) {
        topic->lineage->ended_count++;
    }
    return from->end >= -1 && (from->end >= 0 || from->state == SHARD_ACTIVE) &&
           link_child(cow, topic, partition, from->parents);
}

bool lineage_has_all_children(const struct topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct shard *shard = lineage_shard(topic, i);
        bool is_split =
            shard->children_count > 0 && lineage_shard(topic, shard->first_child)->parents[1] < 0;
        if (is_split && shard->children_count != 2) {
            return false;
        }
    }
    return true;
}

void lineage_check(const struct topic *topic)
{
    if (topic->lineage == NULL) {
        return;
    }
    struct cow cow = {0};
    struct topic *again =
        topic_new(&cow, topic->id, topic->name, &topic->uuid, topic->partitions_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        ensure(lineage_restore(&cow, again, i, lineage_shard(topic, i)));
    }
    ensure(lineage_has_all_children(again) &&
           again->lineage->sealed_count == topic->lineage->sealed_count &&
           again->lineage->ended_count == topic->lineage->ended_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct shard *a = lineage_shard(topic, i);
        const struct shard *b = lineage_shard(again, i);
        ensure(a->first_child == b->first_child && a->children_count == b->children_count);
    }
    topic_drop(&cow, again);
    cow_close(&cow);
}
