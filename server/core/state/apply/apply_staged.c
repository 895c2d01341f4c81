/* Reassembles records that were split because they are too large for one log entry: R8 (large
 * decisions). The parts are replicated state until the last one is applied. */
#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply.h"

/* Concatenates the group's parts. state_apply() then applies the records in them. */
static void join_parts(struct apply *apply, uint64_t group)
{
    const struct staged *first = apply->state->staged;
    size_t len = 0;
    for (const struct staged *staged = first; staged != NULL; staged = staged->next) {
        if (staged->group == group) {
            len += staged->len;
        }
    }
    if (len == 0) {
        return;
    }

    apply->reassembled = memory_alloc(len);
    apply->reassembled_len = len;
    uint8_t *at = apply->reassembled;
    for (const struct staged *staged = first; staged != NULL; staged = staged->next) {
        if (staged->group == group) {
            memory_put(&at, span_of(staged->body, staged->len));
        }
    }
}

void apply_part(struct apply *apply, const void *body)
{
    const struct record_part *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot == NULL) {
        return;
    }

    uint64_t group = slot->committed->id;
    if (record->is_first) {
        state_drop_staged(state, group);
    }
    uint64_t id = state->next_id++;
    state_stage(state, id, group, record->bytes);
    if (!record->is_last) {
        return;
    }

    join_parts(apply, group);
    state_drop_staged(state, group);
}
