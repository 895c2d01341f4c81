#include "server/core/facts/group_shards.h"

#include "rpc/ensure.h"
#include "server/core/facts/state_internal.h"
#include "server/core/store/hash.h"

static struct runs part(const struct group_shards *shards, int32_t from, int32_t count)
{
    return (struct runs){&shards->runs[from], count};
}

struct runs group_shards_handed_out(const struct group *group)
{
    const struct group_shards *shards = group_annex(group)->shards;
    return shards == NULL ? (struct runs){NULL, 0} : part(shards, 0, shards->handed_out_count);
}

struct runs group_shards_passed(const struct group *group)
{
    const struct group_shards *shards = group_annex(group)->shards;
    return shards == NULL ? (struct runs){NULL, 0}
                          : part(shards, shards->handed_out_count, shards->passed_count);
}

struct runs group_shards_seen(const struct group *group)
{
    const struct group_shards *shards = group_annex(group)->shards;
    return shards == NULL
               ? (struct runs){NULL, 0}
               : part(shards, shards->handed_out_count + shards->passed_count, shards->seen_count);
}

static bool has(struct runs runs, uint64_t topic, int32_t partition)
{
    return runs.count > 0 && runs_find(runs.at, runs.count, topic, partition) != NULL;
}

bool group_shards_starts_latest(const struct group *group)
{
    const struct group_shards *shards = group_annex(group)->shards;
    return shards != NULL && shards->starts_latest;
}

bool group_shards_was_handed_out(const struct group *group, uint64_t topic, int32_t partition)
{
    return has(group_shards_handed_out(group), topic, partition);
}

bool group_shards_passes(const struct group *group, uint64_t topic, int32_t partition)
{
    return has(group_shards_passed(group), topic, partition);
}

bool group_shards_is_new_to(const struct group *group, uint64_t topic)
{
    return group_shards_starts_latest(group) && !has(group_shards_seen(group), topic, 0);
}

/* ---- Editing ---- */

static uint64_t hash_of(uint64_t group, const struct group_shards *shards)
{
    int32_t count = shards->handed_out_count + shards->passed_count + shards->seen_count;
    uint64_t hash = hash_begin(11);
    hash = hash_word(hash, group);
    hash = hash_word(hash, shards->starts_latest);
    hash = hash_word(hash, (uint32_t)shards->handed_out_count);
    hash = hash_word(hash, (uint32_t)shards->passed_count);
    for (int32_t i = 0; i < count; i++) {
        hash = hash_word(hash, shards->runs[i].topic);
        hash = hash_word(hash, (uint32_t)shards->runs[i].first);
        hash = hash_word(hash, (uint32_t)shards->runs[i].count);
    }
    return hash_end(hash);
}

static struct run *append(struct run *to, struct runs runs)
{
    for (int32_t i = 0; i < runs.count; i++) {
        *to++ = runs.at[i];
    }
    return to;
}

void group_shards_set(struct editions *editions,
                      struct group *group,
                      bool starts_latest,
                      struct runs handed_out,
                      struct runs passed,
                      struct runs seen)
{
    struct group_shards *old = group_annex(group)->shards;
    size_t count = (size_t)handed_out.count + (size_t)passed.count + (size_t)seen.count;
    if (old != NULL) {
        group->annex->shards = NULL;
    }
    if (starts_latest || count > 0) {
        struct group_shards *shards = memory_new(sizeof *shards + count * sizeof *shards->runs);
        shards->starts_latest = starts_latest;
        shards->handed_out_count = handed_out.count;
        shards->passed_count = passed.count;
        shards->seen_count = seen.count;
        append(append(append(shards->runs, handed_out), passed), seen);
        shards->hash = hash_of(group->id, shards);
        shards->made = editions->current;
        group_edit_annex(group)->shards = shards;
    }
    group_shards_drop(editions, old);
}

void group_shards_drop(struct editions *editions, struct group_shards *shards)
{
    if (shards != NULL) {
        editions_drop(editions, shards, shards->made);
    }
}

static bool is_in_order(struct runs runs)
{
    return runs_are_ordered(runs.at, runs.count);
}

bool group_shards_are_sound(const struct group *group)
{
    struct runs seen = group_shards_seen(group);
    for (int32_t i = 0; i < seen.count; i++) {
        if (seen.at[i].first != 0 || seen.at[i].count != 1) {
            return false;
        }
    }
    return is_in_order(group_shards_handed_out(group)) && is_in_order(group_shards_passed(group)) &&
           is_in_order(seen);
}

void group_shards_check(const struct group *group)
{
    const struct group_shards *shards = group_annex(group)->shards;
    if (shards != NULL) {
        ensure(group_shards_are_sound(group));
        ensure(shards->hash == hash_of(group->id, shards));
    }
}
