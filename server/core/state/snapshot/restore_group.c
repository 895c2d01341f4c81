#include "server/core/limits.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/snapshot/consumer_rows.h"
#include "server/core/state/snapshot/restore.h"

bool restore_accept_id(struct snapshot_reader *restore, uint64_t id)
{
    bool is_new = id > restore->last_id && id < restore->state->next_id;
    restore->last_id = id;
    return is_new;
}

static bool is_valid_without_members(const struct group *group)
{
    const struct group_ext *ext = group_ext(group);
    bool implies_members = group->has_assignment || group->is_changed || ext->leader != 0;
    if (implies_members || ext->empty_since_ms < -1) {
        return false;
    }
    return span_is_null(group_protocol_name(group)) || group_has_custom_assignor(group);
}

static bool is_valid_with_members(const struct group *group)
{
    const struct group_ext *ext = group_ext(group);
    if (group->generation <= 0 || ext->empty_since_ms != -1) {
        return false;
    }
    if (group->consumer == NULL && span_is_null(group_protocol_name(group))) {
        return false;
    }
    return ext->leader == 0 || group_member_by_id(group, ext->leader) != NULL;
}

bool restore_finish_group(struct snapshot_reader *restore)
{
    struct group *group = restore->group;
    if (group == NULL) {
        return true;
    }
    if (group->ext != NULL || group->consumer != NULL) { /* otherwise it has only offsets */
        state_account_group(restore->state, group, 0);
    }
    restore->group = NULL;

    if (group->consumer != NULL && !consumer_restore_finish(group)) {
        return false;
    }
    if (group->members_count == 0) {
        return is_valid_without_members(group);
    }
    return is_valid_with_members(group);
}

/* Returns false if the group's shard state is invalid. */
static bool restore_shards(struct state *state,
                           struct group *group,
                           const struct snapshot_group *row)
{
    struct arena *arena = &state->arena;
    struct range *granted = ranges_read(arena, row->granted, row->granted_count);
    struct range *started = ranges_read(arena, row->started, row->started_count);
    if (granted == NULL || started == NULL) {
        return false;
    }
    if (row->start < 0 || row->start >= GROUP_STARTS) {
        return false;
    }

    /* A start also covers the partitions that are added later: see group_shards.started. */
    for (int32_t i = 0; i < row->started_count; i++) {
        if (started[i].first + started[i].count != LIMIT_PARTITIONS) {
            return false;
        }
    }

    for (int32_t i = 0; i < row->start_times_count; i++) {
        bool ascends = i == 0 || row->start_times[i - 1].topic < row->start_times[i].topic;
        if (!ascends || row->start_times[i].time_ms <= 0) {
            return false;
        }
    }

    struct group_shards shards = {
        .origin = {.cluster = row->origin,
                   .restored_from = row->restored_from,
                   .is_imported = row->origin_is_imported,
                   .began_ms = row->origin_began_ms,
                   .began_index = row->origin_began_index},
        .start = (enum group_start)row->start,
        .has_started_latest = row->has_started_latest,
        .granted = {.ranges = granted, .count = row->granted_count},
        .started = {.ranges = started, .count = row->started_count},
        .start_times = row->start_times,
        .start_times_count = row->start_times_count,
    };
    group_shards_set(&state->cow, group, shards);
    return true;
}

static struct policy_rules policy_of(const struct snapshot_group *row)
{
    return (struct policy_rules){row->policy, row->policy_count};
}

static bool is_valid_group_row(const struct snapshot_group *row)
{
    if (row->generation < 0 || row->cutover_stage > CUTOVER_TAKEN) {
        return false;
    }
    if (!group_policy_are_valid(policy_of(row)) || row->seek_count > 1) {
        return false;
    }
    bool has_seek = row->seek_count == 1;
    return !has_seek || group_seek_is_valid(row->seek);
}

