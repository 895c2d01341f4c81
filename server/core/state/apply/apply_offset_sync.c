/* Records that synchronize offsets between Kafka and Roster (state/group/group_cutover.h). */
#include "rpc/kafka/errors.h"
#include "server/core/containers/hash.h"
#include "server/core/state/apply/apply.h"

/* Every commit of an imported group comes here, so only the cutover's term of the hash is computed
 * again. */
static void set_cutover(struct state *state, struct group_slot *slot, struct group_cutover cutover)
{
    struct group *group = state_edit_group(state, slot);
    uint64_t change = group_cutover_hash(group->id, &cutover) -
                      group_cutover_hash(group->id, group_cutover_of(group));
    group_cutover_set(group, cutover);
    group->hash += change;
    state->rows_hash += change;
}

static void notify_changed(struct state *state, const struct group_slot *slot)
{
    if (state->events.cutover_changed != NULL) {
        state->events.cutover_changed(state->events_ctx, slot->committed);
    }
}

/* Stores [cutover] and makes a mirror write due, if the group has been imported. */
static void set_changed(struct state *state, struct group_slot *slot, struct group_cutover cutover)
{
    if (cutover.stage == CUTOVER_TAKEN) {
        cutover.changed = state->totals.index;
        set_cutover(state, slot, cutover);
        notify_changed(state, slot);
    }
}

/* A consumer group has no assignable partitions while it is leaving Roster. When that begins or
 * ends, any leader must compare its target with the topics again: R1 (state implies action). */
static void recheck_target(struct state *state, struct span name)
{
    struct group_slot *slot = state_group(state, name);
    if (slot == NULL || slot->committed->consumer == NULL) {
        return;
    }
    state_touch_topics(state);
    if (state->events.shards_changed != NULL) {
        state->events.shards_changed(state->events_ctx, slot);
    }
}

void apply_offset_sync_forgotten(struct state *state)
{
    uint64_t at = 0;
    struct group_slot *slot;
    while ((slot = state_next_group(state, &at)) != NULL) {
        if (group_cutover_of(slot->committed)->stage != CUTOVER_NONE) {
            set_cutover(state, slot, (struct group_cutover){0});
        }
    }

    at = 0;
    const struct group_route *route;
    while ((route = group_routes_next(state, &at)) != NULL) {
        if (route->kind == GROUP_ROUTE_LEAVING_ROSTER) {
            recheck_target(state, route->name);
        }
        group_routes_put(state, (struct group_route){.name = route->name});
    }
}

/* Like apply_find_group(), but the group must have been imported. */
static struct group_slot *find_taken(struct apply *apply, uint64_t group)
{
    struct group_slot *slot = apply_find_group(apply, group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot != NULL && group_cutover_of(slot->committed)->stage != CUTOVER_TAKEN) {
        apply->result.error = KAFKA_GROUP_ID_NOT_FOUND;
        return NULL;
    }
    return slot;
}

/* ---- Rows ---- */

/* One partition of a record. */
struct item {
    struct state *state;
    struct group_slot *slot;
    const void *record;
    uint64_t topic;
    const struct record_offset *from;
    const struct offset_row *row; /* NULL: the group has none */
};

/* Visits the record's partitions that exist in Kafka's topics. Stops and returns false as soon as
 * [visit] does. The caller sets the state, the slot and, if needed, the record of [item]. */
static bool each_item(struct item item,
                      const struct record_topic_offsets *topics,
                      int32_t count,
                      bool (*visit)(const struct item *item))
{
    for (int32_t i = 0; i < count; i++) {
        const struct topic *topic = state_topic_by_id(item.state, topics[i].topic);
        if (topic == NULL || !topic->is_upstream) {
            continue;
        }
        item.topic = topics[i].topic;
        for (int32_t k = 0; k < topics[i].offsets_count; k++) {
            item.from = &topics[i].offsets[k];
            if (item.from->partition >= (uint64_t)topic->partitions_count) {
                continue;
            }
            const struct group *group = state_edit_group(item.state, item.slot);
            item.row = offsets_find(&group->offsets, item.topic, (int32_t)item.from->partition);
            if (!visit(&item)) {
                return false;
            }
        }
    }
    return true;
}

