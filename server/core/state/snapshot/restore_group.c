#include "server/core/limits.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/snapshot/consumer_rows.h"
#include "server/core/state/snapshot/restore.h"

bool restore_has_new_id(struct snapshot_reader *r, uint64_t id)
{
    bool is_new = id > r->last_id && id < r->state->next_id;
    r->last_id = id;
    return is_new;
}

bool restore_finish_group(struct snapshot_reader *r)
{
    struct group *group = r->group;
    if (group == NULL) {
        return true;
    }
    if (group->ext != NULL || group->consumer != NULL) { /* otherwise it has only offsets */
        state_account_group(r->state, group, 0);
    }
    r->group = NULL;
    if (group->consumer != NULL && !consumer_restore_finish(group)) {
        return false;
    }
    if (group->members_count == 0) {
        return !group->has_assignment && !group->is_changed && group_ext(group)->leader == 0 &&
               (span_is_null(group_protocol_name(group)) || group_has_custom_assignor(group)) &&
               group_ext(group)->empty_since_ms >= -1;
    }
    return group->generation > 0 &&
           (group->consumer != NULL || !span_is_null(group_protocol_name(group))) &&
           group_ext(group)->empty_since_ms == -1 &&
           (group_ext(group)->leader == 0 ||
            group_member_by_id(group, group_ext(group)->leader) != NULL);
}

/* Returns false if the group's shard state is invalid. */
static bool restore_shards(struct state *state,
                           struct group *group,
                           const struct snapshot_group *row)
{
    struct arena *arena = &state->arena;
    struct range *granted = ranges_read(arena, row->granted, row->granted_count);
    struct range *started = ranges_read(arena, row->started, row->started_count);
    if (granted == NULL || started == NULL || row->start < 0 || row->start >= GROUP_STARTS) {
        return false;
    }
    for (int32_t i = 0; i < row->started_count; i++) {
        if (started[i].first + started[i].count != LIMIT_PARTITIONS) {
            return false;
        }
    }
    struct group_shards shards = {
        .start = (enum group_start)row->start,
        .has_started_latest = row->has_started_latest,
        .granted = {.ranges = granted, .count = row->granted_count},
        .started = {.ranges = started, .count = row->started_count},
    };
    group_shards_set(&state->cow, group, shards);
    return true;
}

bool restore_group(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_group *row = body;
    struct state *state = r->state;
    struct policy_rules policy = {row->policy, row->policy_count};
    if (!restore_has_new_id(r, row->id) || row->generation < 0 || !group_policy_are_valid(policy) ||
        row->cutover_stage > CUTOVER_TAKEN || row->seek_count > 1 ||
        (row->seek_count == 1 && !group_seek_is_valid(row->seek))) {
        return false;
    }
    struct group *group = group_new(&state->cow, row->id, row->name);
    group->creator = row->creator;
    group->version = row->version;
    group->generation = row->generation;
    group_set_protocol_type(&state->cow, group, row->protocol_type);
    group_set_protocol_name(&state->cow, group, row->protocol_name);
    group->has_assignment = row->has_assignment;
    group->is_changed = row->is_changed;
    group->had_workers = row->had_workers;
    group_policy_set(&state->cow, group, policy);
    if (row->seek_count == 1) {
        group_seek_set(&state->cow, group, row->seek);
    }
    if (row->leader != 0 || row->empty_since_ms != -1 || row->retained_since_ms != 0) {
        group_edit_ext(group)->leader = row->leader;
        group_edit_ext(group)->empty_since_ms = row->empty_since_ms;
        group_edit_ext(group)->retained_since_ms = row->retained_since_ms;
    }
    if (row->began_empty_ms != 0 || row->was_paused_for_loss) {
        group_edit_ext(group)->began_empty_ms = row->began_empty_ms;
        group_edit_ext(group)->was_paused_for_loss = row->was_paused_for_loss;
    }
    if (row->cutover_stage != CUTOVER_NONE) {
        group_cutover_set(group, (struct group_cutover){
                                     .stage = (uint8_t)row->cutover_stage,
                                     .transacts = row->transacts,
                                     .since = row->since,
                                     .changed = row->changed,
                                     .erased = row->erased,
                                     .reset = row->reset,
                                     .mirrored = row->mirrored,
                                     .mirrored_ms = row->mirrored_ms,
                                 });
    }
    bool is_valid = restore_shards(state, group, row);
    if (state_group(state, row->name) != NULL) {
        group_drop(&state->cow, group);
        return false;
    }
    state_add_group(state, group);
    r->group = group;
    return is_valid;
}