/* Default values are not written, so that a group with only offsets allocates no extension. */
static void restore_ext(struct cow *cow, struct group *group, const struct snapshot_group *row)
{
    group_set_protocol_type(cow, group, row->protocol_type);
    group_set_protocol_name(cow, group, row->protocol_name);
    group_policy_set(cow, group, policy_of(row));
    if (row->seek_count == 1) {
        group_seek_set(cow, group, row->seek);
    }

    bool has_retention_times = row->empty_since_ms != -1 || row->retained_since_ms != 0;
    if (row->leader != 0 || has_retention_times) {
        group_edit_ext(group)->leader = row->leader;
        group_edit_ext(group)->empty_since_ms = row->empty_since_ms;
        group_edit_ext(group)->retained_since_ms = row->retained_since_ms;
    }
    if (row->began_empty_ms != 0 || row->was_paused_for_loss) {
        group_edit_ext(group)->began_empty_ms = row->began_empty_ms;
        group_edit_ext(group)->was_paused_for_loss = row->was_paused_for_loss;
    }
    if (row->cutover_stage != CUTOVER_NONE) {
        struct group_cutover cutover = {
            .stage = (uint8_t)row->cutover_stage,
            .transacts = row->transacts,
            .since = row->imported_index,
            .changed = row->changed_index,
            .erased = row->erased_index,
            .reset = row->reset_index,
            .mirrored = row->mirrored_index,
            .mirrored_ms = row->mirrored_ms,
        };
        group_cutover_set(group, cutover);
    }
}

bool restore_group(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_group *row = body;
    struct state *state = restore->state;
    if (!restore_accept_id(restore, row->id)) {
        return false;
    }
    if (!is_valid_group_row(row)) {
        return false;
    }

    struct group *group = group_new(&state->cow, row->id, row->name);
    group->account = row->account;
    group->version = row->version;
    group->generation = row->generation;
    group->has_assignment = row->has_assignment;
    group->is_changed = row->is_changed;
    group->had_workers = row->had_workers;
    restore_ext(&state->cow, group, row);
    bool is_valid = restore_shards(state, group, row);

    if (state_group(state, row->name) != NULL) {
        group_drop(&state->cow, group);
        return false;
    }
    /* Even an invalid group is added, so that it is freed with the state. */
    state_add_group(state, group);
    restore->group = group;
    return is_valid;
}

static bool has_unique_ids(const struct group *group, const struct snapshot_member *row)
{
    return group_member_by_id(group, row->id) == NULL &&
           group_find_member(group, row->member_id) == NULL &&
           group_member_by_instance(group, row->instance_id) == NULL;
}

static bool is_valid_member_row(const struct snapshot_reader *restore,
                                const struct snapshot_member *row)
{
    const struct group *group = restore->group;
    bool has_issued_id = row->id != 0 && row->id < restore->state->next_id;
    if (!has_issued_id || span_is_empty(row->member_id)) {
        return false;
    }

    int32_t count = group->members_count;
    bool is_in_order = count == 0 || row->place > group->members[count - 1]->place;
    if (!is_in_order || row->place > UINT32_MAX) {
        return false;
    }

    /* Either all members of a group have an assignment, or none has. */
    bool has_assignment = !span_is_null(row->assignment);
    return has_assignment == group->has_assignment && has_unique_ids(group, row);
}