/* Returns the row's value (offset -1 if there is no row) with the current time and version. */
static struct offset_value renewed(const struct item *item, enum offset_authority authority)
{
    struct offset_value value = {
        .offset = -1,
        .leader_epoch = -1,
        .metadata = SPAN_EMPTY,
        .commit_ms = item->state->totals.stamp_ms,
        .expire_ms = -1,
        .version = item->state->totals.index,
        .authority = authority,
    };
    const struct offset_row *row = item->row;
    if (row != NULL) {
        value.offset = row->offset;
        value.leader_epoch = offset_row_leader_epoch(row);
        value.series = offset_row_series(row);
        /* Storing the value frees the row's metadata first, so it cannot be borrowed. */
        value.metadata = arena_copy(&item->state->arena, offset_row_metadata(row));
    }
    return value;
}

static void take_offset(struct offset_value *value, const struct record_offset *from)
{
    value->offset = from->offset;
    value->leader_epoch = apply_leader_epoch(from);
    value->metadata = from->metadata;
}

static void put(const struct item *item, const struct offset_value *value)
{
    struct group *group = state_edit_group(item->state, item->slot);
    state_put_offset(item->state, group, item->topic, (int32_t)item->from->partition, value);
}

static void drop(const struct item *item)
{
    struct group *group = state_edit_group(item->state, item->slot);
    state_remove_offset(item->state, group, item->row);
}

/* ---- R32 (moves) ---- */

/* A route that agrees with gateway.groups is not stored. */
static enum group_route_kind stored_kind(const struct state *state,
                                         struct span name,
                                         enum group_route_kind kind)
{
    bool is_listed = group_routes_is_listed(state, name);
    enum group_route_kind implied = is_listed ? GROUP_ROUTE_ROSTER : GROUP_ROUTE_KAFKA;
    return kind == implied ? GROUP_ROUTE_NONE : kind;
}

static void release_to_kafka(struct apply *apply, const struct group *group, uint64_t index)
{
    const struct group_cutover *cutover = group_cutover_of(group);
    bool is_in_use = group->members_count > 0 || group_routes_is_native(group);
    /* The move has verified Kafka's copy up to [index]. It knows nothing of a later import. */
    if (is_in_use || cutover->since > index) {
        apply->result.error = KAFKA_NON_EMPTY_GROUP;
        return;
    }
    if (cutover->stage != CUTOVER_TAKEN) {
        return;
    }

    /* Kafka has only the offsets, so deleting the group would lose any of these. */
    bool has_settings =
        group_start_setting(group) != GROUP_START_UNSET || group_ext(group)->policy != NULL;
    bool has_grants = group_shards_of(group)->granted.count > 0;
    bool is_kept = has_settings || has_grants || group->pending_count > 0;
    struct record_group_released release = {
        .group = group->id, .index = index, .deletes = !is_kept};
    apply_group_released(apply, &release);
}

void apply_group_routed(struct apply *apply, const void *body)
{
    const struct record_group_routed *record = body;
    struct state *state = apply->state;
    const struct group_slot *slot = state_group(state, record->name);
    if (state->kafka == NULL || record->kind >= GROUP_ROUTE_KINDS) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }
    enum group_route_kind wanted = (enum group_route_kind)record->kind;
    enum group_route_kind kind = stored_kind(state, record->name, wanted);
    if (!group_routes_has_room(state, record->name, kind)) {
        apply->result.error = KAFKA_POLICY_VIOLATION;
        return;
    }

    /* The release and the route are one step, so the group never has two coordinators. */
    if (slot != NULL && group_routes_leads_to_kafka(wanted)) {
        release_to_kafka(apply, slot->committed, record->index);
        if (apply->result.error != KAFKA_NONE) {
            return;
        }
    }

    bool was_leaving_roster = group_routes_kind(state, record->name) == GROUP_ROUTE_LEAVING_ROSTER;
    bool stays_in_kafka =
        group_routes_was_leaving_kafka(state, record->name) && group_routes_leads_to_kafka(wanted);
    struct group_route route = {
        .id = state->next_id++,
        .name = record->name,
        .kind = kind,
        .was_leaving_kafka = kind == GROUP_ROUTE_LEAVING_KAFKA || stays_in_kafka,
        .starts = record->starts,
    };
    group_routes_put(state, route);
    if (was_leaving_roster || kind == GROUP_ROUTE_LEAVING_ROSTER) {
        recheck_target(state, record->name);
    }
}

