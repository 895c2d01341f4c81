/* For tests: recomputes all derived data from the rows, and aborts on a mismatch. */
#include "rpc/base/ensure.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/offsets/offsets_table.h"
#include "server/core/state/security/user_edit.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/requirements.h"
#include "server/core/state/topic/shard_labels.h"

static void check_owner_epochs(const struct state *state, struct assigned_ranges ranges)
{
    for (; ranges.count > 0; assigned_ranges_next(&ranges)) {
        ensure(ranges.at->owner_epoch <= state->totals.owner_epoch);
    }
}

static int32_t count_finished(const struct offsets *offsets)
{
    int32_t count = 0;
    for (uint32_t i = 0; i < offsets->count; i++) {
        if (offset_row_is_finished(offsets_at(offsets, i))) {
            count++;
        }
    }
    return count;
}

static void check_groups(const struct state *state, struct state_totals *found, uint64_t *hash)
{
    uint64_t at = 0;
    struct group_slot *slot;
    while ((slot = sorted_array_next(&state->groups, &at)) != NULL) {
        const struct group *group = slot->committed;
        group_check(group);
        for (int32_t i = 0; group->consumer != NULL && i < group->members_count; i++) {
            check_owner_epochs(state, consumer_owned(group->members[i]));
            check_owner_epochs(state, consumer_revoking(group->members[i]));
        }
        ensure(group->id == at - 1 && group->id < state->next_id);
        ensure(state_group(state, group->name) == slot);
        ensure(state_group_by_id(state, group->id) == slot);

        *hash += group->hash;
        struct offsets_sums sums = state_sum_offsets(group);
        const struct offsets_large *large = group->offsets.large;
        if (large != NULL) {
            ensure(large->sums.hash == sums.hash && large->sums.size == sums.size);
        }
        *hash += sums.hash;

        found->stored_size += sums.size;
        found->groups++;
        found->stored_size += state_size_of_group(group->name);
        found->members_size += state_size_of_members(group);
        found->members += (uint64_t)group->members_count;
        found->offsets += group->offsets.count;
        ensure(count_finished(&group->offsets) == group_ext(group)->finished_count);
    }
}

static void check_topics(const struct state *state, struct state_totals *found, uint64_t *hash)
{
    uint64_t at = 0;
    const struct topic *topic;
    while ((topic = sorted_array_next(&state->topics, &at)) != NULL) {
        ensure(topic->id == at - 1 && topic->id < state->next_id);
        ensure(topic->partitions_count >= 1);
        ensure(topic->hash == topic_hash(topic));
        lineage_check(topic);
        shard_labels_check(topic);
        requirements_check(topic);
        found->ending += shard_names_counts(topic).ending;
        found->unlisted += shard_names_counts(topic).unlisted;
        ensure(state_topic(state, topic->name) == topic);
        ensure(state_topic_by_id(state, topic->id) == topic);
        ensure(state_topic_by_uuid(state, &topic->uuid) == topic);

        *hash += topic->hash;
        found->topics++;
        if (topic->is_upstream) {
            found->kafka_topics++;
        }
        found->stored_size += usage_of_topic(topic).stored_size;
        found->partitions += (uint64_t)topic->partitions_count;
        for (int32_t i = 0; topic->lineage != NULL && i < topic->partitions_count; i++) {
            if (lineage_shard(topic, i)->state != SHARD_ACTIVE) {
                found->ended++;
            }
        }
    }
}

static void check_rest(const struct state *state, struct state_totals *found, uint64_t *hash)
{
    uint64_t at = 0;
    const struct node *node;
    while ((node = sorted_array_next(&state->nodes, &at)) != NULL) {
        ensure(node->id == at - 1);
        ensure(node->hash == node_hash(node));
        *hash += node->hash;
    }

    found->stored_size += acls_check(&state->acls);
    *hash += state->acls.version;
    if (state->kafka != NULL) {
        ensure(kafka_cluster_is_valid(&state->kafka->record));
        *hash += state->kafka->hash;
        found->stored_size += state_size_of_text(state->kafka->body.len);
    }

    uint64_t last = 0;
    for (const struct staged *staged = state->staged; staged != NULL; staged = staged->next) {
        ensure(staged->id > last && staged->id < state->next_id);
        ensure(staged->hash == staged_hash(staged));
        ensure(state_group_by_id(state, staged->group) != NULL);
        *hash += staged->hash;
        found->members_size += state_size_of_text(staged->len);
        last = staged->id;
    }
}

static void check_usage(const struct state *state)
{
    struct usage_ledger found = {0};
    uint64_t at = 0;
    struct group_slot *slot;
    while ((slot = sorted_array_next(&state->groups, &at)) != NULL) {
        const struct group *group = slot->committed;
        struct usage usage = usage_of_group(group);
        usage.offsets = group->offsets.count;
        if (group->account != 0) { /* otherwise the ledger ignores it */
            usage.stored_size += state_sum_offsets(group).size;
        }
        usage_ledger_add(&found, group->account, usage, 1);
    }
    at = 0;
    const struct topic *topic;
    while ((topic = sorted_array_next(&state->topics, &at)) != NULL) {
        usage_ledger_add(&found, topic->creator, usage_of_topic(topic), 1);
    }
    ensure(usage_ledger_equal(&found, &state->usage));
    usage_ledger_close(&found);
}

void state_check(const struct state *state)
{
    const struct state_totals *totals = &state->totals;
    struct state_totals found = {0};
    uint64_t hash = rebalance_history_check(state) + owner_history_check(state);
    check_groups(state, &found, &hash);
    check_topics(state, &found, &hash);
    check_rest(state, &found, &hash);
    hash += user_check(state, &found.stored_size);
    quotas_check(state, &found.stored_size, &hash);
    group_routes_check(state, &found.stored_size, &hash);
    check_usage(state);

    ensure(found.groups == totals->groups && found.groups == state->groups.count);
    ensure(found.members == totals->members);
    ensure(found.offsets == totals->offsets);
    ensure(found.topics == totals->topics && found.topics == state->topics.count);
    ensure(found.partitions == totals->partitions);
    ensure(found.kafka_topics == totals->kafka_topics);
    ensure(found.kafka_topics == 0 || state->kafka != NULL);
    ensure(found.ended == totals->ended && found.ending == totals->ending);
    ensure(found.unlisted == totals->unlisted);
    ensure(found.stored_size == totals->stored_size);
    ensure(found.members_size == totals->members_size);
    ensure(hash == state->rows_hash);
}
