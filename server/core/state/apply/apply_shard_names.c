/* Records about named shards (state/topic/shard_names.h). */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_labels.h"

/* The time of the batch, clamped so that adding LIMIT_SHARD_REST_MS cannot overflow. */
static int64_t now_of(const struct state *state)
{
    int64_t stamp_ms = max(state->totals.stamp_ms, 0);
    return min(stamp_ms, INT64_MAX / 2);
}

static void set_label(struct state *state,
                      struct topic *topic,
                      int32_t partition,
                      struct shard_label label)
{
    struct shard_counts before = shard_names_counts(topic);
    uint64_t hash_change = shard_labels_set(&state->cow, topic, partition, &label);
    state_rehash_topic(state, topic, hash_change);

    struct shard_counts after = shard_names_counts(topic);
    struct usage more = {.stored_size = after.name_bytes - before.name_bytes};
    state_count_usage(state, topic->creator, more, 1);
    state->totals.ending += after.ending - before.ending;
}

static void give_name(struct state *state, struct topic *topic, int32_t partition, struct span name)
{
    /* Names and former names share one index, so a deleted parent must give this one up first. */
    int32_t former = shard_names_find_former(topic, name);
    if (former >= 0) {
        struct shard_label vacant = shard_names_label(topic, former);
        vacant.former_name = SPAN_EMPTY;
        set_label(state, topic, former, vacant);
    }

    struct shard_label label = {.phase = SHARD_LIVE, .name = name, .from_ms = now_of(state)};
    set_label(state, topic, partition, label);
}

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

static int32_t count_unknown_names(const struct topic *topic,
                                   const struct record_shards_named *record)
{
    int32_t count = 0;
    for (int32_t i = 0; i < record->names_count; i++) {
        if (shard_names_find(topic, record->names[i]) < 0) {
            count++;
        }
    }
    return count;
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

    int32_t count = count_unknown_names(topic, record);
    int32_t missing = shard_names_partitions_needed(topic, count, now_of(apply->state));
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
        set_label(state, topic, partition, label);
    }
}

void apply_shards_named(struct apply *apply, const void *body)
{
    const struct record_shards_named *record = body;
    struct state *state = apply->state;
    if (record->weight > LIMIT_SHARD_WEIGHT) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }
    uint64_t version = topic_shards_version(state_topic(state, record->topic));
    if (record->is_conditional && record->if_version != version) {
        apply->result.error = KAFKA_INVALID_UPDATE_VERSION;
        return;
    }
    struct topic *topic = prepare(apply, record);
    apply->result.id = 0; /* counts the new shards, even if the topic was created too */
    if (topic == NULL) {
        return;
    }

    int32_t reusable = 0;
    for (int32_t i = 0; i < record->names_count; i++) {
        if (is_new(topic, record->names[i])) {
            reusable = shard_names_next_reusable(topic, reusable, now_of(state));
            give_name(state, topic, reusable, record->names[i]);
            apply->result.id++;
        }
        if (record->weight >= 0) {
            set_weight(state, topic, record->names[i], record->weight);
        }
    }
    state_touch_names(state, topic->id);
    if (apply->result.id > 0) {
        state_raise_shards_version(state, topic);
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

    struct record_shards_sealed sealed = {
        .topic = record->topic,
        .shards = record->shards,
        .shards_count = record->shards_count,
        .children = record->children_count,
    };
    topic = apply_seal(apply, topic, &sealed);
    if (topic == NULL) {
        return;
    }

    int32_t first_child = (int32_t)apply->result.id;
    for (int32_t i = 0; i < record->children_count; i++) {
        give_name(apply->state, topic, first_child + i, record->children[i]);
    }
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

    /* Members may still hold these shards. Records shards_cleared and shards_freed do the rest. */
    for (int32_t i = 0; i < record->names_count; i++) {
        int32_t partition = shard_names_find(topic, record->names[i]);
        if (partition >= 0 && shard_names_phase(topic, partition) == SHARD_LIVE) {
            struct shard_label label = shard_names_label(topic, partition);
            label.phase = SHARD_ENDING;
            set_label(apply->state, topic, partition, label);
            apply->result.id++;
        }
    }
    if (apply->result.id > 0) {
        state_touch_names(apply->state, topic->id);
        state_raise_shards_version(apply->state, topic);
    }
}

static bool is_ending(const struct topic *topic, uint64_t partition)
{
    return partition < (uint64_t)topic->partitions_count &&
           shard_names_phase(topic, (int32_t)partition) == SHARD_ENDING;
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
        if (!is_ending(topic, record->partitions[i])) {
            continue;
        }
        int32_t partition = (int32_t)record->partitions[i];
        const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
        if (row != NULL) {
            state_remove_offset(apply->state, group, row);
        }
    }

    /* The next shard with this partition number must not inherit a pause, a pin or a seek
     * either. */
    if (group_policy_prune(apply->state, group)) {
        state_account_group(apply->state, group, group->members_count);
    }
    if (group_seek_names_deleted(group, topic)) {
        apply_store_seek(apply->state, slot, group_seek_of(group));
    }
}

static void free_shard(struct state *state, struct topic *topic, int32_t partition)
{
    /* Kafka clients commit by partition number. If it were reused at once, a late commit for the
     * deleted shard would become the new shard's offset: R26 (names). */
    struct shard_label label = {
        .phase = SHARD_VACANT,
        .name = SPAN_EMPTY,
        .from_ms = now_of(state) + LIMIT_SHARD_REST_MS,
        .former_name = SPAN_EMPTY,
    };
    /* A parent's name is remembered, so that `rosterctl apply` does not create it again. */
    if (lineage_shard(topic, partition)->children_count > 0) {
        label.former_name = shard_names_label(topic, partition).name;
    }
    bool is_reusable = apply_shard_forgotten(state, topic, partition);
    if (!is_reusable) {
        label.from_ms = INT64_MAX;
        state_touch_topics(state); /* its children are no longer blocked */
    }
    set_label(state, topic, partition, label);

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
    for (int32_t i = 0; i < record->partitions_count; i++) {
        if (is_ending(topic, record->partitions[i])) {
            free_shard(state, topic, (int32_t)record->partitions[i]);
            apply->result.id++;
        }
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
    int64_t reusable_ms = now_of(state) + LIMIT_SHARD_REST_MS;
    bool is_late_commit = label.phase == SHARD_VACANT && offset->offset > 0;
    if (is_late_commit && label.from_ms < reusable_ms) {
        struct topic *edited = state_edit_topic(state, *topic);
        label.from_ms = reusable_ms;
        set_label(state, edited, partition, label);
        *topic = edited;
    }
    return label.phase == SHARD_LIVE;
}