/* Routes a group to Roster, whatever stage the import leaves it in. [is_final]: this record
 * completes the import, and with it any move. Returns an error code. */
static int16_t route_import(struct state *state, struct span name, bool is_final)
{
    enum group_route_kind old = group_routes_kind(state, name);
    enum group_route_kind kind = stored_kind(state, name, GROUP_ROUTE_ROSTER);
    if (group_routes_is_upstream(state, name)) {
        return KAFKA_NOT_COORDINATOR;
    }
    if (!group_routes_has_room(state, name, kind)) {
        return KAFKA_POLICY_VIOLATION;
    }

    /* The route of a move must stay until the record that completes the import. */
    bool may_replace = is_final || old == GROUP_ROUTE_NONE;
    /* A group that is Roster's has no members in Kafka to resume after a cancelled move. */
    bool is_changed = kind != old || group_routes_was_leaving_kafka(state, name);
    if (is_changed && may_replace) {
        uint64_t id = state->next_id++;
        group_routes_put(state, (struct group_route){.id = id, .name = name, .kind = kind});
    }
    return KAFKA_NONE;
}

/* ---- R28 (import) ---- */

static bool copy_item(const struct item *item)
{
    if (item->from->offset >= 0) {
        struct offset_value value = renewed(item, AUTHORITY_ROSTER);
        take_offset(&value, item->from);
        put(item, &value);
    } else if (item->row != NULL) {
        drop(item);
    }
    return true;
}

/* Checks the merge's choice again, since a commit or a deletion may have entered the log after
 * Kafka was read, and must win. A restored group accepts neither until it is merged. */
static bool merge_item(const struct item *item)
{
    const struct group *group = item->slot->committed;
    const struct state_totals *totals = &item->state->totals;
    if (item->from->offset < 0) {
        return true;
    }

    bool is_restored = group_cutover_is_restored(group_cutover_of(group), totals->index);
    if (is_restored || group_cutover_accepts(group, totals, item->row, item->from->offset)) {
        struct offset_value value = renewed(item, AUTHORITY_ROSTER);
        value.version = group_cutover_of(group)->mirrored; /* Kafka has it already */
        value.series = 0; /* or an abort would restore the offset in the ledger */
        take_offset(&value, item->from);
        put(item, &value);
    }
    return true;
}

static void merge(struct apply *apply, const struct record_offsets_copied *record)
{
    struct group_slot *slot = find_taken(apply, record->group);
    if (slot == NULL) {
        return;
    }
    struct item item = {.state = apply->state, .slot = slot};
    each_item(item, record->topics, record->topics_count, merge_item);

    /* With a new [since], the group no longer counts as restored or stale. */
    if (record->is_final) {
        struct group_cutover cutover = *group_cutover_of(slot->committed);
        cutover.since = apply->state->totals.index;
        set_cutover(apply->state, slot, cutover);
    }
}

void apply_offsets_copied(struct apply *apply, const void *body)
{
    const struct record_offsets_copied *record = body;
    if (record->merges) {
        merge(apply, record);
        return;
    }

    struct state *state = apply->state;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot == NULL) {
        return;
    }
    /* A late copy must not replace offsets that were committed after the import. */
    if (group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN || state->kafka == NULL) {
        apply->result.error = KAFKA_DUPLICATE_RESOURCE;
        return;
    }
    apply->result.error = route_import(state, slot->committed->name, record->is_final);
    if (apply->result.error != KAFKA_NONE) {
        return;
    }

    struct item item = {.state = state, .slot = slot};
    each_item(item, record->topics, record->topics_count, copy_item);

    struct group_cutover cutover = {.stage = CUTOVER_COPIED};
    if (record->is_final) {
        cutover.stage = CUTOVER_TAKEN;
        cutover.since = state->totals.index;
        cutover.mirrored = state->totals.index; /* the copied offsets need not be written back */
    }
    set_cutover(state, slot, cutover);
}

