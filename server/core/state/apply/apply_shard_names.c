/* Records about named shards (state/topic/shard_names.h). */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/apply/shard_edit.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/topic/declaration.h"
#include "server/core/state/topic/lineage.h"

/* Returns the writable topic. If it is gone or numbered, sets the error and returns NULL. */
static struct topic *edit_named(struct apply *apply, uint64_t id)
{
    const struct topic *topic = state_topic_by_id(apply->state, id);
    if (topic == NULL || topic->labels == NULL) {
        apply->result.error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        return NULL;
    }
    return state_edit_topic(apply->state, topic);
}

static bool has_phase(const struct topic *topic, uint64_t partition, enum shard_phase phase)
{
    return partition < (uint64_t)topic->partitions_count &&
           shard_names_phase(topic, (int32_t)partition) == phase;
}

/* ---- Creation ---- */

static bool is_new(const struct topic *topic, struct span name)
{
    return shard_names_find(topic, name) < 0 && shard_names_is_legal(name);
}

static struct topic *create_topic(struct apply *apply, const struct record_shards_named *record)
{
    /* A record without a uuid is meant for an existing topic, which has been deleted since. */
    if (uuid_is_zero(record->uuid)) {
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
        return NULL;
    }
    struct record_topic_created created = {
        .name = record->topic,
        .uuid = record->uuid,
        .partitions = max(record->names_count, 1),
        .creator = record->creator,
    };
    return apply_new_topic(apply, &created, NEW_TOPIC_NAMED);
}

/* Finds or creates the record's topic, and adds partitions if too few are reusable. Returns the
 * writable topic, or sets the error and returns NULL. */
static struct topic *prepare(struct apply *apply, const struct record_shards_named *record)
{
    const struct topic *topic = state_topic(apply->state, record->topic);
    if (topic == NULL) {
        return create_topic(apply, record);
    }
    if (topic->labels == NULL) {
        apply->result.error = KAFKA_TOPIC_ALREADY_EXISTS;
        return NULL;
    }

    int32_t missing = declaration_partitions_needed(topic, record, shard_edit_now_ms(apply->state));
    /* The leader has checked its limits only for [growth] new partitions, and another record may
     * since have taken the reusable ones that it counted on. */
    if (missing > record->growth || missing > LIMIT_PARTITIONS - topic->partitions_count) {
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
        return NULL;
    }

    struct topic *edited = state_edit_topic(apply->state, topic);
    if (missing > 0) {
        state_grow_topic(apply->state, edited, edited->partitions_count + missing);
    }
    return edited;
}

static void set_weight(struct state *state, struct topic *topic, struct span name, int32_t weight)
{
    int32_t partition = shard_names_find(topic, name);
    if (partition >= 0 && shard_names_phase(topic, partition) == SHARD_LIVE) {
        struct shard_label label = shard_names_label(topic, partition);
        label.weight = weight;
        shard_edit_label(state, topic, partition, label);
    }
}

/* [topic] may be NULL. */
static bool are_declarations_valid(const struct topic *topic,
                                   const struct record_shards_named *record)
{
    if (record->declarations_count != 0 && record->declarations_count != record->names_count) {
        return false;
    }
    for (int32_t i = 0; i < record->declarations_count; i++) {
        const struct shard_declaration *declaration = &record->declarations[i];
        if (declaration->parents_count > SHARD_PARENTS) {
            return false;
        }
        int32_t partition = declaration_find(topic, record->names[i], declaration->is_stream);
        if (partition < 0) {
            continue;
        }
        if (declaration_compare(topic, partition, declaration) == DECLARATION_CONFLICTS) {
            return false;
        }
        /* The leader has checked the omissions of a conditional record, at this very version. */
        if (!record->is_conditional &&
            declaration_omits_parent(topic, partition, declaration, NULL)) {
            return false;
        }
    }
    return true;
}

/* Relists the shards that exist, and applies their declarations. Returns whether any has changed.
 */
