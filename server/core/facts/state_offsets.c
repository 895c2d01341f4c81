/* Offsets come and go here, with the state's totals and hash. */
#include <stdlib.h>

#include "server/core/facts/offsets_table.h"
#include "server/core/facts/state_internal.h"
#include "server/core/facts/weight.h"

/* A start writes millions of rows, and a call would cost as much as the work. */
#define PER_ROW static inline __attribute__((always_inline))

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
PER_ROW void count_sums(struct state *state,
                        struct offsets_pen *pen,
                        struct offsets_sums sums,
                        int sign)
{
    struct offsets_many *many = pen->group->offsets.many;
    sums.hash *= (uint64_t)(int64_t)sign;
    sums.weight *= sign;
    state->rows_hash += sums.hash;
    pen->more.stored_weight += sums.weight;
    if (many != NULL) {
        many->sums.hash += sums.hash;
        many->sums.weight += sums.weight;
    }
}

PER_ROW struct offsets_sums sums_of_plain(const struct offsets_pen *pen, struct offset_row row)
{
    return (struct offsets_sums){offset_row_hash_plainly(pen->head, &row),
                                 weight_of_offset(SPAN_EMPTY)};
}

static struct offsets_sums sums_of(const struct offsets_pen *pen, const struct offset_row *row)
{
    return (struct offsets_sums){offset_row_hash(pen->group->id, row), weight_of_row(row)};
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

/* Writes all of [row]. A plain one is made in registers. */
PER_ROW void fill_row(struct state *state,
                      struct offsets_pen *pen,
                      struct offset_row *row,
                      int32_t partition,
                      const struct offset_value *value)
{
    struct offset_row made = offsets_new_row(pen->topic, partition);
    if (__builtin_expect(offset_row_fits_plainly(value), 1)) {
        offset_row_set_plainly(&made, value);
        *row = made;
        count_sums(state, pen, sums_of_plain(pen, made), 1);
    } else {
        *row = made;
        offset_row_set(&state->editions, row, value);
        count_sums(state, pen, sums_of(pen, row), 1);
    }
}

/* This is not inlined, so that state_add_offset() stays short. */
static __attribute__((noinline)) void add_slowly(struct state *state,
                                                 struct offsets_pen *pen,
                                                 int32_t partition,
                                                 const struct offset_value *value)
{
    struct offsets *offsets = &pen->group->offsets;
    const struct offsets_many *many = offsets->many;
    struct offset_row *row = offsets_add(&state->editions, offsets, pen->topic, partition);
    fill_row(state, pen, row, partition, value);
    if (offsets->many != many) {
        offsets->many->sums = state_sum_offsets(pen->group);
    }
}

void state_add_offset(struct state *state,
                      struct offsets_pen *pen,
                      int32_t partition,
                      const struct offset_value *value)
{
    struct offsets *offsets = &pen->group->offsets;
    pen->more.offsets++;
    if ((uint32_t)partition >= pen->new_from) {
        pen->new_from = (uint32_t)partition + 1;
    }
    if (offsets_has_room(offsets)) {
        fill_row(state, pen, &offsets->rows[offsets->count++], partition, value);
    } else {
        add_slowly(state, pen, partition, value);
    }
}

struct offset_before state_put_offset(struct state *state,
                                      struct offsets_pen *pen,
                                      int32_t partition,
                                      const struct offset_value *value)
{
    struct offsets *offsets = &pen->group->offsets;
    uint32_t at = pen->next;
    if ((uint32_t)partition >= pen->new_from) {
        at = offsets->count;
    } else if (at >= offsets->count || at >= OFFSETS_FIRST_ROWS ||
               !offsets_is_row(&offsets->rows[at], pen->topic, partition)) {
        at = offsets_number_of(offsets, pen->topic, partition);
    }
    if (at == offsets->count) {
        state_add_offset(state, pen, partition, value);
        return (struct offset_before){.was_there = false};
    }
    pen->next = at + 1;
    struct offset_row *row =
        at < OFFSETS_FIRST_ROWS ? &offsets->rows[at] : offsets_edit(&state->editions, offsets, at);
    struct offset_before old = {true, row->offset, (int64_t)row->stamp};
    if (__builtin_expect(offset_row_is_plain(row), 1)) {
        count_sums(state, pen, sums_of_plain(pen, *row), -1);
    } else {
        count_sums(state, pen, sums_of(pen, row), -1);
        old.commit_ms = offset_row_commit_ms(row);
        offset_row_drop(&state->editions, row);
    }
    fill_row(state, pen, row, partition, value);
    return old;
}

void state_remove_offset(struct state *state, struct group *group, const struct offset_row *row)
{
    struct offsets_pen pen = state_open_pen(group, row->topic);
    pen.more.offsets = -1;
    count_sums(state, &pen, sums_of(&pen, row), -1);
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
