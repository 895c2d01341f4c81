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
#include "server/core/state/snapshot/restore.h"
#include "server/core/state/snapshot/snapshot.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_labels.h"

enum { ARENA_RETAINED_BYTES = 256 << 10 };

static bool restore_header(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_header *row = body;
    struct state *state = r->state;
    state->totals.index = row->index;
    state->totals.epoch_base = row->epoch_base;
    state->totals.outage = row->outage;
    state->totals.owner_epoch = row->owner_epoch;
    state->totals.term = row->term;
    state->totals.stamp_ms = row->stamp_ms;
    state->totals.feature_level = row->feature_level;
    state->totals.topics_version = row->topics_version;
    state->touched_all = row->topics_version;
    state->user_deleted_at = row->index;
    state->next_id = row->next_id;
    return row->next_id >= 1 && row->feature_level >= FEATURE_LEVEL_FIRST;
}

static bool restore_node(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_node *row = body;
    struct node *node = row->id > r->last_id ? node_new(row->id, row->registration) : NULL;
    r->last_id = row->id;
    if (node == NULL) {
        return false;
    }
    state_set_node(r->state, node);
    return true;
}

static bool restore_user(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_user *row = body;
    struct user fields = {.id = row->id, .name = row->name};
    if (!restore_has_new_id(r, row->id) || !user_name_is_legal(row->name) ||
        user_find(r->state, row->name) != NULL || row->credentials_count == 0) {
        return false;
    }
    for (int32_t i = 0; i < row->credentials_count; i++) {
        const struct record_credential *credential = &row->credentials[i];
        if (!user_credential_is_valid(credential) ||
            (i > 0 && credential->mechanism <= credential[-1].mechanism)) {
            return false;
        }
        fields.credentials[fields.credentials_count++] = *credential;
    }
    user_put(r->state, &fields);
    return true;
}

static bool restore_kafka_cluster(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_kafka_cluster *row = body;
    const struct record_kafka_cluster *fields =
        record_decode(RECORD_KAFKA_CLUSTER, 0, row->body, &r->state->arena);
    if (r->state->kafka != NULL || fields == NULL || !kafka_cluster_is_valid(fields)) {
        return false;
    }
    kafka_cluster_set(r->state, fields);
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
        return row->shards_count == 0;
    }
    for (int32_t i = 0; i < count; i++) {
        const struct snapshot_shard *from = &row->shards[i];
        struct shard shard = {.state = (enum shard_state)from->state,
                              .end = from->end,
                              .version = from->version,
                              .parents = {(int32_t)from->parent, (int32_t)from->other_parent}};
        if (from->state < SHARD_ACTIVE || from->state > SHARD_RETIRED ||
            !is_partition_or_none(from->parent, count) ||
            !is_partition_or_none(from->other_parent, count) ||
            !lineage_restore(cow, topic, i, &shard)) {
            return false;
        }
    }
    return lineage_has_all_children(topic);
}

static bool is_new_name(const struct topic *topic, struct span name)
{
    return shard_names_is_legal(name) && shard_names_find(topic, name) < 0 &&
           shard_names_find_former(topic, name) < 0;
}

static bool restore_labels(struct cow *cow, const struct snapshot_topic *row, struct topic *topic)
{
    if (row->labels_count != topic->partitions_count) {
        return row->labels_count == 0;
    }
    shard_labels_grow(cow, topic);
    for (int32_t i = 0; i < row->labels_count; i++) {
        const struct snapshot_label *from = &row->labels[i];
        struct shard_label label = {
            .name = from->name, .from_ms = from->from_ms, .former_name = from->former_name};
        struct span text = from->name.len > 0 ? from->name : from->former_name;
        if (text.len > 0 && !is_new_name(topic, text)) {
            return false;
        }
        if (from->name.len > 0) {
            if (from->weight > LIMIT_SHARD_WEIGHT || from->former_name.len > 0) {
                return false;
            }
            label.phase = from->is_ending ? SHARD_ENDING : SHARD_LIVE;
            label.weight = (int32_t)from->weight;
        }
        shard_labels_set(cow, topic, i, &label);
    }
    return true;
}

