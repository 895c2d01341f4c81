/* Offsets come and go here, with the state's totals and hash. */
#include <stdlib.h>

#include "server/core/facts/offsets_pen.h"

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

/* Adds a row's hash and weight to the sums, or takes them away ([sign] -1). */
static inline void count_row(struct state *state,
                             struct offsets_pen *pen,
                             const struct offset_row *row,
                             int sign)
{
    struct offsets_many *many = pen->group->offsets.many;
    bool is_plain = offset_row_is_plain(row);
    uint64_t hash = (uint64_t)(int64_t)sign * (is_plain ? offset_row_hash_plainly(pen->head, row)
                                                        : offset_row_hash(pen->group->id, row));
    int64_t weight = sign * (is_plain ? weight_of_offset(SPAN_EMPTY) : weight_of_row(row));
    state->rows_hash += hash;
    pen->more.stored_weight += weight;
    if (many != NULL) {
        many->sums.hash += hash;
        many->sums.weight += weight;
    }
}

struct offsets_pen state_open_pen(struct group *group, uint64_t topic)
{
    return (struct offsets_pen){.group = group,
                                .topic = topic,
                                .head = offset_row_hash_head(group->id, topic),
                                .new_from = group->offsets.count == 0 ? 0 : UINT32_MAX};
}

void state_close_pen(struct state *state, const struct offsets_pen *pen)
{
    state_count_usage(state, pen->group->creator, pen->more, 1);
}

void state_add_any_offset(struct state *state,
                          struct offsets_pen *pen,
                          int32_t partition,
                          struct offset_value value)
{
    struct offsets *offsets = &pen->group->offsets;
    const struct offsets_many *many = offsets->many;
    struct offset_row *row = offsets_add(&state->editions, offsets, pen->topic, partition);
    offset_row_set(&state->editions, row, &value);
    count_row(state, pen, row, 1);
    if (offsets->many != many) {
        offsets->many->sums = state_sum_offsets(pen->group);
    }
}

struct offset_before state_replace_any_offset(struct state *state,
                                              struct offsets_pen *pen,
                                              uint32_t at,
                                              struct offset_value value)
{
    struct offset_row *row = offsets_edit(&state->editions, &pen->group->offsets, at);
    struct offset_before old = {true, row->offset, offset_row_commit_ms(row)};
    count_row(state, pen, row, -1);
    offset_row_drop(&state->editions, row);
    *row = offsets_new_row(pen->topic, row->partition);
    offset_row_set(&state->editions, row, &value);
    count_row(state, pen, row, 1);
    return old;
}

void state_remove_offset(struct state *state, struct group *group, const struct offset_row *row)
{
    struct offsets_pen pen = state_open_pen(group, row->topic);
    pen.more.offsets = -1;
    count_row(state, &pen, row, -1);
    state_close_pen(state, &pen);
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
        uint32_t dropped = offsets_drop(editions, &remains->offsets, remains->made, most);
        most -= dropped > 0 ? dropped : 1;
        if (remains->offsets.count == 0) {
            state->remains = remains->next;
            free(remains);
        }
    }
}