static bool update_shards(struct apply *apply,
                          struct topic *topic,
                          const struct record_shards_named *record)
{
    bool has_changed = false;
    for (int32_t i = 0; i < record->names_count; i++) {
        const struct shard_declaration *declaration =
            declaration_at(record->declarations, record->declarations_count, i);
        int32_t partition = declaration_find(topic, record->names[i], declaration->is_stream);
        if (partition < 0) {
            continue;
        }
        enum declaration_effect effect = declaration_compare(topic, partition, declaration);
        if (effect != DECLARATION_RELISTS && effect != DECLARATION_EXTENDS) {
            continue;
        }
        has_changed = true;
        if (shard_edit_relist(apply->state, topic, partition)) {
            apply->result.relisted++;
        }
        if (effect == DECLARATION_EXTENDS) {
            shard_link_declare(apply->state, topic, partition, declaration);
        }
    }
    return has_changed;
}

static struct span requirement_at(const struct record_shards_named *record, int32_t i)
{
    return record->requirements_count == 0 ? SPAN_NULL : record->requirements[i].labels;
}

/* Returns how many of the shards that exist have changed. */
static int32_t update_requirements(struct state *state,
                                   struct topic *topic,
                                   const struct record_shards_named *record)
{
    int32_t count = 0;
    for (int32_t i = 0; i < record->requirements_count; i++) {
        int32_t partition = shard_names_find(topic, record->names[i]);
        if (partition < 0 || !shard_names_exists(topic, partition)) {
            continue;
        }
        if (shard_require_set(state, topic, partition, requirement_at(record, i))) {
            count++;
        }
    }
    return count;
}

/* Returns how many shards were new. */
static int32_t create_shards(struct state *state,
                             struct topic *topic,
                             const struct record_shards_named *record)
{
    int32_t count = 0;
    int32_t partition = 0;
    struct lineage_index children = {0};
    for (int32_t i = 0; i < record->names_count; i++) {
        struct span name = record->names[i];
        const struct shard_declaration *declaration =
            declaration_at(record->declarations, record->declarations_count, i);
        if (declaration_find(topic, name, declaration->is_stream) >= 0 ||
            !shard_names_is_legal(name)) {
            continue;
        }
        int32_t deleted = declaration_find(topic, name, /*is_stream=*/true);
        partition = shard_edit_create(state, topic, partition, name);
        count++;
        if (declaration->is_stream || declaration->parents_count > 0) {
            shard_link_declare(state, topic, partition, declaration);
            shard_link_parents(state, topic, partition, declaration);
        } else if (deleted >= 0) {
            shard_link_replace(state, topic, &children, deleted, partition);
        }
        shard_require_set(state, topic, partition, requirement_at(record, i));
    }
    return count;
}

/* Spares the topics without declarations a search of all their shards. */
static bool may_have_late_parents(const struct topic *topic,
                                  const struct record_shards_named *record)
{
    if (topic->lineage == NULL) {
        return false;
    }
    return record->declarations_count > 0 || topic->lineage->stream_count > 0;
}

struct parent_candidates {
    struct span *names; /* in the state's arena */
    int32_t count;
    bool has_adopted_child;
};

/* Lists the shards that the record may make parents of existing ones: its own, and the parents of
 * those that it adopts. Must be called before the declarations are applied. */
static struct parent_candidates list_parent_candidates(struct state *state,
                                                       const struct topic *topic,
                                                       const struct record_shards_named *record)
{
    size_t capacity =
        (size_t)record->names_count + SHARD_PARENTS * (size_t)record->declarations_count;
    struct parent_candidates candidates = {
        .names = arena_alloc_raw(&state->arena, capacity * sizeof *candidates.names),
    };
    for (int32_t i = 0; i < record->names_count; i++) {
        candidates.names[candidates.count++] = record->names[i];
    }
    for (int32_t i = 0; i < record->declarations_count; i++) {
        const struct shard_declaration *declaration = &record->declarations[i];
        int32_t partition = shard_names_find(topic, record->names[i]);
        if (partition < 0 || !declaration_adopts(topic, partition, declaration)) {
            continue;
        }
        for (int32_t k = 0; k < declaration->parents_count; k++) {
            candidates.names[candidates.count++] = declaration->parents[k];
            candidates.has_adopted_child = true;
        }
    }
    return candidates;
}