static bool restore_topic(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_topic *row = body;
    struct state *state = r->state;
    int32_t count = row->high_offsets_count;
    if (!restore_has_new_id(r, row->id) || !topic_name_is_legal(row->name) ||
        uuid_is_zero(row->uuid) || count < 1 || count > LIMIT_PARTITIONS ||
        (row->is_kafkas && state->kafka == NULL) || state_topic(state, row->name) != NULL ||
        state_topic_by_uuid(state, &row->uuid) != NULL) {
        return false;
    }
    struct topic *topic = topic_new(&state->cow, row->id, row->name, &row->uuid, count);
    topic->creator = row->creator;
    topic->is_upstream = row->is_kafkas;
    topic->version = row->version;
    restore_highs(&state->cow, row, topic);
    bool is_valid =
        restore_lineage(&state->cow, row, topic) && restore_labels(&state->cow, row, topic);
    state_add_topic(state, topic);
    return is_valid;
}

static bool restore_staged(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_staged *row = body;
    if (!restore_has_new_id(r, row->id) || state_group_by_id(r->state, row->group) == NULL) {
        return false;
    }
    state_stage(r->state, row->id, row->group, row->body);
    return true;
}

static bool restore_acl(struct snapshot_reader *r, const void *body)
{
    const struct acls *acls = &r->state->acls;
    struct acl acl = ACL_OF((const struct snapshot_acl *)body);
    if (acl_validate(&acl) != NULL || acls->count >= LIMIT_ACLS || acls_contains(acls, &acl) ||
        acls_after(acls, &acl) != acls->count) {
        return false;
    }
    acls_add(r->state, &acl);
    return true;
}

static bool restore_quota(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_quota *row = body;
    struct quotas_row quota = {.id = row->id, .entity = QUOTA_ENTITY_OF(row)};
    if (!restore_has_new_id(r, row->id) || row->values_count != QUOTA_KEYS) {
        return false;
    }
    memcpy(quota.values, row->values, sizeof quota.values);
    if (!quotas_row_is_valid(&quota) || quotas_row_is_empty(&quota) ||
        quotas_count(r->state) >= LIMIT_QUOTAS || quotas_find(r->state, &quota.entity) != NULL) {
        return false;
    }
    quotas_put(r->state, &quota);
    return true;
}

static bool restore_group_route(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_group_route *row = body;
    if (!restore_has_new_id(r, row->id) || r->state->kafka == NULL ||
        row->kind == GROUP_ROUTE_NONE || row->kind >= GROUP_ROUTE_KINDS ||
        group_routes_kind(r->state, row->name) != GROUP_ROUTE_NONE) {
        return false;
    }
    group_routes_put(r->state, row->id, row->name, (enum group_route_kind)row->kind, row->starts);
    return true;
}

static bool restore_last(struct snapshot_reader *r, const void *body)
{
    const struct snapshot_end *row = body;
    state_update_hash(r->state);
    r->has_ended = true;
    r->is_corrupt = row->rows != r->rows || (uint64_t)row->hash != r->state->totals.hash;
    r->checksum = (uint64_t)row->checksum;
    r->sum = hash_word(hash_begin(0), r->before.len);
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
    [SNAPSHOT_OFFSETS] = 10,       [SNAPSHOT_STAGED] = 11,
    [SNAPSHOT_ACL] = 12,           [SNAPSHOT_QUOTA] = 13,
    [SNAPSHOT_GROUP_ROUTE] = 14,   [SNAPSHOT_END] = 15,
};

static bool is_of_group(unsigned row)
{
    return ranks[row] >= ranks[SNAPSHOT_GROUP] && ranks[row] <= ranks[SNAPSHOT_OFFSETS];
}

static bool can_follow(const struct snapshot_reader *r, unsigned row)
{
    if (row == SNAPSHOT_HEADER || r->last_row == 0) {
        return row == SNAPSHOT_HEADER && r->last_row == 0;
    }
    if ((row == SNAPSHOT_CONSUMER_MEMBER) != (r->member != NULL)) {
        return false;
    }
    if (row == SNAPSHOT_GROUP) {
        return ranks[r->last_row] <= ranks[SNAPSHOT_OFFSETS];
    }
    return ranks[row] >= ranks[r->last_row] && (!is_of_group(row) || is_of_group(r->last_row));
}

