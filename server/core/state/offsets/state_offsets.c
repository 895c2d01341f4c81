/* Inserts and removes offsets, and maintains the state's totals and hash. */
#include "rpc/base/memory.h"
#include "server/core/state/offsets/offsets_table.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"

/* The rows of a deleted group, no longer accounted, that wait to be freed. */
struct deleted_offsets {
    struct deleted_offsets *next;
    struct offsets offsets;
    uint32_t cow_epoch;
};

struct offsets_sums state_sum_offsets(const struct group *group)
{
    struct offsets_sums sums = {0};
    uint32_t at = 0;
    const struct offset_row *row;
    while ((row = offsets_next(&group->offsets, &at)) != NULL) {
        sums.hash += offset_row_hash(group->id, row);
        sums.size += state_size_of_row(row);
    }
    return sums;
}

/* Adds a row's hash and size to the sums, or subtracts them ([sign] -1). */
static void count_row(struct state *state,
                      struct group *group,
                      const struct offset_row *row,
                      int sign,
                      struct usage *change)
{
    struct offsets_large *large = group->offsets.large;
    uint64_t hash = (uint64_t)(int64_t)sign * offset_row_hash(group->id, row);
    int64_t size = sign * state_size_of_row(row);
    state->rows_hash += hash;
    change->offsets += sign;
    change->stored_size += size;
    if (offset_row_is_finished(row)) {
        group_edit_ext(group)->finished_count += sign;
    }
    if (large != NULL) {
        large->sums.hash += hash;
        large->sums.size += size;
    }
}

struct offset_before state_put_offset(struct state *state,
                                      struct group *group,
                                      uint64_t topic,
                                      int32_t partition,
                                      const struct offset_value *value)
{
    struct offsets *offsets = &group->offsets;
    bool was_large = offsets->large != NULL;
    uint32_t at = offsets_number_of(offsets, topic, partition);
    struct offset_before old = {.was_there = false};
    struct usage change = {0};

    struct offset_row *row;
    if (at == offsets->count) {
        row = offsets_add(&state->cow, offsets, topic, partition);
    } else {
        row = offsets_edit(&state->cow, offsets, at);
        old = (struct offset_before){
            .was_there = true,
            .is_cursor = offset_row_kind(row) == POSITION_CURSOR,
            .offset = row->offset,
            .commit_ms = offset_row_commit_ms(row),
        };
        count_row(state, group, row, -1, &change);
        offset_row_drop(&state->cow, row);
        *row = offsets_new_row(topic, partition);
    }
    offset_row_set(&state->cow, row, value);
    count_row(state, group, row, 1, &change);

    /* A large table keeps its sums, so that deleting the group needs no scan. */
    if (!was_large && offsets->large != NULL) {
        offsets->large->sums = state_sum_offsets(group);
    }

    /* Most commits replace a row by one of the same size. */
    if (change.stored_size != 0) {
        state_count_usage(state, group->account, change, 1);
    }
    return old;
}

void state_remove_offset(struct state *state, struct group *group, const struct offset_row *row)
{
    struct usage change = {0};
    count_row(state, group, row, -1, &change);
    state_count_usage(state, group->account, change, 1);
    offset_row_drop(&state->cow, row);
    offsets_remove(&state->cow, &group->offsets, row);
}

struct offsets_sums state_offsets_sums(const struct group *group)
{
    if (group->offsets.large != NULL) {
        return group->offsets.large->sums;
    }
    return state_sum_offsets(group);
}

void state_remove_offsets(struct state *state, const struct group *group)
{
    struct offsets_sums sums = state_offsets_sums(group);
    state->rows_hash -= sums.hash;
    struct usage less = {.offsets = group->offsets.count, .stored_size = sums.size};
    state_count_usage(state, group->account, less, -1);

    struct deleted_offsets deleted_offsets = {
        .next = state->deleted_offsets,
        .offsets = group->offsets,
        .cow_epoch = group->cow_epoch,
    };
    state->deleted_offsets = memory_copy(&deleted_offsets, sizeof deleted_offsets);
}

void state_sweep_offsets(struct state *state, struct cow *cow, uint32_t max)
{
    while (state->deleted_offsets != NULL && max > 0) {
        struct deleted_offsets *deleted_offsets = state->deleted_offsets;
        uint32_t dropped =
            offsets_drop(cow, &deleted_offsets->offsets, deleted_offsets->cow_epoch, max);
        max -= dropped > 0 ? dropped : 1; /* an empty table counts too, to bound the work */
        if (deleted_offsets->offsets.count == 0) {
            state->deleted_offsets = deleted_offsets->next;
            free(deleted_offsets);
        }
    }
}