/* A deleted parent whose name a new shard has taken no longer needs its links: R26 (names).
 * [before] are the counts from before the creation. */
static void unlink_if_names_were_taken(struct state *state,
                                       struct topic *topic,
                                       struct shard_counts before)
{
    if (shard_names_counts(topic).former_names < before.former_names) {
        shard_unlink_vacant(state, topic);
    }
}

/* [topic] may be NULL. */
static int16_t check_named(const struct topic *topic, const struct record_shards_named *record)
{
    if (record->weight > LIMIT_SHARD_WEIGHT) {
        return KAFKA_INVALID_REQUEST;
    }
    if (record->is_conditional && record->if_version != topic_shards_version(topic)) {
        return KAFKA_INVALID_UPDATE_VERSION;
    }
    if (!are_declarations_valid(topic, record)) {
        return KAFKA_INVALID_REQUEST;
    }
    return shard_require_check(topic, record);
}

void apply_shards_named(struct apply *apply, const void *body)
{
    const struct record_shards_named *record = body;
    struct state *state = apply->state;
    apply->result.error = check_named(state_topic(state, record->topic), record);
    if (apply->result.error != KAFKA_NONE) {
        return;
    }
    struct topic *topic = prepare(apply, record);
    apply->result.id = 0; /* counts the new shards, even if the topic was created too */
    if (topic == NULL) {
        return;
    }

    struct parent_candidates parents = list_parent_candidates(state, topic, record);
    struct shard_counts before = shard_names_counts(topic);

    /* Updates come first, or a new shard could take the number of a deleted one that is listed
     * again. */
    bool has_updated = update_shards(apply, topic, record);
    apply->result.requirements_changed = update_requirements(state, topic, record);
    apply->result.id = (uint64_t)create_shards(state, topic, record);
    bool has_new_relatives = apply->result.id > 0 || parents.has_adopted_child;
    if (has_new_relatives && may_have_late_parents(topic, record)) {
        apply->result.late_links =
            shard_link_late_parents(state, topic, parents.names, parents.count);
    }
    unlink_if_names_were_taken(state, topic, before);
    if (record->weight >= 0) {
        for (int32_t i = 0; i < record->names_count; i++) {
            set_weight(state, topic, record->names[i], record->weight);
        }
    }

    state_touch_names(state, topic->id);
    bool may_have_inherited = apply->result.late_links > 0 && topic->requirements != NULL;
    bool has_new_requirements = apply->result.requirements_changed > 0 || may_have_inherited;
    if (apply->result.id > 0 || has_updated || has_new_requirements) {
        state_raise_shards_version(state, topic);
    }
    if (has_new_requirements) {
        shard_require_publish(state, topic);
    }
}