bool restore_member(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_member *row = body;
    struct group *group = r->group;
    int32_t count = group->members_count;
    bool is_in_order = count == 0 || row->place > group->members[count - 1]->place;
    if (row->id == 0 || row->id >= r->state->next_id || !is_in_order || row->place > UINT32_MAX ||
        span_is_empty(row->member_id) || group_member_by_id(group, row->id) != NULL ||
        group_find_member(group, row->member_id) != NULL ||
        group_member_by_instance(group, row->instance_id) != NULL ||
        span_is_null(row->assignment) == group->has_assignment) {
        return false;
    }
    struct member_state member = {
        .id = row->id,
        .place = (uint32_t)row->place,
        .member_id = row->member_id,
        .instance_id = row->instance_id,
        .client_id = row->client_id,
        .client_host = row->client_host,
        .session_timeout_ms = row->session_timeout_ms,
        .rebalance_timeout_ms = row->rebalance_timeout_ms,
        .joined_without_id = row->joined_without_id,
        .late_ms = (uint32_t)row->late_ms,
        .protocols = row->protocols,
        .protocols_count = row->protocols_count,
        .assignment = row->assignment,
    };
    struct member *made = member_new(&r->state->cow, group, &member);
    if (group->consumer != NULL) {
        r->member = made;
    } else {
        group_add_member(group, made);
    }
    return true;
}

bool restore_consumer_group(struct snapshot_reader *r, const void *body)
{
    return consumer_restore_group(&r->state->cow, r->group, body);
}

bool restore_consumer_pattern(struct snapshot_reader *r, const void *body)
{
    return r->group->consumer != NULL && consumer_restore_pattern(&r->state->cow, r->group, body);
}

bool restore_consumer_member(struct snapshot_reader *r, const void *body)
{
    struct member *member = r->member;
    bool is_valid = consumer_restore_member(r->state, r->group, member, body);
    r->member = NULL;
    member_drop(&r->state->cow, member);
    return is_valid;
}

bool restore_pending(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_pending *row = body;
    if (span_is_empty(row->member_id) || group_pending(r->group, row->member_id) != NULL ||
        group_find_member(r->group, row->member_id) != NULL) {
        return false;
    }
    group_add_pending(&r->state->cow, r->group, row->member_id, row->session_timeout_ms);
    return true;
}

bool restore_rebalance(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_rebalance *row = body;
    struct rebalance rebalance;
    return rebalance_history_decode(row->body, &r->state->arena, &rebalance) &&
           rebalance.id < r->state->next_id &&
           rebalance_history_put(r->state, r->group, &rebalance);
}

/* Offsets must ascend by topic and partition, so that no partition appears twice. */
static bool is_next_offset(const struct offsets *offsets, uint64_t topic, uint64_t partition)
{
    if (offsets->count == 0) {
        return true;
    }
    const struct offset_row *last = offsets_at(offsets, offsets->count - 1);
    return last->topic < topic || (last->topic == topic && (uint64_t)last->partition < partition);
}

bool restore_offsets(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_offsets *row = body;
    struct offsets *offsets = &r->group->offsets;
    if (row->topic == 0 || row->topic >= r->state->next_id) {
        return false;
    }
    offsets_reserve(offsets, offsets->count + (uint32_t)row->offsets_count);
    for (int32_t i = 0; i < row->offsets_count; i++) {
        const struct snapshot_offset *from = &row->offsets[i];
        if (!is_next_offset(offsets, row->topic, from->partition) ||
            from->partition >= LIMIT_PARTITIONS || from->leader_epoch < -1 ||
            from->leader_epoch > INT32_MAX || from->expire_ms < -1 ||
            from->authority > AUTHORITY_KAFKA) {
            return false;
        }
        struct offset_value value = {
            .leader_epoch = (int32_t)from->leader_epoch,
            .offset = from->offset,
            .commit_ms = from->commit_ms,
            .expire_ms = from->expire_ms,
            .version = from->version,
            .metadata = from->metadata,
            .authority = (enum offset_authority)from->authority,
            .series = from->series,
        };
        state_put_offset(r->state, r->group, row->topic, (int32_t)from->partition, &value);
    }
    return true;
}
