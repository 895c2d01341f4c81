/* Offsets come and go here, with the state's totals and hash. */
#include "server/core/facts/state_internal.h"
#include "server/core/facts/weight.h"

int64_t state_count_offset(struct state *state,
                           uint64_t group,
                           const struct offset_row *row,
                           int sign)
{
    uint64_t times = (uint64_t)(int64_t)sign;
    state->rows_hash += times * offset_row_hash(group, row);
    state->totals.offsets += times;
    return sign * weight_of_row(row);
}

struct offset_row state_put_offset(struct state *state,
                                   struct group *group,
                                   uint64_t topic,
                                   int32_t partition,
                                   const struct offset_value *value,
                                   struct usage *more)
{
    uint32_t before = group->offsets.count;
    struct offset_row *row = offsets_put(&group->offsets, topic, partition);
    struct offset_row old = {0};
    if (group->offsets.count == before) {
        old = *row;
        more->stored_weight += state_count_offset(state, group->id, row, -1);
        offset_row_drop(&state->editions, row);
    }
    offset_row_set(&state->editions, row, value);
    more->stored_weight += state_count_offset(state, group->id, row, 1);
    return old;
}

void state_remove_offset(struct state *state, struct group *group, const struct offset_row *row)
{
    int64_t weight = state_count_offset(state, group->id, row, -1);
    state_count_usage(state, group->creator, (struct usage){.stored_weight = weight}, 1);
    offset_row_drop(&state->editions, row);
    offsets_remove(&group->offsets, row);
}
