#include "server/core/facts/group_shards.h"

#include "rpc/ensure.h"
#include "server/core/facts/state_internal.h"
#include "server/core/store/hash.h"

const struct group_shards *group_shards_of(const struct group *group)
{
    static const struct group_shards none;
    const struct group_shards *shards = group_annex(group)->shards;
    return shards == NULL ? &none : shards;
}

int32_t group_shards_runs(const struct group_shards *shards)
{
    return run_pages_count(shards->handed_out) + run_pages_count(shards->passed) +
           run_pages_count(shards->seen);
}

bool group_shards_starts_latest(const struct group *group)
{
    return group_shards_of(group)->starts_latest;
}

bool group_shards_was_handed_out(const struct group *group, uint64_t topic, int32_t partition)
{
    return run_pages_has(group_shards_of(group)->handed_out, topic, partition);
}

bool group_shards_passes(const struct group *group, uint64_t topic, int32_t partition)
{
    return run_pages_has(group_shards_of(group)->passed, topic, partition);
}

bool group_shards_is_new_to(const struct group *group, uint64_t topic)
{
    const struct group_shards *shards = group_shards_of(group);
    return shards->starts_latest && !run_pages_has(shards->seen, topic, 0);
}

/* ---- Editing ---- */

static uint64_t hash_set(uint64_t hash, const struct run_pages *set, bool is_summed)
{
    if (is_summed) {
        return hash_word(hash, set == NULL ? 0 : set->sum);
    }
    struct runs runs;
    for (int32_t page = 0; (runs = run_pages_at(set, page)).count > 0; page++) {
        for (int32_t i = 0; i < runs.count; i++) {
            hash = hash_word(hash, runs.at[i].topic);
            hash = hash_word(hash, (uint32_t)runs.at[i].first);
            hash = hash_word(hash, (uint32_t)runs.at[i].count);
        }
    }
    return hash;
}

static uint64_t hash_of(uint64_t group, const struct group_shards *shards)
{
    uint64_t hash = hash_begin(11);
    hash = hash_word(hash, group);
    hash = hash_word(hash, shards->starts_latest);
    hash = hash_word(hash, (uint32_t)run_pages_count(shards->handed_out));
    hash = hash_word(hash, (uint32_t)run_pages_count(shards->passed));
    hash = hash_set(hash, shards->handed_out, shards->is_summed);
    hash = hash_set(hash, shards->passed, shards->is_summed);
    hash = hash_set(hash, shards->seen, shards->is_summed);
    return hash_end(hash);
}

void group_shards_set(struct editions *editions, struct group *group, struct group_shards next)
{
    struct group_shards *old = group_annex(group)->shards;
    if (old != NULL) {
        group->annex->shards = NULL;
        editions_drop(editions, old, old->made);
    }
    if (next.starts_latest || group_shards_runs(&next) > 0) {
        next.hash = hash_of(group->id, &next);
        next.made = editions->current;
        group_edit_annex(group)->shards = memory_copy(&next, sizeof next);
    }
}

void group_shards_drop(struct editions *editions, struct group_shards *shards)
{
    if (shards != NULL) {
        run_pages_drop(editions, shards->handed_out);
        run_pages_drop(editions, shards->passed);
        run_pages_drop(editions, shards->seen);
        editions_drop(editions, shards, shards->made);
    }
}

bool group_shards_are_sound(const struct group *group)
{
    const struct group_shards *shards = group_shards_of(group);
    uint64_t last = 0;
    struct runs seen;
    for (int32_t page = 0; (seen = run_pages_at(shards->seen, page)).count > 0; page++) {
        for (int32_t i = 0; i < seen.count; i++) {
            struct run run = seen.at[i];
            if (run.topic == last || (run.first != 1 && run.first + run.count != 1)) {
                return false;
            }
            last = run.topic;
        }
    }
    return true;
}

void group_shards_check(const struct group *group)
{
    const struct group_shards *shards = group_annex(group)->shards;
    if (shards != NULL) {
        run_pages_check(shards->handed_out);
        run_pages_check(shards->passed);
        run_pages_check(shards->seen);
        ensure(group_shards_are_sound(group));
        ensure(shards->hash == hash_of(group->id, shards));
    }
}
