/* Adds, removes and looks up the rows of the state. The effect of each record is in
 * state/apply/. */
#include "server/core/state/state.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/limits.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/key_hash.h"
#include "server/core/limits.h"
#include "server/core/state/consumer/owners_change.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/security/user_edit.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

struct state *state_new(void)
{
    struct state *state = memory_new(sizeof *state);
    state->next_id = 1;
    state->totals.feature_level = FEATURE_LEVEL_FIRST;
    state->staged_last = &state->staged;
    arena_init(&state->arena, RPC_REQUEST_ARENA_BYTES);
    state_update_hash(state);
    return state;
}

/* Drops a group and its slot. The slot stores the name for every version, including frozen ones. */
static void drop_slot(struct cow *cow, struct group_slot *slot)
{
    struct group *group = (struct group *)(uintptr_t)slot->committed;

    /* The slot of a copy is older than the copy, so it counts as memory of an earlier epoch. */
    uint32_t cow_epoch = group->is_copy ? cow->current - 1 : group->cow_epoch;
    group_drop(cow, group);
    cow_drop(cow, slot, cow_epoch);
}

/* Drops groups from id [*at] on, up to about [max] rows. Returns true if none is left. */
static bool drop_groups(struct state *state, struct cow *cow, uint64_t *at, size_t max)
{
    for (size_t rows = 0; rows < max;) {
        struct group_slot *slot = sorted_array_next(&state->groups, at);
        if (slot == NULL) {
            return true;
        }
        if (slot->runtime != NULL && state->events.group_deleted != NULL) {
            state->events.group_deleted(state->events_ctx, slot);
        }

        /* offsets_drop() changes this struct, and a snapshot view may still read the group's
         * own. */
        struct offsets offsets = slot->committed->offsets;
        rows += 1 + offsets.count + (size_t)slot->committed->members_count;
        offsets_drop(cow, &offsets, slot->committed->cow_epoch, UINT32_MAX);
        rows += (size_t)owner_history_count(slot->committed);
        rebalance_history_drop(state, cow, slot->committed);
        owner_history_drop(state, cow, slot->committed);
        drop_slot(cow, slot);
    }
    return false;
}

/* The same for topics, of which each counts as one row. */
static bool drop_topics(struct state *state, struct cow *cow, size_t max)
{
    for (size_t rows = 0; rows < max; rows++) {
        struct topic *topic = sorted_array_next(&state->topics, &state->dropped_at);
        if (topic == NULL) {
            return true;
        }
        topic_drop(cow, topic);
    }
    return false;
}

/* Drops the remaining rows and all indexes. */
static void drop_rest(struct state *state, struct cow *cow)
{
    state_sweep_offsets(state, cow, UINT32_MAX);
    sorted_array_close(&state->groups);
    fair_share_close(&state->histories);
    fair_share_close(&state->owner_histories);
    cow_array_drop(cow, &state->group_rows);
    table_close(&state->groups_by_name);

    user_clear(state, cow);
    drop_topics(state, cow, SIZE_MAX);
    uint64_t at = 0;
    struct node *node;
    while ((node = sorted_array_next(&state->nodes, &at)) != NULL) {
        cow_drop(cow, node, node->cow_epoch);
    }
    struct staged *staged = state->staged;
    while (staged != NULL) {
        struct staged *next = staged->next;
        cow_drop(cow, staged, staged->cow_epoch);
        staged = next;
    }
    acls_drop(cow, &state->acls);
    quotas_drop(cow, &state->quotas);
    group_routes_drop(cow, &state->routes);
    if (state->kafka != NULL) {
        cow_drop(cow, state->kafka, state->kafka->cow_epoch);
    }

    usage_ledger_close(&state->usage);
    sorted_array_close(&state->topics);
    sorted_array_close(&state->nodes);
    table_close(&state->topics_by_name);
    table_close(&state->topics_by_id);
    table_close(&state->topics_by_uuid);
    arena_close(&state->arena);
}

void state_retire(struct state *state, struct state *former)
{
    state->former = former;
    state->former_at = 0;
    state_sweep_former(state, LIMIT_SCAN_BATCH);
}

void state_sweep_former(struct state *state, size_t max)
{
    if (state->former == NULL) {
        return;
    }

    /* The rows go through this state's context, which knows the views that may still read them. */
    if (!drop_groups(state->former, &state->cow, &state->former_at, max)) {
        return;
    }
    if (!drop_topics(state->former, &state->cow, max)) {
        return;
    }
    drop_rest(state->former, &state->cow);
    free(state->former);
    state->former = NULL;
}

