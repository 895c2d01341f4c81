#include "server/core/state/topic/declaration.h"

#include "server/core/containers/hash.h"
#include "server/core/containers/sort.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/state/topic/topic.h"

const struct shard_declaration *declaration_at(const struct shard_declaration *declarations,
                                               int32_t count,
                                               int32_t i)
{
    static const struct shard_declaration plain;
    return i < count ? &declarations[i] : &plain;
}

uint64_t declaration_key(struct span name)
{
    return hash_end(hash_span(hash_begin(ROW_HASH_SHARD_LABEL), name)) | 1;
}

bool declaration_is_by_keys(const struct shard_declaration *declaration)
{
    return declaration->parent_key != 0 || declaration->other_parent_key != 0;
}

int32_t declaration_find(const struct topic *topic, struct span name, bool is_stream)
{
    if (topic == NULL) {
        return -1;
    }
    int32_t partition = shard_names_find(topic, name);
    if (partition >= 0 || !is_stream) {
        return partition;
    }
    int32_t former = shard_names_find_former(topic, name);
    if (former >= 0 && lineage_shard(topic, former)->is_stream) {
        return former;
    }
    return -1;
}

int32_t declaration_find_deletable(const struct topic *topic, struct span name)
{
    if (topic == NULL || topic->labels == NULL) {
        return -1;
    }
    int32_t partition = shard_names_find(topic, name);
    bool exists = partition >= 0 && shard_names_exists(topic, partition);
    return exists ? partition : -1;
}

int32_t declaration_find_listed(const struct topic *topic, struct span name)
{
    if (topic == NULL || topic->labels == NULL) {
        return -1;
    }
    int32_t partition = declaration_find(topic, name, /*is_stream=*/true);
    if (partition < 0) {
        return shard_names_find_former(topic, name);
    }
    const struct shard *shard = lineage_shard(topic, partition);
    if (shard->is_stream) {
        return shard->is_unlisted ? -1 : partition;
    }
    return shard_names_phase(topic, partition) == SHARD_LIVE ? partition : -1;
}

int32_t declaration_find_listed_stream(const struct topic *topic,
                                       const struct span *names,
                                       int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        int32_t partition = declaration_find_deletable(topic, names[i]);
        if (partition >= 0 && lineage_is_listed_stream(lineage_shard(topic, partition))) {
            return i;
        }
    }
    return -1;
}

/* ---- Comparing parents ---- */

static bool has_key(const struct shard *shard, uint64_t key)
{
    return shard->parent_keys[0] == key || shard->parent_keys[1] == key;
}

bool declaration_has_parent(const struct topic *topic, int32_t partition, struct span name)
{
    const struct shard *shard = lineage_shard(topic, partition);
    if (has_key(shard, declaration_key(name))) {
        return true;
    }
    int32_t parent = shard_names_find(topic, name);
    return parent >= 0 && lineage_has_parent(shard, parent);
}

static bool names_parent(const struct shard_declaration *declaration, uint64_t key)
{
    for (int32_t i = 0; i < declaration->parents_count; i++) {
        if (declaration_key(declaration->parents[i]) == key) {
            return true;
        }
    }
    return false;
}

/* A stream may stop naming a parent once it has dropped it. [listing] may be NULL. */
static bool is_listed(const struct topic *topic,
                      int32_t parent,
                      const struct declaration_index *listing)
{
    struct shard_label label = shard_names_label(topic, parent);
    if (label.phase != SHARD_LIVE || lineage_shard(topic, parent)->is_unlisted) {
        return false;
    }
    return listing == NULL || declaration_index_find(listing, declaration_key(label.name)) >= 0;
}

static bool is_plain_name(const struct shard_declaration *declaration)
{
    return !declaration->is_stream && declaration->parents_count == 0;
}

bool declaration_omits_parent(const struct topic *topic,
                              int32_t partition,
                              const struct shard_declaration *declaration,
                              const struct declaration_index *listing)
{
    bool has_parent_names = !is_plain_name(declaration) && !declaration_is_by_keys(declaration);
    if (!has_parent_names || !shard_names_exists(topic, partition)) {
        return false;
    }
    const struct shard *shard = lineage_shard(topic, partition);
    for (int32_t i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        if (!is_listed(topic, shard->parents[i], listing)) {
            continue;
        }
        /* The stream knows nothing of a link that has taken the place of a deleted parent. */
        uint64_t key = declaration_key(shard_names_label(topic, shard->parents[i]).name);
        bool is_inherited = shard->is_stream && !has_key(shard, key);
        if (!is_inherited && !names_parent(declaration, key)) {
            return true;
        }
    }
    return false;
}

static bool omits_key(const struct shard *shard, const struct shard_declaration *declaration)
{
    for (int32_t i = 0; i < SHARD_PARENTS; i++) {
        if (shard->parent_keys[i] != 0 && !names_parent(declaration, shard->parent_keys[i])) {
            return true;
        }
    }
    return false;
}

