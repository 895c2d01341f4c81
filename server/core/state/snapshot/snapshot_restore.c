/* Decodes a snapshot as untrusted input: validates every row, the state hash and the checksum. */
#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/limits.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/security/user_edit.h"
#include "server/core/state/snapshot/requirement_rows.h"
#include "server/core/state/snapshot/restore.h"
#include "server/core/state/snapshot/snapshot.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_labels.h"

enum { ARENA_RETAINED_BYTES = 256 << 10 };

static bool restore_header(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_header *row = body;
    struct state *state = restore->state;
    state->totals.index = row->index;
    state->totals.epoch_base = row->epoch_base;
    state->totals.outage = row->outage_index;
    state->totals.leader_time_ms = min(max(row->leader_time_ms, 0), INT64_MAX / 2);
    state->totals.owner_epoch = row->owner_epoch;
    state->totals.term = row->term;
    state->totals.stamp_ms = row->stamp_ms;
    state->totals.feature_level = row->feature_level;
    state->totals.topics_version = row->topics_version;
    state->next_id = row->next_id;

    /* A snapshot does not say what has changed, so assume that any topic or user has. */
    state->touched_all = row->topics_version;
    state->user_revoked_at = row->index;
    return row->next_id >= 1 && row->feature_level >= FEATURE_LEVEL_FIRST;
}

static bool restore_node(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_node *row = body;
    /* Node ids do not come from the replicated counter, so they only have to ascend. */
    if (row->id <= restore->last_id) {
        return false;
    }
    restore->last_id = row->id;

    struct node *node = node_new(row->id, row->registration);
    if (node == NULL) {
        return false;
    }
    state_set_node(restore->state, node);
    return true;
}

static bool restore_user(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_user *row = body;
    struct user fields = {.id = row->id, .name = row->name};
    if (!restore_accept_id(restore, row->id)) {
        return false;
    }
    bool has_new_name =
        user_name_is_legal(row->name) && user_find(restore->state, row->name) == NULL;
    if (!has_new_name || row->credentials_count == 0) {
        return false;
    }

    /* The mechanisms must be known and ascend, so the credentials cannot overflow the array. */
    for (int32_t i = 0; i < row->credentials_count; i++) {
        const struct record_credential *credential = &row->credentials[i];
        bool ascends = i == 0 || credential->mechanism > row->credentials[i - 1].mechanism;
        if (!user_credential_is_valid(credential) || !ascends) {
            return false;
        }
        fields.credentials[fields.credentials_count++] = *credential;
    }
    user_put(restore->state, &fields);
    return true;
}

static bool restore_kafka_cluster(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_kafka_cluster *row = body;
    const struct record_kafka_cluster *fields =
        record_decode(RECORD_KAFKA_CLUSTER, 0, row->body, &restore->state->arena);
    bool is_valid = fields != NULL && kafka_cluster_is_valid(fields);
    if (!is_valid || restore->state->kafka != NULL) {
        return false;
    }
    kafka_cluster_set(restore->state, fields);
    return true;
}

static bool is_partition_or_none(int64_t partition, int32_t count)
{
    return partition >= -1 && partition < count;
}

static void restore_highs(struct cow *cow, const struct snapshot_topic *row, struct topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (row->high_offsets[i] != 0) {
            *topic_edit_high(cow, topic, i) = row->high_offsets[i];
        }
    }
}

/* Returns false if the lineage is invalid. */
static bool restore_lineage(struct cow *cow, const struct snapshot_topic *row, struct topic *topic)
{
    int32_t count = topic->partitions_count;
    if (row->shards_count != count) {
        return row->shards_count == 0; /* a topic without a lineage */
    }
    for (int32_t i = 0; i < count; i++) {
        const struct snapshot_shard *from = &row->shards[i];
        struct shard shard = {
            .state = (uint8_t)from->state,
            .end = from->end,
            .version = from->version,
            .parents = {(int32_t)from->parent, (int32_t)from->other_parent},
            .parent_keys = {(uint64_t)from->parent_key, (uint64_t)from->other_parent_key},
            .is_stream = from->is_stream,
            .is_unlisted = from->is_unlisted,
        };
        bool is_known_state = from->state >= SHARD_ACTIVE && from->state <= SHARD_RETIRED;
        bool has_valid_parents = is_partition_or_none(from->parent, count) &&
                                 is_partition_or_none(from->other_parent, count);
        if (!is_known_state || !has_valid_parents) {
            return false;
        }
        if (!lineage_restore(cow, topic, i, &shard)) {
            return false;
        }
    }
    return true;
}

static bool is_new_name(const struct topic *topic, struct span name)
{
    if (!shard_names_is_legal(name)) {
        return false;
    }
    return shard_names_find(topic, name) < 0 && shard_names_find_former(topic, name) < 0;
}