void state_free(struct state *state)
{
    if (state == NULL) {
        return;
    }
    uint64_t at = 0;
    ensure(state->cow.freezes == 0 && state->ahead == NULL);
    state_sweep_former(state, SIZE_MAX);
    drop_groups(state, &state->cow, &at, SIZE_MAX);
    drop_rest(state, &state->cow);
    intern_close(&state->cow);
    cow_close(&state->cow);
    free(state);
}

bool state_has_garbage(const struct state *state)
{
    return state->cow.garbage.count > 0 || state->former != NULL || state->deleted_offsets != NULL;
}

void state_sweep(struct state *state)
{
    cow_sweep(&state->cow, LIMIT_SCAN_BATCH);
    state_sweep_offsets(state, &state->cow, LIMIT_SCAN_BATCH);
    state_sweep_former(state, LIMIT_SCAN_BATCH);
}

void state_observe_owners(struct state *state, struct owners_observer observer)
{
    state->observer = observer;
}

void state_set_events(struct state *state, const struct state_events *events, void *ctx)
{
    state->events = *events;
    state->events_ctx = ctx;
}

const struct state_totals *state_totals(const struct state *state)
{
    return &state->totals;
}

struct usage state_usage(const struct state *state, uint64_t account)
{
    return usage_ledger_find(&state->usage, account);
}

void state_count_usage(struct state *state, uint64_t account, struct usage usage, int sign)
{
    struct state_totals *totals = &state->totals;
    totals->groups += (uint64_t)(sign * usage.groups);
    totals->topics += (uint64_t)(sign * usage.topics);
    totals->partitions += (uint64_t)(sign * usage.partitions);
    totals->offsets += (uint64_t)(sign * usage.offsets);
    totals->stored_size += sign * usage.stored_size;
    totals->members_size += sign * usage.members_size;
    usage_ledger_add(&state->usage, account, usage, sign);
}

void state_update_hash(struct state *state)
{
    struct state_totals *totals = &state->totals;
    uint64_t hash = hash_begin(ROW_HASH_STATE);
    hash = hash_word(hash, state->rows_hash);
    hash = hash_word(hash, totals->index);
    hash = hash_word(hash, totals->term);
    hash = hash_word(hash, (uint64_t)totals->stamp_ms);
    hash = hash_word(hash, (uint32_t)totals->feature_level);
    hash = hash_word(hash, totals->topics_version);
    hash = hash_word(hash, totals->epoch_base);
    hash = hash_word(hash, totals->owner_epoch);
    if (totals->outage != 0) {
        hash = hash_word(hash, totals->outage);
    }
    if (totals->leader_time_ms != 0) {
        hash = hash_word(hash, (uint64_t)totals->leader_time_ms);
    }
    hash = hash_word(hash, state->next_id);
    totals->hash = hash_end(hash);
}

/* ---- Lookup ---- */

static bool slot_has_name(const void *item, const void *key)
{
    return span_equal(((const struct group_slot *)item)->committed->name,
                      *(const struct span *)key);
}

static bool topic_has_name(const void *item, const void *key)
{
    return span_equal(((const struct topic *)item)->name, *(const struct span *)key);
}

static bool topic_has_id(const void *item, const void *key)
{
    return ((const struct topic *)item)->id == *(const uint64_t *)key;
}

static bool topic_has_uuid(const void *item, const void *key)
{
    return uuid_equal(((const struct topic *)item)->uuid, *(const struct uuid *)key);
}

static uint64_t hash_of_uuid(const struct uuid *uuid)
{
    return key_hash(span_of(uuid->bytes, sizeof uuid->bytes));
}

struct group_slot *state_group(const struct state *state, struct span name)
{
    if (name.len > LIMIT_GROUP_ID_BYTES) {
        return NULL;
    }
    return table_find(&state->groups_by_name, key_hash(name), slot_has_name, &name);
}

struct group_slot *state_group_by_id(const struct state *state, uint64_t id)
{
    return sorted_array_find(&state->groups, id);
}

const struct topic *state_topic(const struct state *state, struct span name)
{
    if (name.len > LIMIT_TOPIC_NAME_BYTES) {
        return NULL; /* skip hashing: a request may have 100 MB of such names */
    }
    return table_find(&state->topics_by_name, key_hash(name), topic_has_name, &name);
}

const struct topic *state_topic_by_id(const struct state *state, uint64_t id)
{
    return table_find(&state->topics_by_id, key_hash_id(id), topic_has_id, &id);
}

const struct topic *state_topic_in_order(const struct state *state, uint64_t id, size_t *place)
{
    return sorted_array_find_from(&state->topics, id, place);
}

struct topic_summary state_topic_summary(const struct state *state, uint64_t id, size_t *place)
{
    const struct topic *topic = state_topic_in_order(state, id, place);
    if (topic == NULL) {
        return (struct topic_summary){.exists = false};
    }
    return (struct topic_summary){
        .exists = true,
        .is_plain = topic->labels == NULL && topic->lineage == NULL,
        .partitions_count = topic->partitions_count,
    };
}