static enum declaration_effect compare_parents(const struct topic *topic,
                                               int32_t partition,
                                               const struct shard_declaration *declaration)
{
    const struct shard *shard = lineage_shard(topic, partition);
    if (declaration_is_by_keys(declaration)) {
        bool has_same_keys = shard->parent_keys[0] == (uint64_t)declaration->parent_key &&
                             shard->parent_keys[1] == (uint64_t)declaration->other_parent_key;
        return has_same_keys ? DECLARATION_REPEATS : DECLARATION_EXTENDS;
    }

    enum declaration_effect effect = DECLARATION_REPEATS;
    for (int32_t i = 0; i < declaration->parents_count; i++) {
        struct span name = declaration->parents[i];
        if (declaration_has_parent(topic, partition, name)) {
            continue;
        }
        /* An unknown parent may be added, since an earlier listing need not have named an expired
         * one. It may not replace another one. */
        bool replaces_parent = omits_key(shard, declaration) ||
                               declaration_omits_parent(topic, partition, declaration, NULL);
        if (shard_names_find(topic, name) >= 0 || replaces_parent) {
            return DECLARATION_CONFLICTS;
        }
        effect = DECLARATION_EXTENDS;
    }
    return effect;
}

bool declaration_adopts(const struct topic *topic,
                        int32_t partition,
                        const struct shard_declaration *declaration)
{
    if (!declaration->is_stream || !shard_names_exists(topic, partition)) {
        return false;
    }
    const struct shard *shard = lineage_shard(topic, partition);
    bool has_keys = shard->parent_keys[0] != 0 || shard->parent_keys[1] != 0;
    return !shard->is_stream && shard->parents[0] < 0 && !has_keys;
}

enum declaration_effect declaration_compare(const struct topic *topic,
                                            int32_t partition,
                                            const struct shard_declaration *declaration)
{
    const struct shard *shard = lineage_shard(topic, partition);
    bool is_stopped = shard_names_phase(topic, partition) == SHARD_UNLISTED;
    if (is_plain_name(declaration)) {
        return is_stopped ? DECLARATION_RELISTS : DECLARATION_REPEATS;
    }
    if (declaration_adopts(topic, partition, declaration)) {
        return DECLARATION_EXTENDS;
    }

    /* The parents of a deleted shard no longer matter. */
    if (shard_names_exists(topic, partition)) {
        enum declaration_effect effect = compare_parents(topic, partition, declaration);
        if (effect != DECLARATION_REPEATS) {
            return effect;
        }
        if (declaration->is_stream && !shard->is_stream) {
            return DECLARATION_EXTENDS;
        }
    }
    return is_stopped || shard->is_unlisted ? DECLARATION_RELISTS : DECLARATION_REPEATS;
}

int32_t declaration_partitions_needed(const struct topic *topic,
                                      const struct record_shards_named *record,
                                      int64_t stamp_ms)
{
    int32_t count = 0;
    for (int32_t i = 0; i < record->names_count; i++) {
        bool is_stream =
            declaration_at(record->declarations, record->declarations_count, i)->is_stream;
        int32_t partition = declaration_find(topic, record->names[i], is_stream);
        if (partition < 0) {
            count++;
            continue;
        }
        /* A deleted shard that is listed again takes its number back from the reusable ones. */
        struct shard_label label = shard_names_label(topic, partition);
        if (label.phase == SHARD_VACANT && label.from_ms <= stamp_ms) {
            count++;
        }
    }
    return shard_names_partitions_needed(topic, count, stamp_ms);
}

/* ---- The index ---- */

struct declaration_entry {
    uint64_t key;
    int32_t position;
};

static bool has_lower_key(const void *a, const void *b, struct yield *yield)
{
    const struct declaration_entry *x = a;
    const struct declaration_entry *y = b;
    yield_steps(yield, 1);
    return x->key < y->key;
}

struct declaration_index declaration_index_build(const struct span *names,
                                                 int32_t count,
                                                 struct arena *arena,
                                                 struct yield *yield)
{
    struct declaration_entry *entries = arena_alloc_raw(arena, (size_t)count * sizeof *entries);
    for (int32_t i = 0; i < count; i++) {
        entries[i] = (struct declaration_entry){declaration_key(names[i]), i};
        yield_step(yield, names[i].len);
    }
    /* The sort is stable, so the first position of a name comes first. */
    entries = sort_items(entries, (size_t)count, sizeof *entries, has_lower_key, arena, yield);
    return (struct declaration_index){entries, count};
}

int32_t declaration_index_find(const struct declaration_index *index, uint64_t key)
{
    int32_t low = 0;
    int32_t high = index->count;
    while (low < high) {
        int32_t middle = (low + high) / 2;
        if (index->entries[middle].key < key) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    bool is_found = low < index->count && index->entries[low].key == key;
    return is_found ? index->entries[low].position : -1;
}