void apply_group_released(struct apply *apply, const void *body)
{
    const struct record_group_released *record = body;
    struct group_slot *slot = find_taken(apply, record->group);
    if (slot == NULL) {
        return;
    }
    const struct group *group = slot->committed;
    /* A pending member id may survive a release, because its join triggers a new import. */
    bool loses_pending_id = group->pending_count > 0 && record->deletes;
    /* A commit after [index] is missing in Kafka. */
    bool loses_commit = group_cutover_of(group)->changed > record->index;
    if (group->members_count > 0 || loses_pending_id || loses_commit) {
        apply->result.error = KAFKA_NON_EMPTY_GROUP;
    } else if (record->deletes) {
        state_remove_group(apply->state, slot);
    } else {
        set_cutover(apply->state, slot, (struct group_cutover){.stage = CUTOVER_COPIED});
    }
}

/* ---- R29 (mirror) ---- */

/* Whether the entry is a member's ordinary progress. Anything else counts as a reset. */
static bool advances_offset(const struct item *item)
{
    const struct record_offsets *record = item->record;
    const struct offset_row *row = item->row;
    if (record->member == 0) {
        return false;
    }
    if (row == NULL) {
        return true;
    }
    /* A row with a pending transaction may be behind the real offset, so it cannot be compared. */
    return item->from->offset >= row->offset && offset_row_authority(row) != AUTHORITY_PENDING;
}

void apply_offset_sync_committed(struct state *state,
                                 struct group_slot *slot,
                                 const struct record_offsets *record)
{
    struct group_cutover cutover = *group_cutover_of(slot->committed);
    /* The mirror normally preserves a higher offset in Kafka. After a deliberate rewind it must
     * not, or the rewind would be undone when the group is released. */
    struct item item = {.state = state, .slot = slot, .record = record};
    if (!each_item(item, record->topics, record->topics_count, advances_offset)) {
        cutover.reset = state->totals.index;
    }
    set_changed(state, slot, cutover);
}

void apply_offset_sync_deleted(struct state *state, struct group_slot *slot)
{
    struct group_cutover cutover = *group_cutover_of(slot->committed);
    cutover.erased = state->totals.index;
    set_changed(state, slot, cutover);
}

void apply_offset_sync_changed(struct state *state, struct group_slot *slot)
{
    set_changed(state, slot, *group_cutover_of(slot->committed));
}

void apply_outage_ended(struct apply *apply, const void *body)
{
    (void)body;
    apply->state->totals.outage = apply->state->totals.index;
}

void apply_group_mirrored(struct apply *apply, const void *body)
{
    const struct record_group_mirrored *record = body;
    struct group_slot *slot = find_taken(apply, record->group);
    if (slot != NULL && record->index > group_cutover_of(slot->committed)->mirrored) {
        struct group_cutover cutover = *group_cutover_of(slot->committed);
        cutover.mirrored = record->index;
        cutover.mirrored_ms = apply->state->totals.stamp_ms;
        set_cutover(apply->state, slot, cutover);
    }
}

/* ---- R30 (transactions) ---- */

static bool is_mirrored(const struct item *item)
{
    return !group_cutover_needs_mirror(item->slot->committed, item->row);
}

/* Whether each row has the series with which the commit was written to Kafka, if it was. */
static bool has_same_series(const struct group *group, const struct record_pending_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct record_pending_partition *pending = &topic->partitions[i];
        if (pending->series == 0) {
            continue;
        }
        const struct offset_row *row =
            offsets_find(&group->offsets, topic->topic, ranges_bounded(pending->partition));
        if (row == NULL || offset_row_series(row) != pending->series) {
            return false;
        }
    }
    return true;
}

/* False if a plain commit or a deletion has intervened since the gateway's check. */
static bool can_mark(struct item item,
                     const struct record_offsets_pending *record,
                     const struct record_offsets *commit)
{
    /* Marking an unmirrored row would keep it from Kafka, where an abort falls back to it. */
    if (!each_item(item, commit->topics, commit->topics_count, is_mirrored)) {
        return false;
    }
    /* With another series, the outcome in the ledger would be ignored. */
    for (int32_t i = 0; i < record->topics_count; i++) {
        if (!has_same_series(item.slot->committed, &record->topics[i])) {
            return false;
        }
    }
    return true;
}

