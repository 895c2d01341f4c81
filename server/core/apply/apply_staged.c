/* Chunks of decisions that are too large for one entry, R8 (large decisions). They are kept as they
 * came until the record that closes them. */
#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/core/apply/apply.h"
#include "server/core/facts/rehearsal.h"

static bool is_of(const struct staged *staged, int32_t generation, enum record_type type)
{
    return staged->generation == generation && staged->type == type;
}

const void *apply_staged_body(const struct staged *staged, struct arena *arena)
{
    struct span bytes = span_of(staged->body, staged->len);
    const void *body = record_decode(staged->type, staged->version, bytes, arena);
    ensure(body != NULL); /* it could be read when it was staged */
    return body;
}

struct staged *apply_staged_first(const struct state *state, uint64_t group)
{
    struct staged *staged = state->staged;
    while (staged != NULL && staged->group != group) {
        staged = staged->next;
    }
    return staged;
}

struct rehearsal *apply_staged_rehearsal(struct state *state,
                                         const struct group *group,
                                         int32_t generation,
                                         enum record_type type)
{
    struct staged *first = apply_staged_first(state, group->id);
    if (first != NULL && is_of(first, generation, type) &&
        rehearsal_holds(first->rehearsal, group)) {
        struct rehearsal *ready = first->rehearsal;
        first->rehearsal = NULL;
        return ready;
    }
    struct rehearsal *rehearsal = rehearsal_new(group, type);
    for (const struct staged *staged = first; staged != NULL; staged = staged->next) {
        if (staged->group == group->id && is_of(staged, generation, type)) {
            struct arena arena; /* all chunks together may exceed the limit of the state's arena */
            arena_init(&arena, SIZE_MAX);
            apply_rehearse(state, group, rehearsal, staged, apply_staged_body(staged, &arena));
            arena_close(&arena);
        }
    }
    return rehearsal;
}

static void stage(struct apply *apply, uint64_t group, int32_t generation, enum record_type type)
{
    struct state *state = apply->state;
    bool has_other = false;
    for (const struct staged *staged = state->staged; staged != NULL; staged = staged->next) {
        has_other = has_other || (staged->group == group && !is_of(staged, generation, type));
    }
    if (has_other) {
        state_drop_staged(state, group);
    }
    struct staged facts = {
        .id = state->next_id++,
        .group = group,
        .generation = generation,
        .type = type,
        .version = apply->version,
    };
    state_stage(state, &facts, apply->bytes);
}

struct staged *apply_staged_add(struct apply *apply, uint64_t group, enum record_type type)
{
    stage(apply, group, 0, type);
    return apply_staged_first(apply->state, group);
}

static void stage_and_rehearse(struct apply *apply,
                               const struct group *group,
                               int32_t generation,
                               enum record_type type,
                               const void *body)
{
    struct state *state = apply->state;
    stage(apply, group->id, generation, type);
    struct staged *first = apply_staged_first(state, group->id);
    if (first->next == NULL) { /* the new chunk stands last, so it is the group's first */
        first->rehearsal = rehearsal_new(group, type);
    }
    const struct staged *last = first;
    while (last->next != NULL) {
        last = last->next;
    }
    if (rehearsal_holds(first->rehearsal, group)) {
        apply_rehearse(state, group, first->rehearsal, last, body);
    }
}

void apply_members_staged(struct apply *apply, const void *body)
{
    const struct record_members_staged *record = body;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }
    if (record->members_count == 0) {
        state_drop_staged(apply->state, slot->facts->id);
    } else if (record->generation <= slot->facts->generation) {
        apply->verdict.error = KAFKA_ILLEGAL_GENERATION;
    } else {
        stage_and_rehearse(apply, slot->facts, record->generation, RECORD_MEMBERS_STAGED, body);
        apply->state->next_id += record->is_numbered ? (uint64_t)record->members_count : 0;
    }
}

void apply_assignments_staged(struct apply *apply, const void *body)
{
    const struct record_assignments_staged *record = body;
    struct group_slot *slot = apply_find_classic(apply, record->group);
    if (slot == NULL) {
        return;
    }
    const struct group *group = slot->facts;
    if (record->assignments_count == 0) {
        state_drop_staged(apply->state, group->id);
    } else if (record->generation != group->generation || group->members_count == 0 ||
               group->is_changed || group->has_assignment) {
        apply->verdict.error = KAFKA_ILLEGAL_GENERATION;
    } else {
        stage_and_rehearse(apply, group, record->generation, RECORD_ASSIGNMENTS_STAGED, body);
    }
}

/* The whole gets its memory at once. A buffer that grew would be copied, into fresh pages. */
static void join_parts(struct apply *apply, uint64_t group)
{
    struct state *state = apply->state;
    size_t most = 0;
    for (const struct staged *staged = state->staged; staged != NULL; staged = staged->next) {
        most += staged->group == group ? staged->len : 0;
    }
    uint8_t *whole = memory_resize(NULL, most);
    uint8_t *at = whole;
    for (const struct staged *staged = state->staged; staged != NULL; staged = staged->next) {
        if (staged->group == group && is_of(staged, 0, RECORD_PART)) {
            const struct record_part *part = apply_staged_body(staged, &state->arena);
            memory_put(&at, part->bytes);
        }
    }
    apply->whole_len = (size_t)(at - whole);
    if (apply->whole_len > 0) {
        apply->whole = whole;
    } else {
        free(whole);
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
    uint64_t group = slot->facts->id;
    if (record->is_first) {
        state_drop_staged(state, group);
    }
    stage(apply, group, 0, RECORD_PART);
    if (!record->is_last) {
        return;
    }
    join_parts(apply, group);
    state_drop_staged(state, group);
}
