/* Fences the members of the old cluster after a restore from backup: state/restore_fence.h. */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/apply/owner_tracker.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/consumer/consumer_edit.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/restore_fence.h"

/* Workers of the old cluster may still hold leases, so they are fenced and keep their shards. */
static void empty_consumer(struct state *state, struct group *group)
{
    uint64_t *ids = memory_new(((size_t)group->members_count + 1) * sizeof *ids);
    int32_t count = 0;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        if (consumer_is_worker(member) && member->consumer->current != NULL) {
            const bool is_replaced = false;
            consumer_fence_member(state, group, member, is_replaced, OWNER_CAUSE_RESTORE);
        } else {
            ids[count++] = member->id;
        }
    }
    owner_tracker_removal(state, group, OWNER_CAUSE_RESTORE, ids, count);
    consumer_remove_members(&state->cow, group, ids, count);
    group_policy_prune(state, group);
    consumer_set_assignment_epoch(group, group->generation);
    free(ids);
}

static void fence_group(struct state *state, struct group *group, int32_t increment)
{
    int32_t before = group->members_count;
    group->generation += increment;
    if (group->consumer != NULL) {
        empty_consumer(state, group);
    } else {
        group_clear_members(&state->cow, group);
    }
    while (group->pending_count > 0) {
        const struct pending_member *last = &group_ext(group)->pending[group->pending_count - 1];
        group_remove_pending(&state->cow, group, last->member_id);
    }
    if (group->members_count == 0) {
        apply_empty(&(struct apply){.state = state}, group, before);
    }
    rebalance_tracker_progress(state, group);
    state_update_group(state, group, before);
}

static void forget_nodes(struct state *state)
{
    uint64_t at = 0;
    struct node *node;
    while ((node = sorted_array_next(&state->nodes, &at)) != NULL) {
        state->rows_hash -= node->hash;
        cow_drop(&state->cow, node, node->cow_epoch);
    }
    sorted_array_close(&state->nodes);
}

bool state_fence(struct state *state, int32_t restores)
{
    int32_t increment = (restores - fence_restores(state->totals.index)) * FENCE_GENERATIONS;
    ensure(increment > 0 && restores <= FENCE_RESTORES_MAX);

    /* The new cluster's first batch chooses a base above this one. It depends on the old index. */
    state->totals.epoch_base = owner_epoch_next(&state->totals);
    state->totals.index = (uint64_t)restores << FENCE_INDEX_BITS;
    /* The new cluster has a new Raft log, whose terms start again. */
    state->totals.term = 0;
    state_drop_staged(state, 0);
    forget_nodes(state);

    uint64_t at = 0;
    struct group_slot *slot;
    while ((slot = state_next_group(state, &at)) != NULL) {
        /* The new cluster needs room for generations of its own. */
        if (slot->committed->generation > INT32_MAX - FENCE_GENERATIONS - increment) {
            return false;
        }
        struct group *group = state_edit_group(state, slot);
        fence_group(state, group, increment);
    }
    owner_history_trim(state);
    state_update_hash(state);
    return true;
}

void state_set_origin(struct state *state, struct span identity)
{
    uint64_t cluster = group_origin_of_cluster(state, identity);
    if (cluster == ORIGIN_NONE) {
        return;
    }
    uint64_t at = 0;
    struct group_slot *slot;
    while ((slot = state_next_group(state, &at)) != NULL) {
        if (slot->committed->had_workers) {
            struct group *group = state_edit_group(state, slot);
            group_origin_note_restore(state, group, cluster);
            state_account_group(state, group, group->members_count);
        }
    }
    state_update_hash(state);
}