static bool is_valid_label(const struct topic *topic, const struct snapshot_label *label)
{
    if (label->phase < 0 || label->phase >= SHARD_PHASES || label->unlisted_ms < 0) {
        return false;
    }
    if (label->phase != SHARD_VACANT) {
        bool is_valid_weight = label->weight <= LIMIT_SHARD_WEIGHT;
        return is_valid_weight && label->former_name.len == 0 && is_new_name(topic, label->name);
    }
    if (label->name.len > 0 || label->weight > 0) {
        return false;
    }
    return label->former_name.len == 0 || is_new_name(topic, label->former_name);
}

static bool restore_labels(struct cow *cow, const struct snapshot_topic *row, struct topic *topic)
{
    if (row->labels_count != topic->partitions_count) {
        return row->labels_count == 0; /* a numbered topic */
    }
    shard_labels_grow(cow, topic);
    for (int32_t i = 0; i < row->labels_count; i++) {
        const struct snapshot_label *from = &row->labels[i];
        if (!is_valid_label(topic, from)) {
            return false;
        }
        struct shard_label label = {
            .phase = (enum shard_phase)from->phase,
            .name = from->name,
            .weight = (int32_t)from->weight,
            .from_ms = from->from_ms,
            .unlisted_ms = from->unlisted_ms,
            .former_name = from->former_name,
        };
        shard_labels_set(cow, topic, i, &label);
    }
    return true;
}

static bool is_valid_topic_row(const struct state *state, const struct snapshot_topic *row)
{
    if (!topic_name_is_legal(row->name) || uuid_is_zero(row->uuid)) {
        return false;
    }
    if (row->high_offsets_count < 1 || row->high_offsets_count > LIMIT_PARTITIONS) {
        return false;
    }
    if (row->is_upstream && state->kafka == NULL) {
        return false;
    }
    return state_topic(state, row->name) == NULL && state_topic_by_uuid(state, &row->uuid) == NULL;
}

static bool restore_topic(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_topic *row = body;
    struct state *state = restore->state;
    if (!restore_accept_id(restore, row->id)) {
        return false;
    }
    if (!is_valid_topic_row(state, row)) {
        return false;
    }

    int32_t count = row->high_offsets_count; /* one for each partition */
    struct topic *topic = topic_new(&state->cow, row->id, row->name, &row->uuid, count);
    topic->creator = row->creator;
    topic->is_upstream = row->is_upstream;
    topic->version = row->version;
    topic->shards_version = row->shards_version;
    restore_highs(&state->cow, row, topic);
    bool is_valid = restore_lineage(&state->cow, row, topic);
    if (is_valid) {
        is_valid = restore_labels(&state->cow, row, topic);
    }
    if (is_valid) {
        is_valid = requirement_rows_restore(&state->cow, row, topic);
    }

    /* Even an invalid topic is added, so that it is freed with the state. */
    state_add_topic(state, topic);
    return is_valid && lineage_is_valid(topic);
}

static bool restore_staged(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_staged *row = body;
    if (!restore_accept_id(restore, row->id)) {
        return false;
    }
    if (state_group_by_id(restore->state, row->group) == NULL) {
        return false;
    }
    state_stage(restore->state, row->id, row->group, row->body);
    return true;
}

static bool restore_acl(struct snapshot_reader *restore, const void *body)
{
    const struct acls *acls = &restore->state->acls;
    struct acl acl = ACL_OF((const struct snapshot_acl *)body);
    if (acl_validate(&acl) != NULL || acls->count >= LIMIT_ACLS) {
        return false;
    }
    bool ascends = !acls_contains(acls, &acl) && acls_after(acls, &acl) == acls->count;
    if (!ascends) {
        return false;
    }
    acls_add(restore->state, &acl);
    return true;
}

static bool restore_quota(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_quota *row = body;
    struct quotas_row quota = {.id = row->id, .entity = QUOTA_ENTITY_OF(row)};
    if (!restore_accept_id(restore, row->id)) {
        return false;
    }
    if (row->values_count != QUOTA_KEYS) {
        return false;
    }
    memcpy(quota.values, row->values, sizeof quota.values);
    if (!quotas_row_is_valid(&quota) || quotas_row_is_empty(&quota)) {
        return false;
    }
    if (quotas_count(restore->state) >= LIMIT_QUOTAS ||
        quotas_find(restore->state, &quota.entity) != NULL) {
        return false;
    }
    quotas_put(restore->state, &quota);
    return true;
}

