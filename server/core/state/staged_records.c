/* Holds the parts of a split record, in log order, until the last one is applied: R8 (large
 * decisions). */

#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"

uint64_t staged_hash(const struct staged *staged)
{
    uint64_t hash = hash_begin(ROW_HASH_STAGED_PART);
    hash = hash_word(hash, staged->id);
    hash = hash_word(hash, staged->group);
    hash = hash_span(hash, span_of(staged->body, staged->len));
    return hash_end(hash);
}

void state_stage(struct state *state, uint64_t id, uint64_t group, struct span body)
{
    struct staged *staged = memory_alloc(sizeof *staged + body.len);
    *staged = (struct staged){.id = id, .group = group, .len = body.len};
    memcpy(staged->body, body.data, body.len);
    staged->cow_epoch = state->cow.current;
    staged->hash = staged_hash(staged);
    state->rows_hash += staged->hash;
    state->totals.members_size += state_size_of_text(staged->len);
    *state->staged_last = staged;
    state->staged_last = &staged->next;
}

void state_drop_staged(struct state *state, uint64_t group)
{
    struct staged **link = &state->staged;
    while (*link != NULL) {
        struct staged *staged = *link;
        if (group != 0 && staged->group != group) {
            link = &staged->next;
            continue;
        }
        *link = staged->next;
        state->rows_hash -= staged->hash;
        state->totals.members_size -= state_size_of_text(staged->len);
        cow_drop(&state->cow, staged, staged->cow_epoch);
    }
    state->staged_last = link;
}