const struct topic *state_topic_by_uuid(const struct state *state, const struct uuid *uuid)
{
    return table_find(&state->topics_by_uuid, hash_of_uuid(uuid), topic_has_uuid, uuid);
}

uint64_t state_next_id(const struct state *state)
{
    return state->next_id;
}

const struct node *state_node(const struct state *state, uint64_t id)
{
    return sorted_array_find(&state->nodes, id);
}

struct group_slot *state_next_group(const struct state *state, uint64_t *at)
{
    return sorted_array_next(&state->groups, at);
}

const struct topic *state_next_topic(const struct state *state, uint64_t *at)
{
    return sorted_array_next(&state->topics, at);
}

const struct node *state_next_node(const struct state *state, uint64_t *at)
{
    return sorted_array_next(&state->nodes, at);
}

/* ---- Groups ---- */

struct group_slot *state_add_group(struct state *state, struct group *group)
{
    struct group_slot *slot = memory_new(sizeof *slot + group->name.len);
    uint8_t *name = (uint8_t *)(slot + 1);
    group->name = memory_put(&name, group->name);
    slot->committed = group;

    slot->place = cow_array_add(&state->cow, &state->group_rows, group);
    sorted_array_put(&state->groups, group->id, slot);
    table_put(&state->groups_by_name, key_hash(group->name), slot);

    group->hash = group_hash(group);
    state->rows_hash += group->hash;
    state_count_usage(state, group->account, usage_of_group(group), 1);
    return slot;
}

void state_remove_group(struct state *state, struct group_slot *slot)
{
    struct group *group = (struct group *)(uintptr_t)slot->committed;
    if (state->events.group_deleted != NULL) {
        state->events.group_deleted(state->events_ctx, slot);
    }

    state_drop_staged(state, group->id);
    state_remove_offsets(state, group);
    rebalance_history_drop(state, &state->cow, group);
    owner_history_drop(state, &state->cow, group);
    state->rows_hash -= group->hash;
    state->totals.members -= (uint64_t)group->members_count;
    state_count_usage(state, group->account, usage_of_group(group), -1);

    sorted_array_remove(&state->groups, group->id);
    cow_array_remove(&state->cow, &state->group_rows, slot->place);
    table_remove(&state->groups_by_name, key_hash(group->name), slot);
    drop_slot(&state->cow, slot);
}

struct group *state_edit_group(struct state *state, struct group_slot *slot)
{
    struct group *group = (struct group *)(uintptr_t)slot->committed;
    if (cow_is_frozen(&state->cow, group->cow_epoch)) {
        struct group *copy = group_copy(&state->cow, group);
        group_drop_version(&state->cow, group);
        slot->committed = copy;
        cow_array_replace(&state->cow, &state->group_rows, slot->place, copy);
        return copy;
    }
    return group;
}

void state_update_group(struct state *state, struct group *group, int32_t members_before)
{
    group->version = state->totals.index;
    state_account_group(state, group, members_before);
}

void state_account_group(struct state *state, struct group *group, int32_t members_before)
{
    /* This may advance the group's owners_version, which is hashed. */
    owners_change_notify(state, group);
    state->rows_hash -= group->hash;
    group->hash = group_hash(group);
    state->rows_hash += group->hash;

    state->totals.members += (uint64_t)group->members_count;
    state->totals.members -= (uint64_t)members_before;
    struct usage more = {.members_size = state_size_of_members(group) - group->size};
    group->size = (uint32_t)(group->size + more.members_size);
    state_count_usage(state, group->account, more, 1);
}

/* ---- Topics and nodes ---- */

/* Adds the topic to the state's hash and totals, or subtracts it ([sign] -1). */
static void account_topic(struct state *state, const struct topic *topic, int sign)
{
    state->rows_hash += (uint64_t)sign * topic->hash;
    state_count_usage(state, topic->creator, usage_of_topic(topic), sign);
    if (topic->is_upstream) {
        state->totals.kafka_topics += (uint64_t)sign;
    }
    state->totals.ending += (int64_t)sign * shard_names_counts(topic).ending;
    state->totals.unlisted += (int64_t)sign * shard_names_counts(topic).unlisted;
    if (topic->lineage != NULL) {
        state->totals.ended += (uint64_t)sign * (uint64_t)topic->lineage->ended_count;
    }
}

void state_add_topic(struct state *state, struct topic *topic)
{
    sorted_array_put(&state->topics, topic->id, topic);
    table_put(&state->topics_by_name, key_hash(topic->name), topic);
    table_put(&state->topics_by_id, key_hash_id(topic->id), topic);
    table_put(&state->topics_by_uuid, hash_of_uuid(&topic->uuid), topic);
    topic->hash = topic_hash(topic);
    account_topic(state, topic, 1);
}