static bool restore_group_route(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_group_route *row = body;
    if (!restore_accept_id(restore, row->id)) {
        return false;
    }
    if (restore->state->kafka == NULL || row->kind >= GROUP_ROUTE_KINDS) {
        return false;
    }
    bool is_empty = row->kind == GROUP_ROUTE_NONE && !row->was_leaving_kafka;
    bool is_duplicate = group_routes_kind(restore->state, row->name) != GROUP_ROUTE_NONE ||
                        group_routes_was_leaving_kafka(restore->state, row->name);
    if (is_empty || is_duplicate) {
        return false;
    }
    struct group_route route = {
        .id = row->id,
        .name = row->name,
        .kind = (enum group_route_kind)row->kind,
        .was_leaving_kafka = row->was_leaving_kafka,
        .starts = row->starts,
    };
    group_routes_put(restore->state, route);
    return true;
}

static bool restore_last(struct snapshot_reader *restore, const void *body)
{
    const struct snapshot_end *row = body;
    state_update_hash(restore->state);
    restore->has_ended = true;
    restore->is_corrupt =
        row->rows != restore->rows || (uint64_t)row->hash != restore->state->totals.hash;

    /* This begins hash_of_span() of the earlier bytes, and update_checksum() continues it. */
    restore->checksum = (uint64_t)row->checksum;
    restore->sum = hash_word(hash_begin(0), restore->before.len);
    return true;
}

/* The order of rows. No row may follow one with a higher rank, with two exceptions: a group's row
 * begins the next group, and each member may have two rows. */
static const uint8_t ranks[SNAPSHOT_ROWS_END] = {
    [SNAPSHOT_HEADER] = 1,         [SNAPSHOT_NODE] = 2,
    [SNAPSHOT_USER] = 3,           [SNAPSHOT_KAFKA_CLUSTER] = 3,
    [SNAPSHOT_TOPIC] = 4,          [SNAPSHOT_GROUP] = 5,
    [SNAPSHOT_CONSUMER_GROUP] = 6, [SNAPSHOT_CONSUMER_PATTERN] = 7,
    [SNAPSHOT_MEMBER] = 8,         [SNAPSHOT_CONSUMER_MEMBER] = 8,
    [SNAPSHOT_PENDING] = 9,        [SNAPSHOT_REBALANCE] = 9,
    [SNAPSHOT_OWNER_CHANGE] = 9,   [SNAPSHOT_OFFSETS] = 10,
    [SNAPSHOT_STAGED] = 11,        [SNAPSHOT_ACL] = 12,
    [SNAPSHOT_QUOTA] = 13,         [SNAPSHOT_GROUP_ROUTE] = 14,
    [SNAPSHOT_END] = 15,
};

static bool is_of_group(unsigned row)
{
    return ranks[row] >= ranks[SNAPSHOT_GROUP] && ranks[row] <= ranks[SNAPSHOT_OFFSETS];
}

static bool can_follow(const struct snapshot_reader *restore, unsigned row)
{
    bool is_first = restore->last_row == 0;
    if (is_first) {
        return row == SNAPSHOT_HEADER;
    }
    if (row == SNAPSHOT_HEADER) {
        return false;
    }

    /* The second row of a consumer group's member comes right after its first, and nowhere else. */
    bool awaits_second_row = restore->member != NULL;
    bool is_second_row = row == SNAPSHOT_CONSUMER_MEMBER;
    if (is_second_row != awaits_second_row) {
        return false;
    }

    if (row == SNAPSHOT_GROUP) {
        return ranks[restore->last_row] <= ranks[SNAPSHOT_OFFSETS];
    }
    if (is_of_group(row) && !is_of_group(restore->last_row)) {
        return false; /* there is no group to which it could belong */
    }
    return ranks[row] >= ranks[restore->last_row];
}

static bool restore_body(struct snapshot_reader *restore, unsigned row, unsigned version)
{
    static restore_fn *const restorers[SNAPSHOT_ROWS_END] = {
        [SNAPSHOT_HEADER] = restore_header,
        [SNAPSHOT_NODE] = restore_node,
        [SNAPSHOT_USER] = restore_user,
        [SNAPSHOT_KAFKA_CLUSTER] = restore_kafka_cluster,
        [SNAPSHOT_TOPIC] = restore_topic,
        [SNAPSHOT_GROUP] = restore_group,
        [SNAPSHOT_MEMBER] = restore_member,
        [SNAPSHOT_PENDING] = restore_pending,
        [SNAPSHOT_OFFSETS] = restore_offsets,
        [SNAPSHOT_REBALANCE] = restore_rebalance,
        [SNAPSHOT_OWNER_CHANGE] = restore_owner_change,
        [SNAPSHOT_STAGED] = restore_staged,
        [SNAPSHOT_ACL] = restore_acl,
        [SNAPSHOT_QUOTA] = restore_quota,
        [SNAPSHOT_GROUP_ROUTE] = restore_group_route,
        [SNAPSHOT_END] = restore_last,
        [SNAPSHOT_CONSUMER_GROUP] = restore_consumer_group,
        [SNAPSHOT_CONSUMER_PATTERN] = restore_consumer_pattern,
        [SNAPSHOT_CONSUMER_MEMBER] = restore_consumer_member,
    };
    const struct kafka_schema *schema = snapshot_schema(row);
    void *body = arena_alloc(&restore->state->arena, schema->size);
    enum codec_error error =
        codec_decode_trusted(schema, (int)version, &restore->reader, &restore->state->arena, body);
    if (error != CODEC_OK) {
        return false;
    }
    return restorers[row](restore, body);
}

