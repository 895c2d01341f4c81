/* Writes offsets of one group and topic, with the state's totals and hash. The caller edits a
 * version of its own (state_edit_group()). A start writes millions of plain rows, for which a call
 * would cost as much as the work. So these are written here, and all others in state_offsets.c. */
#ifndef SERVER_CORE_FACTS_OFFSETS_PEN_H
#define SERVER_CORE_FACTS_OFFSETS_PEN_H

#include "server/core/facts/offsets_table.h"
#include "server/core/facts/state_internal.h"
#include "server/core/facts/weight.h"

#define PER_ROW static inline __attribute__((always_inline))

struct offsets_pen {
    struct group *group;
    uint64_t topic;
    uint64_t head; /* offset_row_hash_head() */
    uint32_t next; /* clients commit in the same order each time, so this row is tried first */
    /* This partition and all higher ones have no row, so they need no search. */
    uint32_t new_from;
    struct usage more;
};

struct offset_before {
    bool was_there;
    int64_t offset;
    int64_t commit_ms;
};

/* The totals count the offsets when the pen is closed. */
struct offsets_pen state_open_pen(struct group *group, uint64_t topic);
void state_close_pen(struct state *state, const struct offsets_pen *pen);

/* These two serve the functions below. Only a value that is passed as such stays in registers. */
void state_add_any_offset(struct state *state,
                          struct offsets_pen *pen,
                          int32_t partition,
                          struct offset_value value);
struct offset_before state_replace_any_offset(struct state *state,
                                              struct offsets_pen *pen,
                                              uint32_t at,
                                              struct offset_value value);

/* Adds the offset of a partition that has none. */
PER_ROW void state_add_offset(struct state *state,
                              struct offsets_pen *pen,
                              int32_t partition,
                              const struct offset_value *value)
{
    struct offsets *offsets = &pen->group->offsets;
    ensure(partition >= 0 && partition <= OFFSETS_PARTITION_MAX);
    pen->more.offsets++;
    if ((uint32_t)partition >= pen->new_from) {
        pen->new_from = (uint32_t)partition + 1;
    }
    if (__builtin_expect(!offsets_has_room(offsets) || !offset_row_fits_plainly(value), 0)) {
        state_add_any_offset(state, pen, partition, *value);
        return;
    }
    /* gcc would build a local row on the stack, and its copy would wait for the narrow stores. */
    struct offset_row *row = &offsets->rows[offsets->count++];
    row->topic = pen->topic;
    row->partition = (uint32_t)partition & OFFSETS_PARTITION_MAX;
    offset_row_set_plainly(row, value);
    state->rows_hash += offset_row_hash_plainly(pen->head, row);
    pen->more.stored_weight += weight_of_offset(SPAN_EMPTY);
}

/* Adds an offset, or replaces it, and returns what the partition had before. */
PER_ROW struct offset_before state_put_offset(struct state *state,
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
    if (__builtin_expect(at >= OFFSETS_FIRST_ROWS || !offset_row_is_plain(&offsets->rows[at]) ||
                             !offset_row_fits_plainly(value),
                         0)) {
        return state_replace_any_offset(state, pen, at, *value);
    }
    struct offset_row *row = &offsets->rows[at];
    struct offset_before old = {true, row->offset, (int64_t)row->stamp};
    uint64_t old_hash = offset_row_hash_plainly(pen->head, row);
    offset_row_set_plainly(row, value);
    uint64_t change = offset_row_hash_plainly(pen->head, row) - old_hash;
    state->rows_hash += change;
    if (offsets->many != NULL) {
        offsets->many->sums.hash += change;
    }
    return old;
}

#undef PER_ROW

#endif