/* The transaction is validated like a commit to the same partitions. Only Kafka has its offsets. */
static struct record_offsets as_commit(struct arena *arena,
                                       const struct record_offsets_pending *record)
{
    struct record_offsets commit = {
        .member = record->member,
        .generation = record->generation,
        .topics = arena_alloc(arena, (size_t)record->topics_count * sizeof *commit.topics),
        .topics_count = record->topics_count,
    };
    for (int32_t i = 0; i < record->topics_count; i++) {
        const struct record_pending_topic *topic = &record->topics[i];
        struct record_offset *offsets =
            arena_alloc(arena, (size_t)topic->partitions_count * sizeof *offsets);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            offsets[k].partition = topic->partitions[k].partition;
        }
        commit.topics[i] = (struct record_topic_offsets){
            .topic = topic->topic, .offsets = offsets, .offsets_count = topic->partitions_count};
    }
    return commit;
}

static bool mark_item(const struct item *item)
{
    const struct state_totals *totals = &item->state->totals;
    struct offset_value value = renewed(item, AUTHORITY_PENDING);
    /* The ledger outlives a deleted group and even this cluster, so the log index alone could
     * repeat an old series. The low bit keeps it from being 0, which means none. */
    if (value.series == 0) {
        uint64_t hash = hash_begin(totals->index);
        hash = hash_word(hash, (uint64_t)totals->stamp_ms);
        value.series = hash_end(hash) >> (64 - OFFSET_SERIES_BITS) | 1;
    }
    put(item, &value);
    return true;
}

void apply_offsets_pending(struct apply *apply, const void *body)
{
    const struct record_offsets_pending *record = body;
    struct state *state = apply->state;
    struct group_slot *slot = find_taken(apply, record->group);
    if (slot == NULL) {
        return;
    }

    struct record_offsets commit = as_commit(&state->arena, record);
    struct item item = {.state = state, .slot = slot};
    apply->result.error = apply_validate_transaction(state, slot->committed, &commit);
    if (apply->result.error != KAFKA_NONE) {
        return;
    }
    if (!can_mark(item, record, &commit)) {
        apply->result.error = KAFKA_UNSTABLE_OFFSET_COMMIT; /* the gateway starts over */
        return;
    }

    each_item(item, commit.topics, commit.topics_count, mark_item);
    if (slot->committed->members_count == 0) {
        standalone_commits_add(&slot->standalone, state->totals.stamp_ms);
    }

    /* The leader must now fetch the transaction's outcome from Kafka. */
    struct group_cutover cutover = *group_cutover_of(slot->committed);
    cutover.transacts = true;
    set_cutover(state, slot, cutover);
    notify_changed(state, slot);
}

/* Keeps the row even without an offset: a forwarded commit in flight may need its series. */
static bool resolve_item(const struct item *item)
{
    const struct record_offsets_resolved *record = item->record;
    const struct offset_row *row = item->row;
    /* A plain commit or a deletion after the mark wins over the transaction. */
    if (row == NULL || offset_row_authority(row) == AUTHORITY_ROSTER) {
        return true;
    }

    enum offset_authority authority = offset_row_authority(row);
    /* A row that was marked again after [index] may have a transaction that Kafka's response did
     * not cover, so it stays pending. */
    bool is_settled = record->is_stable && offset_row_version(row) <= record->index;
    struct offset_value value = renewed(item, is_settled ? AUTHORITY_KAFKA : authority);
    value.commit_ms = offset_row_commit_ms(row);
    if (!is_settled) {
        value.version = offset_row_version(row); /* a later response is compared with the mark */
    }
    if (item->from->offset >= 0) {
        take_offset(&value, item->from);
    }
    put(item, &value);
    return true;
}

void apply_offsets_resolved(struct apply *apply, const void *body)
{
    const struct record_offsets_resolved *record = body;
    struct group_slot *slot = find_taken(apply, record->group);
    if (slot != NULL) {
        struct item item = {.state = apply->state, .slot = slot, .record = record};
        each_item(item, record->topics, record->topics_count, resolve_item);
    }
}