static bool restore_row(struct snapshot_reader *restore, struct reader *reader)
{
    restore->before.len = (size_t)(reader->at - restore->before.data);
    unsigned row = reader_u8(reader);
    unsigned version = reader_u8(reader);
    if (snapshot_schema(row) == NULL || restore->has_ended) {
        return false;
    }
    if (!can_follow(restore, row)) {
        return false;
    }

    /* A group has no end marker. It is complete when a row follows that is not its own. */
    bool is_after_group = row == SNAPSHOT_GROUP || ranks[row] > ranks[SNAPSHOT_OFFSETS];
    if (is_after_group) {
        if (!restore_finish_group(restore)) {
            return false;
        }
    }

    /* Ids ascend within each kind of row. Those of groups do so across the rows between them. */
    bool is_among_groups = is_of_group(restore->last_row) && is_of_group(row);
    if (row != restore->last_row && !is_among_groups) {
        restore->last_id = 0;
    }

    if (!restore_body(restore, row, version)) {
        return false;
    }
    arena_reset(&restore->state->arena, ARENA_RETAINED_BYTES);
    restore->last_row = row;
    restore->rows++;
    return true;
}

void restore_begin(struct snapshot_reader *restore, struct state *state, struct span snapshot)
{
    *restore = (struct snapshot_reader){
        .state = state, .reader = reader_of(snapshot), .before = {.data = snapshot.data}};
    const uint8_t *magic = reader_take(&restore->reader, SNAPSHOT_MAGIC_BYTES);
    if (magic == NULL || memcmp(magic, SNAPSHOT_MAGIC, SNAPSHOT_MAGIC_BYTES) != 0) {
        restore->is_invalid = true;
        return;
    }
    uint8_t version = reader_u8(&restore->reader);
    restore->is_invalid = version != SNAPSHOT_VERSION;
}

static bool has_rows(const struct snapshot_reader *restore)
{
    bool has_failed = restore->is_invalid || reader_is_failed(&restore->reader);
    return !has_failed && reader_left(&restore->reader) > 0;
}

/* Hashes up to [words] 8-byte words. One word costs no more than decoding one byte of a row. */
static void update_checksum(struct snapshot_reader *restore, size_t words)
{
    size_t left = restore->before.len - restore->summed;
    size_t len = words > left / 8 ? left : words * 8;
    restore->sum = hash_piece(restore->sum, span_of(restore->before.data + restore->summed, len));
    restore->summed += len;
}

bool restore_step(struct snapshot_reader *restore, size_t bytes)
{
    size_t left = reader_left(&restore->reader);
    while (has_rows(restore)) {
        size_t consumed = left - reader_left(&restore->reader);
        if (consumed >= bytes) {
            return true;
        }
        restore->is_invalid = !restore_row(restore, &restore->reader);
    }
    if (restore->is_invalid || !restore->has_ended) {
        return false;
    }
    update_checksum(restore, bytes);
    return restore->summed < restore->before.len;
}

enum snapshot_status restore_end(struct snapshot_reader *restore)
{
    member_drop(&restore->state->cow, restore->member);
    restore->member = NULL;
    if (restore->is_invalid || !restore->has_ended) {
        return SNAPSHOT_INVALID;
    }
    if (restore->is_corrupt || hash_end(restore->sum) != restore->checksum) {
        return SNAPSHOT_CORRUPT;
    }
    return SNAPSHOT_OK;
}

enum snapshot_status snapshot_read(struct state *state, struct span snapshot)
{
    struct snapshot_reader restore;
    restore_begin(&restore, state, snapshot);
    restore_step(&restore, SIZE_MAX);
    return restore_end(&restore);
}

int32_t snapshot_feature_level(struct span snapshot)
{
    /* [replicated] */
    enum { HEADER_BYTES_MAX = 256 };
    struct state *state = state_new();

    /* The result does not matter: even a truncated snapshot leaves its header in the state. */
    snapshot.len = min(snapshot.len, HEADER_BYTES_MAX);
    snapshot_read(state, snapshot);
    int32_t level = state->totals.feature_level;
    state_free(state);
    return level;
}