void state_remove_topic(struct state *state, struct topic *topic)
{
    sorted_array_remove(&state->topics, topic->id);
    table_remove(&state->topics_by_name, key_hash(topic->name), topic);
    table_remove(&state->topics_by_id, key_hash_id(topic->id), topic);
    table_remove(&state->topics_by_uuid, hash_of_uuid(&topic->uuid), topic);
    account_topic(state, topic, -1);
    topic_drop(&state->cow, topic);

    if (state->events.topic_deleted != NULL) {
        state->events.topic_deleted(state->events_ctx);
    }
    if (state->observer.topic_deleted != NULL) {
        state->observer.topic_deleted(state->observer.ctx);
    }
}

/* All changes of one proposal get the same version: see state_totals.topics_version. */
static uint64_t next_topics_version(struct state *state)
{
    uint64_t lowest = state->topics_version_before + 1;
    state->totals.topics_version = max(state->totals.index, lowest);
    return state->totals.topics_version;
}

void state_touch_topics(struct state *state)
{
    state->touched_all = next_topics_version(state);
}

void state_touch_names(struct state *state, uint64_t topic)
{
    state->touched[topic % STATE_FILTER_BITS] = next_topics_version(state);
}

void state_raise_shards_version(struct state *state, struct topic *topic)
{
    uint64_t hash_before = topic_head_hash(topic);
    topic->shards_version = next_topics_version(state);
    state_rehash_topic(state, topic, topic_head_hash(topic) - hash_before);
}

bool state_topics_changed_since(const struct state *state, uint64_t topics_version, uint64_t filter)
{
    /* Each round takes the lowest bit that is set. */
    for (; filter != 0; filter &= filter - 1) {
        if (state->touched[__builtin_ctzll(filter)] > topics_version) {
            return true;
        }
    }
    return state->touched_all > topics_version;
}

struct topic *state_edit_topic(struct state *state, const struct topic *topic)
{
    struct topic *old = (struct topic *)(uintptr_t)topic;
    if (!cow_is_frozen(&state->cow, old->cow_epoch)) {
        return old;
    }

    /* Unlike a group, a topic has no stable slot, so every index must point to the copy. */
    struct topic *copy = topic_copy(&state->cow, old);
    sorted_array_replace(&state->topics, copy->id, copy);
    table_remove(&state->topics_by_name, key_hash(old->name), old);
    table_put(&state->topics_by_name, key_hash(copy->name), copy);
    table_remove(&state->topics_by_id, key_hash_id(old->id), old);
    table_put(&state->topics_by_id, key_hash_id(copy->id), copy);
    table_remove(&state->topics_by_uuid, hash_of_uuid(&old->uuid), old);
    table_put(&state->topics_by_uuid, hash_of_uuid(&copy->uuid), copy);
    topic_drop_version(&state->cow, old);
    return copy;
}

void state_grow_topic(struct state *state, struct topic *topic, int32_t partitions_count)
{
    uint64_t head = topic_head_hash(topic);
    int32_t old_count = topic->partitions_count;
    state_count_usage(state, topic->creator, usage_of_topic(topic), -1);
    topic_grow(&state->cow, topic, partitions_count);
    topic->version = state->totals.index;
    state_count_usage(state, topic->creator, usage_of_topic(topic), 1);
    state_rehash_topic(state, topic, topic_head_hash(topic) - head);
    if (partitions_count > old_count && state->events.topic_grown != NULL) {
        state->events.topic_grown(state->events_ctx, topic, old_count);
    }
}

void state_update_topic(struct state *state, struct topic *topic)
{
    uint64_t head = topic_head_hash(topic);
    topic->version = state->totals.index;
    state_touch_topics(state);
    state_rehash_topic(state, topic, topic_head_hash(topic) - head);
    state_raise_shards_version(state, topic);
}

void state_remove_node(struct state *state, uint64_t id)
{
    struct node *node = sorted_array_find(&state->nodes, id);
    state->rows_hash -= node->hash;
    sorted_array_remove(&state->nodes, id);
    cow_drop(&state->cow, node, node->cow_epoch);
}

void state_set_node(struct state *state, struct node *node)
{
    struct node *old = sorted_array_find(&state->nodes, node->id);
    node->cow_epoch = state->cow.current;
    state->rows_hash += node->hash;
    if (old == NULL) {
        sorted_array_put(&state->nodes, node->id, node);
        return;
    }
    state->rows_hash -= old->hash;
    sorted_array_replace(&state->nodes, node->id, node);
    cow_drop(&state->cow, old, old->cow_epoch);
}
