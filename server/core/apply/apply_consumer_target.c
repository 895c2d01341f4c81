/* Records 35, 36 and 118: a target, whole or in chunks, R8 (large decisions), R14 (computed
 * results). */
#include "rpc/errors.h"
#include "server/core/apply/apply_consumer.h"
#include "server/core/apply/chronicle.h"
#include "server/core/limits.h"

struct shares {
    const struct record_share *at;
    int32_t count;
    struct run **runs; /* of each, in the arena */
};

/* Reads the shares. Returns false if one is not sound, or of no member; then the verdict says so.
 */
static bool read_shares(struct apply *apply, const struct group *group, struct shares *shares)
{
    struct arena *arena = &apply->state->arena;
    shares->runs = arena_alloc(arena, (size_t)shares->count * sizeof(struct run *));
    for (int32_t i = 0; i < shares->count; i++) {
        const struct record_share *share = &shares->at[i];
        if (group_member_by_id(group, share->member) == NULL) {
            apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS;
            return false;
        }
        shares->runs[i] = apply_consumer_runs(apply, share->runs, share->runs_count);
        if (shares->runs[i] == NULL) {
            return false;
        }
    }
    return true;
}

static void stage_shares(struct apply *apply,
                         struct group *group,
                         int32_t epoch,
                         const struct shares *shares)
{
    struct editions *editions = &apply->state->editions;
    for (int32_t i = 0; i < shares->count; i++) {
        const struct record_share *share = &shares->at[i];
        const struct member *member = group_member_by_id(group, share->member);
        consumer_stage(editions, group, member, epoch, shares->runs[i], share->runs_count);
    }
    group->consumer->staged_epoch = epoch;
    group->consumer->staged_term = apply->state->totals.term;
}

/* Drops what is staged for another epoch, or was staged in another term. */
static void drop_other(struct state *state, struct group *group, int32_t epoch)
{
    const struct consumer_group *consumer = group->consumer;
    if (consumer->staged_epoch != epoch || consumer->staged_term != state->totals.term) {
        consumer_drop_staged(&state->editions, group);
    }
}

/* Whether a target of this epoch may come into force. If not, the verdict may say why. */
static bool is_wanted(struct apply *apply, const struct group *group, int32_t epoch)
{
    bool holds = epoch == group->generation;
    if (!holds) {
        apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS;
        return false;
    }
    return epoch > group->consumer->assignment_epoch;
}

void apply_consumer_target(struct apply *apply, const void *body)
{
    const struct record_consumer_target *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }
    struct group *group = state_edit_group(state, slot);
    struct shares shares = {.at = record->shares, .count = record->shares_count};
    if (!is_wanted(apply, group, record->epoch) || !read_shares(apply, group, &shares)) {
        consumer_drop_staged(&state->editions, group);
    } else {
        struct consumer_group *consumer = group->consumer;
        drop_other(state, group, record->epoch);
        stage_shares(apply, group, record->epoch, &shares);
        consumer_close_target(group, record->epoch);
        chronicle_progress(state, group);
        group_set_text(&state->editions, &consumer->assignor, record->assignor);
        if (record->topics_version > consumer->topics_version) {
            consumer->topics_version = record->topics_version;
        }
    }
    state_account_group(state, group, group->members_count);
}

void apply_consumer_target_staged(struct apply *apply, const void *body)
{
    const struct record_consumer_target_staged *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }
    struct group *group = state_edit_group(state, slot);
    struct shares shares = {.at = record->shares, .count = record->shares_count};
    bool is_anew = shares.count == 0;
    if (shares.count > LIMIT_TARGET_SHARES) {
        apply->verdict.error = KAFKA_INVALID_REQUEST;
    } else if (is_anew ||
               (is_wanted(apply, group, record->epoch) && read_shares(apply, group, &shares))) {
        drop_other(state, group, is_anew ? 0 : record->epoch);
        if (!is_anew) {
            stage_shares(apply, group, record->epoch, &shares);
        }
    } else {
        consumer_drop_staged(&state->editions, group);
    }
    state_account_group(state, group, group->members_count);
}

/* False: the verdict says why not. */
static bool continue_share(struct apply *apply,
                           struct group *group,
                           const struct record_consumer_share_continued *record)
{
    drop_other(apply->state, group, record->epoch);
    const struct member *member = group_member_by_id(group, record->member);
    if (member == NULL || !consumer_is_staged(group, member)) {
        apply->verdict.error = KAFKA_REBALANCE_IN_PROGRESS;
        return false;
    }
    struct runs more = {apply_consumer_runs(apply, record->runs, record->runs_count),
                        record->runs_count};
    if (more.at == NULL || !consumer_stage_more(&apply->state->editions, group, member, more)) {
        apply->verdict.error = KAFKA_INVALID_REQUEST;
        return false;
    }
    return true;
}

void apply_consumer_share_continued(struct apply *apply, const void *body)
{
    const struct record_consumer_share_continued *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot == NULL) {
        return;
    }
    struct group *group = state_edit_group(state, slot);
    if (!is_wanted(apply, group, record->epoch) || !continue_share(apply, group, record)) {
        consumer_drop_staged(&state->editions, group);
    }
    state_account_group(state, group, group->members_count);
}

void apply_consumer_uneven(struct apply *apply, const void *body)
{
    const struct record_consumer_uneven *record = body;
    struct group_slot *slot = apply_find_consumer(apply, record->group);
    if (slot != NULL && apply_consumer_can_raise(apply, slot->facts, record->epoch, false)) {
        struct group *group = state_edit_group(apply->state, slot);
        chronicle_cause(apply->state, group, CAUSE_LOAD, NULL);
        apply_consumer_raise(apply, group, record->epoch);
        state_account_group(apply->state, group, group->members_count);
    }
}
