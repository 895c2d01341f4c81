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

/* Whether the shard still has the values of lineage_default_shard. */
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
        /* Each edit invalidates the pointer from the previous one. */
        struct shard *edited = lineage_edit(cow, topic, child);
        edited->parents[i] = parents[i];
        struct shard *parent = lineage_edit(cow, topic, parents[i]);
        if (parent->children_count == 0) {
            parent->first_child = child;
        }
        parent->children_count++;
    }
}

/* ---- Restoring from a snapshot ---- */

static bool has_two_parents(const struct topic *topic, int32_t partition)
{
    return lineage_shard(topic, partition)->parents[1] >= 0;
}

/* Whether the partition before [child] is the first half of a split of [parent]. */
static bool completes_split(const struct topic *topic, const struct shard *parent, int32_t child)
{
    bool follows_only_child = parent->children_count == 1 && parent->first_child == child - 1;
    return follows_only_child && !has_two_parents(topic, child - 1);
}

/* Checks that the parents exist before the child and have ended, and that a split or a merge could
 * have given them these children. */
static bool link_child(struct cow *cow,
                       struct topic *topic,
                       int32_t child,
                       const int32_t parents[SHARD_PARENTS])
{
    if (parents[0] < 0) {
        return parents[1] < 0;
    }
    bool is_merge = parents[1] >= 0;
    if (is_merge && parents[0] >= parents[1]) {
        return false;
    }

    int32_t count = is_merge ? 2 : 1;
    for (int32_t i = 0; i < count; i++) {
        if (parents[i] >= child || lineage_shard(topic, parents[i])->state == SHARD_ACTIVE) {
            return false;
        }
        const struct shard *parent = lineage_shard(topic, parents[i]);
        bool is_second = !is_merge && completes_split(topic, parent, child);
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

    /* Only the end of an active shard may be unknown. */
    int64_t lowest_end = from->state == SHARD_ACTIVE ? -1 : 0;
    if (from->end < lowest_end) {
        return false;
    }
    return link_child(cow, topic, partition, from->parents);
}

bool lineage_has_all_children(const struct topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct shard *shard = lineage_shard(topic, i);
        bool is_split = shard->children_count > 0 && !has_two_parents(topic, shard->first_child);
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

    /* Restoring the shards into a scratch topic validates them, and recomputes the derived data. */
    struct cow cow = {0};
    struct topic *again =
        topic_new(&cow, topic->id, topic->name, &topic->uuid, topic->partitions_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        bool is_valid = lineage_restore(&cow, again, i, lineage_shard(topic, i));
        ensure(is_valid);
    }

    ensure(lineage_has_all_children(again));
    ensure(again->lineage->sealed_count == topic->lineage->sealed_count);
    ensure(again->lineage->ended_count == topic->lineage->ended_count);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct shard *a = lineage_shard(topic, i);
        const struct shard *b = lineage_shard(again, i);
        ensure(a->first_child == b->first_child && a->children_count == b->children_count);
    }
    topic_drop(&cow, again);
    cow_close(&cow);
}