void apply_shards_resharded(struct apply *apply, const void *body)
{
    const struct record_shards_resharded *record = body;
    struct topic *topic = edit_named(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    for (int32_t i = 0; i < record->children_count; i++) {
        /* Comparing with the first is enough, since apply_seal() allows at most two children. */
        bool is_repeated = i > 0 && span_equal(record->children[0], record->children[i]);
        if (!is_new(topic, record->children[i]) || is_repeated) {
            apply->result.error = KAFKA_TOPIC_ALREADY_EXISTS;
            return;
        }
    }

    /* The leader has not checked its limits for the partitions that it expected to reuse. */
    if (shard_names_partitions_needed(topic, record->reused, shard_edit_now_ms(apply->state)) > 0) {
        apply->result.error = KAFKA_REBALANCE_IN_PROGRESS;
        return;
    }

    struct record_shards_sealed sealed = {
        .topic = record->topic,
        .shards = record->shards,
        .shards_count = record->shards_count,
        .children = record->children_count,
    };
    struct shard_counts before = shard_names_counts(topic);
    apply_seal(apply, topic, &sealed, record->children);
    unlink_if_names_were_taken(apply->state, topic, before);
}

/* ---- Unlisting ---- */

static void advance_leader_time(struct state *state, int64_t leader_time_ms)
{
    /* The clamp leaves room for the next leader to count on from here. */
    int64_t clamped_ms = min(leader_time_ms, INT64_MAX / 2);
    state->totals.leader_time_ms = max(state->totals.leader_time_ms, clamped_ms);
}

/* Call after a record that counts the shards it has changed in its result's id. */
static void publish_changes(struct apply *apply, struct topic *topic)
{
    if (apply->result.id > 0) {
        state_touch_names(apply->state, topic->id);
        state_raise_shards_version(apply->state, topic);
    }
}

void apply_shards_unlisted(struct apply *apply, const void *body)
{
    const struct record_shards_unlisted *record = body;
    struct topic *topic = edit_named(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    if (record->is_conditional && record->if_version != topic->shards_version) {
        apply->result.error = KAFKA_INVALID_UPDATE_VERSION;
        return;
    }
    advance_leader_time(apply->state, record->leader_time_ms);

    bool has_dropped_names = false;
    for (int32_t i = 0; i < record->names_count; i++) {
        int32_t partition = declaration_find_listed(topic, record->names[i]);
        if (partition < 0) {
            continue;
        }
        bool is_vacant = shard_names_phase(topic, partition) == SHARD_VACANT;
        if (is_vacant && !lineage_shard(topic, partition)->is_stream) {
            shard_edit_drop_former_name(apply->state, topic, partition);
            has_dropped_names = true;
        } else {
            shard_edit_unlist(apply->state, topic, partition);
        }
        apply->result.id++;
    }
    if (has_dropped_names) {
        shard_unlink_vacant(apply->state, topic);
    }
    publish_changes(apply, topic);
}

void apply_unlisted_expired(struct apply *apply, const void *body)
{
    const struct record_unlisted_expired *record = body;
    struct state *state = apply->state;
    struct topic *topic = edit_named(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    advance_leader_time(state, record->leader_time_ms);

    /* One of the shards, or a descendant that waits for it, may have been listed again since the
     * leader's check: R5 (conditional decisions). */
    if (record->if_version != topic->shards_version) {
        return;
    }
    for (int32_t i = 0; i < record->partitions_count; i++) {
        if (has_phase(topic, record->partitions[i], SHARD_UNLISTED)) {
            shard_edit_delete(state, topic, (int32_t)record->partitions[i]);
            apply->result.id++;
        }
    }
    publish_changes(apply, topic);
}

/* ---- Deletion ---- */

void apply_shards_deleted(struct apply *apply, const void *body)
{
    const struct record_shards_deleted *record = body;
    struct topic *topic = edit_named(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    if (record->is_conditional && record->if_version != topic->shards_version) {
        apply->result.error = KAFKA_INVALID_UPDATE_VERSION;
        return;
    }
    if (!record->is_forced &&
        declaration_find_listed_stream(topic, record->names, record->names_count) >= 0) {
        apply->result.error = KAFKA_OPERATION_NOT_ATTEMPTED;
        return;
    }

    for (int32_t i = 0; i < record->names_count; i++) {
        int32_t partition = declaration_find_deletable(topic, record->names[i]);
        if (partition >= 0) {
            shard_edit_delete(apply->state, topic, partition);
            apply->result.id++;
        }
    }
    publish_changes(apply, topic);
}

void apply_shards_cleared(struct apply *apply, const void *body)
{
    const struct record_shards_cleared *record = body;
    struct group_slot *slot = apply_find_group(apply, record->group, KAFKA_GROUP_ID_NOT_FOUND);
    if (slot == NULL) {
        return;
    }
    const struct topic *topic = edit_named(apply, record->topic);
    if (topic == NULL) {
        return;
    }

    struct group *group = state_edit_group(apply->state, slot);
    for (int32_t i = 0; i < record->partitions_count; i++) {
        if (!has_phase(topic, record->partitions[i], SHARD_ENDING)) {
            continue;
        }
        int32_t partition = (int32_t)record->partitions[i];
        const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
        if (row != NULL) {
            state_remove_offset(apply->state, group, row);
        }
    }

    /* The next shard with this partition number must not inherit a pause, a pin, a seek or a grant
     * either. */
    if (group_policy_prune(apply->state, group)) {
        state_account_group(apply->state, group, group->members_count);
    }
    if (group_seek_names_deleted(group, topic)) {
        apply_store_seek(apply->state, slot, group_seek_of(group));
    }
    if (group_shards_has_grants(group, topic->id)) {
        struct range whole = {topic->id, 0, LIMIT_PARTITIONS};
        struct group_shards shards = *group_shards_of(group);
        shards.granted = apply_prune_grants(apply->state, &shards.granted,
                                            (struct range_set){.ranges = &whole, .count = 1});
        apply_store_shards(apply->state, slot, shards);
    }
}

static void free_shard(struct state *state, struct topic *topic, int32_t partition)
{
    /* Kafka clients commit by partition number. If it were reused at once, a late commit for the
     * deleted shard would become the new shard's offset: R26 (names). */
    struct shard_label label = {
        .phase = SHARD_VACANT,
        .name = SPAN_EMPTY,
        .from_ms = shard_edit_now_ms(state) + LIMIT_SHARD_REST_MS,
        .former_name = SPAN_EMPTY,
    };
    /* The name is remembered, so that neither `rosterctl apply` nor a listing creates it again. */
    struct shard shard = *lineage_shard(topic, partition);
    if (shard.children_count > 0 || shard.is_stream) {
        label.former_name = shard_names_label(topic, partition).name;
    }
    shard_edit_label(state, topic, partition, label);
    shard_require_set(state, topic, partition, SPAN_EMPTY);

    if (topic->lineage != NULL) {
        /* While it stays linked it is empty, and so counts as consumed although its offsets are
         * gone. */
        shard.state = shard.state == SHARD_RETIRED ? SHARD_RETIRED : SHARD_SEALED;
        shard.end = 0;
        shard.version = 0;
        memset(shard.parent_keys, 0, sizeof shard.parent_keys);
        shard_edit_set(state, topic, partition, shard);
        shard_edit_update_reuse(state, topic, partition);
    }

    int64_t *high = topic_edit_high(&state->cow, topic, partition);
    state_rehash_topic(state, topic, -topic_high_hash(topic->id, partition, *high));
    *high = 0;
}

void apply_shards_freed(struct apply *apply, const void *body)
{
    const struct record_shards_freed *record = body;
    struct state *state = apply->state;
    struct topic *topic = edit_named(apply, record->topic);
    if (topic == NULL) {
        return;
    }
    bool has_links = false;
    for (int32_t i = 0; i < record->partitions_count; i++) {
        if (has_phase(topic, record->partitions[i], SHARD_ENDING)) {
            int32_t partition = (int32_t)record->partitions[i];
            free_shard(state, topic, partition);
            has_links = has_links || lineage_is_linked(lineage_shard(topic, partition));
            apply->result.id++;
        }
    }
    if (has_links) {
        shard_unlink_vacant(state, topic);
    }
}

/* ---- Commits ---- */

bool apply_named_commit(struct state *state,
                        const struct topic **topic,
                        const struct group *group,
                        uint64_t member,
                        const struct record_offset *offset)
{
    int32_t partition = (int32_t)offset->partition;
    struct shard_label label = shard_names_label(*topic, partition);

    /* The owner may checkpoint until it has released the shard. Any other commit could add an
     * offset after the group's have been cleared, which the next shard would inherit. */
    if (label.phase == SHARD_ENDING && group->consumer != NULL) {
        const struct member *holder = consumer_owner(group, (*topic)->id, partition);
        return holder != NULL && holder->id == member;
    }

    /* A classic consumer keeps a deleted shard and goes on committing its offset, so each commit
     * restarts the reuse delay. Offset 0 is exempt: the consumer never worked on that partition. */
    int64_t reusable_ms = shard_edit_now_ms(state) + LIMIT_SHARD_REST_MS;
    bool is_late_commit = label.phase == SHARD_VACANT && offset->offset > 0;
    if (is_late_commit && label.from_ms < reusable_ms) {
        struct topic *edited = state_edit_topic(state, *topic);
        label.from_ms = reusable_ms;
        shard_edit_label(state, edited, partition, label);
        *topic = edited;
    }
    return shard_names_exists(*topic, partition);
}
