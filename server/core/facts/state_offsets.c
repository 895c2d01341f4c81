/* Offsets come and go here, with the state's totals and hash. */
#include <stdlib.h>

#include "server/core/facts/offsets_table.h"
#include "server/core/facts/state_internal.h"
#include "server/core/facts/weight.h"

/* Rows of a deleted group. They count for nothing, and wait to be freed. */
struct remains {
    struct remains *next;
    struct offsets offsets;
    uint32_t made;
};

struct offsets_sums state_sum_offsets(const struct group *group)
{
    struct offsets_sums sums = {0};
    uint32_t at = 0;
    for (const struct offset_row *row; (row = offsets_next(&group->offsets, &at)) != NULL;) {
        sums.hash += offset_row_hash(group->id, row);
        sums.weight += weight_of_row(row);
    }
    return sums;
}

/* Adds a row to the hashes, or takes it away ([sign] -1). Returns the change in weight. */
static inline int64_t count_row(struct state *state,
                                struct group *group,
                                const struct offset_row *row,
                                int sign)
{
    uint64_t hash = (uint64_t)(int64_t)sign * offset_row_hash(group->id, row);
    int64_t weight = sign * weight_of_row(row);
    state->rows_hash += hash;
    if (group->offsets.many != NULL) {
        group->offsets.many->sums.hash += hash;
        group->offsets.many->sums.weight += weight;
    }
    return weight;
}

struct offset_before state_put_offset(struct state *state,
                                      struct group *group,
                                      uint64_t topic,
                                      int32_t partition,
                                      const struct offset_value *value,
                                      struct usage *more)
{
    struct offsets before = group->offsets;
    struct offset_row *row = offsets_put(&state->editions, &group->offsets, topic, partition);
    struct offset_before old = {0};
    if (group->offsets.count == before.count) {
        old = (struct offset_before){true, row->offset, offset_row_commit_ms(row)};
        more->stored_weight += count_row(state, group, row, -1);
        offset_row_drop(&state->editions, row);
    } else {
        more->offsets++;
    }
    offset_row_set(&state->editions, row, value);
    more->stored_weight += count_row(state, group, row, 1);
    if (group->offsets.many != before.many) {
        group->offsets.many->sums = state_sum_offsets(group);
    }
    return old;
}

void state_remove_offset(struct state *state, struct group *group, const struct offset_row *row)
{
    struct usage less = {.offsets = 1, .stored_weight = -count_row(state, group, row, -1)};
    state_count_usage(state, group->creator, less, -1);
    offset_row_drop(&state->editions, row);
    offsets_remove(&state->editions, &group->offsets, row);
}

void state_remove_offsets(struct state *state, const struct group *group)
{
    const struct offsets_many *many = group->offsets.many;
    struct offsets_sums sums = many == NULL ? state_sum_offsets(group) : many->sums;
    state->rows_hash -= sums.hash;
    struct usage less = {.offsets = group->offsets.count, .stored_weight = sums.weight};
    state_count_usage(state, group->creator, less, -1);
    struct remains remains = {state->remains, group->offsets, group->made};
    state->remains = memory_copy(&remains, sizeof remains);
}

void state_sweep_offsets(struct state *state, struct editions *editions, uint32_t most)
{
    while (state->remains != NULL && most > 0) {
        struct remains *remains = state->remains;
        most -= offsets_drop(editions, &remains->offsets, remains->made, most);
        if (remains->offsets.count == 0) {
            state->remains = remains->next;
            free(remains);
        }
    }
}