static bool restore_body(struct snapshot_reader *r, unsigned row, unsigned version)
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
    void *body = arena_alloc(&r->state->arena, schema->size);
    return codec_decode_trusted(schema, (int)version, &r->reader, &r->state->arena, body) ==
               CODEC_OK &&
           restorers[row](r, body);
}

static bool restore_row(struct snapshot_reader *r, struct reader *reader)
{
    r->before.len = (size_t)(reader->at - r->before.data);
    unsigned row = reader_u8(reader);
    unsigned version = reader_u8(reader);
    if (snapshot_schema(row) == NULL || r->has_ended || !can_follow(r, row)) {
        return false;
    }
    bool is_next_kind = row != r->last_row;
    bool is_after_group = row == SNAPSHOT_GROUP || ranks[row] > ranks[SNAPSHOT_OFFSETS];
    if (is_after_group && !restore_finish_group(r)) {
        return false;
    }
    if (is_next_kind && !(is_of_group(r->last_row) && is_of_group(row))) {
        r->last_id = 0;
    }
    if (!restore_body(r, row, version)) {
        return false;
    }
    arena_reset(&r->state->arena, ARENA_RETAINED_BYTES);
    r->last_row = row;
    r->rows++;
    return true;
}

void restore_begin(struct snapshot_reader *r, struct state *state, struct span snapshot)
{
    *r = (struct snapshot_reader){
        .state = state, .reader = reader_of(snapshot), .before = {.data = snapshot.data}};
    const uint8_t *magic = reader_take(&r->reader, SNAPSHOT_MAGIC_BYTES);
    r->is_invalid = magic == NULL || memcmp(magic, SNAPSHOT_MAGIC, SNAPSHOT_MAGIC_BYTES) != 0 ||
                    reader_u8(&r->reader) != SNAPSHOT_VERSION;
}

static bool has_rows(const struct snapshot_reader *r)
{
    return !r->is_invalid && !reader_is_failed(&r->reader) && reader_left(&r->reader) > 0;
}

/* Hashes up to [words] 8-byte words. One word costs no more than decoding one byte of a row. */
static void update_checksum(struct snapshot_reader *r, size_t words)
{
    size_t left = r->before.len - r->summed;
    size_t len = words > left / 8 ? left : words * 8;
    r->sum = hash_piece(r->sum, span_of(r->before.data + r->summed, len));
    r->summed += len;
}

bool restore_step(struct snapshot_reader *r, size_t bytes)
{
    size_t left = reader_left(&r->reader);
    while (has_rows(r)) {
        if (left - reader_left(&r->reader) >= bytes) {
            return true;
        }
        r->is_invalid = !restore_row(r, &r->reader);
    }
    if (r->is_invalid || !r->has_ended) {
        return false;
    }
    update_checksum(r, bytes);
    return r->summed < r->before.len;
}

enum snapshot_status restore_end(struct snapshot_reader *r)
{
    member_drop(&r->state->cow, r->member);
    r->member = NULL;
    if (r->is_invalid || !r->has_ended) {
        return SNAPSHOT_INVALID;
    }
    return r->is_corrupt || hash_end(r->sum) != r->checksum ? SNAPSHOT_CORRUPT : SNAPSHOT_OK;
}

enum snapshot_status snapshot_read(struct state *state, struct span snapshot)
{
    struct snapshot_reader r;
    restore_begin(&r, state, snapshot);
    restore_step(&r, SIZE_MAX);
    return restore_end(&r);
}

int32_t snapshot_feature_level(struct span snapshot)
{
    enum { HEADER_BYTES_MAX = 256 };
    struct state *state = state_new();
    snapshot.len = min(snapshot.len, HEADER_BYTES_MAX);
    snapshot_read(state, snapshot);
    int32_t level = state->totals.feature_level;
    state_free(state);
    return level;
}