bool restore_member(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_member *row = body;
    struct group *group = restore->group;
    if (!is_valid_member_row(restore, row)) {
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
    struct member *made = member_new(&restore->state->cow, group, &member);
    if (group->consumer != NULL) {
        restore->member = made; /* the next row completes it */
    } else {
        group_add_member(group, made);
    }
    return true;
}

bool restore_consumer_group(struct snapshot_reader *restore, const void *body)
{
    return consumer_restore_group(&restore->state->cow, restore->group, body);
}

bool restore_consumer_pattern(struct snapshot_reader *restore, const void *body)
{
    if (restore->group->consumer == NULL) {
        return false;
    }
    return consumer_restore_pattern(&restore->state->cow, restore->group, body);
}

bool restore_consumer_member(struct snapshot_reader *restore, const void *body)
{
    struct member *member = restore->member;
    bool is_valid = consumer_restore_member(restore->state, restore->group, member, body);
    restore->member = NULL;
    member_drop(&restore->state->cow, member);
    return is_valid;
}

bool restore_pending(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_pending *row = body;
    bool is_taken = group_pending(restore->group, row->member_id) != NULL ||
                    group_find_member(restore->group, row->member_id) != NULL;
    if (span_is_empty(row->member_id) || is_taken) {
        return false;
    }
    group_add_pending(&restore->state->cow, restore->group, row->member_id,
                      row->session_timeout_ms);
    return true;
}

bool restore_rebalance(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_rebalance *row = body;
    struct rebalance rebalance;
    if (!rebalance_history_decode(row->body, &restore->state->arena, &rebalance)) {
        return false;
    }
    if (rebalance.id >= restore->state->next_id) {
        return false;
    }
    return rebalance_history_put(restore->state, restore->group, &rebalance);
}

bool restore_owner_change(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_owner_change *row = body;
    struct state *state = restore->state;
    struct owner_change change = {
        .id = row->id,
        .stamp_ms = row->stamp_ms,
        .owner_epoch = row->owner_epoch,
        .cause = row->cause,
        .member = row->member_name,
        .trigger = row->trigger_name,
        .shards = {ranges_read(&state->arena, row->shards, row->shards_count), row->shards_count},
    };
    int32_t count = owner_history_count(restore->group);
    bool is_newest = owner_history_before(restore->group, row->id) == count;
    if (!is_newest || row->id >= state->next_id || !owner_cause_is_known(row->cause)) {
        return false;
    }
    if (change.shards.at == NULL || change.shards.count == 0) {
        return false;
    }
    owner_history_restore(state, restore->group, &change, row->total_bytes);
    return state->owner_histories.used <= OWNER_HISTORY_BYTES;
}

/* Offsets must ascend by topic and partition, so that no partition appears twice. */
static bool is_next_offset(const struct offsets *offsets, uint64_t topic, uint64_t partition)
{
    if (offsets->count == 0) {
        return true;
    }
    const struct offset_row *last = offsets_at(offsets, offsets->count - 1);
    if (last->topic != topic) {
        return last->topic < topic;
    }
    return (uint64_t)last->partition < partition;
}

static bool is_valid_offset(const struct snapshot_offset *from)
{
    if (from->partition >= LIMIT_PARTITIONS || from->authority > AUTHORITY_KAFKA) {
        return false;
    }
    bool has_valid_epoch = from->leader_epoch >= -1 && from->leader_epoch <= INT32_MAX;
    return has_valid_epoch && from->expire_ms >= -1;
}

bool restore_offsets(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_offsets *row = body;
    struct offsets *offsets = &restore->group->offsets;

    /* The topic need not exist: the offsets of a deleted one remain until they expire. */
    if (row->topic == 0 || row->topic >= restore->state->next_id) {
        return false;
    }

    offsets_reserve(offsets, offsets->count + (uint32_t)row->offsets_count);
    for (int32_t i = 0; i < row->offsets_count; i++) {
        const struct snapshot_offset *from = &row->offsets[i];
        if (!is_next_offset(offsets, row->topic, from->partition) || !is_valid_offset(from)) {
            return false;
        }
        struct offset_value value = {
            .leader_epoch = (int32_t)from->leader_epoch,
            .offset = from->offset,
            .commit_ms = from->commit_ms,
            .expire_ms = from->expire_ms,
            .version = from->version,
            .kind = from->kind,
            .is_skipped = from->is_skipped,
            .metadata = from->metadata,
            .authority = (enum offset_authority)from->authority,
            .series = from->series,
            .is_finished = from->is_finished,
        };
        state_put_offset(restore->state, restore->group, row->topic, (int32_t)from->partition,
                         &value);
    }
    return true;
}
