/* Encodes a snapshot. This runs concurrently with apply, so it may read only the snapshot view. */
#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "server/core/containers/hash.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/snapshot/consumer_rows.h"
#include "server/core/state/snapshot/requirement_rows.h"
#include "server/core/state/snapshot/snapshot.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

#define SNAPSHOT(name_, type_, number_, version_) HEAD(name_, 0, version_, 0)
#define SCHEMA_ROWS "server/core/state/records/snapshot.def"
#include "rpc/kafka/schema_tables.h"
#undef SNAPSHOT

typedef const struct kafka_schema *schema_fn(void);

static schema_fn *const schemas[SNAPSHOT_ROWS_END] = {
#define SNAPSHOT(name_, type_, number_, version_) [number_] = name_##_schema,
#include "rpc/kafka/schema_messages.h"
#undef SNAPSHOT
};

const struct kafka_schema *snapshot_schema(unsigned row)
{
    if (row >= SNAPSHOT_ROWS_END || schemas[row] == NULL) {
        return NULL;
    }
    return schemas[row]();
}

enum { ARENA_RETAINED_BYTES = 256 << 10 };

struct encoding {
    struct buf *out;
    struct arena arena;   /* for one row at a time */
    struct arena sorting; /* for the order of one group's offsets */
    uint64_t rows;
};

static void put(struct encoding *encoding, enum snapshot_row row, const void *body)
{
    const struct kafka_schema *schema = snapshot_schema(row);
    buf_put_u8(encoding->out, (uint8_t)row);
    buf_put_u8(encoding->out, (uint8_t)schema->max_version);
    codec_encode(schema, schema->max_version, body, encoding->out);
    encoding->rows++;
    arena_reset(&encoding->arena, ARENA_RETAINED_BYTES);
}

static void put_header(struct encoding *encoding, const struct snapshot_view *frozen)
{
    struct snapshot_header header = {
        .index = frozen->totals.index,
        .epoch_base = frozen->totals.epoch_base,
        .outage_index = frozen->totals.outage,
        .leader_time_ms = frozen->totals.leader_time_ms,
        .owner_epoch = frozen->totals.owner_epoch,
        .term = frozen->totals.term,
        .stamp_ms = frozen->totals.stamp_ms,
        .feature_level = frozen->totals.feature_level,
        .topics_version = frozen->totals.topics_version,
        .next_id = frozen->next_id,
    };
    put(encoding, SNAPSHOT_HEADER, &header);
}

static void put_user(struct encoding *encoding, struct user user)
{
    struct snapshot_user row = {
        .id = user.id,
        .name = user.name,
        .credentials = user.credentials,
        .credentials_count = user.credentials_count,
    };
    put(encoding, SNAPSHOT_USER, &row);
}

static void fill_shards(struct encoding *encoding,
                        const struct topic *topic,
                        struct snapshot_topic *row)
{
    row->shards_count = topic->partitions_count;
    row->shards = arena_alloc(&encoding->arena, (size_t)row->shards_count * sizeof *row->shards);
    for (int32_t i = 0; i < row->shards_count; i++) {
        const struct shard *shard = lineage_at(topic->lineage, i);
        row->shards[i] = (struct snapshot_shard){
            .state = (int8_t)shard->state,
            .end = shard->end,
            .version = shard->version,
            .parent = shard->parents[0],
            .other_parent = shard->parents[1],
            .is_stream = shard->is_stream,
            .is_unlisted = shard->is_unlisted,
            .parent_key = (int64_t)shard->parent_keys[0],
            .other_parent_key = (int64_t)shard->parent_keys[1],
        };
    }
}

static void fill_labels(struct encoding *encoding,
                        const struct topic *topic,
                        struct snapshot_topic *row)
{
    row->labels_count = topic->partitions_count;
    row->labels = arena_alloc(&encoding->arena, (size_t)row->labels_count * sizeof *row->labels);
    for (int32_t i = 0; i < row->labels_count; i++) {
        struct shard_label label = shard_names_label(topic, i);
        row->labels[i] = (struct snapshot_label){
            .phase = (int8_t)label.phase,
            .name = label.name,
            .weight = (uint64_t)label.weight,
            .from_ms = label.from_ms,
            .unlisted_ms = label.unlisted_ms,
            .former_name = label.former_name,
        };
    }
}

static void put_topic(struct encoding *encoding, const struct topic *topic)
{
    int64_t *highs =
        arena_alloc_raw(&encoding->arena, (size_t)topic->partitions_count * sizeof *highs);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        highs[i] = topic_high_offset(topic, i);
    }
    struct snapshot_topic row = {
        .id = topic->id,
        .name = topic->name,
        .creator = topic->creator,
        .is_upstream = topic->is_upstream,
        .uuid = topic->uuid,
        .version = topic->version,
        .shards_version = topic->shards_version,
        .high_offsets = highs,
        .high_offsets_count = topic->partitions_count,
    };
    if (topic->lineage != NULL) {
        fill_shards(encoding, topic, &row);
    }
    if (topic->labels != NULL) {
        fill_labels(encoding, topic, &row);
        requirement_rows_fill(topic, &row, &encoding->arena);
    }
    put(encoding, SNAPSHOT_TOPIC, &row);
}

/* If the frozen group has no assignment, the main loop may be writing the member's assignment
 * concurrently (group_assign_member()), so that field must not be read. */
static void put_member(struct encoding *encoding,
                       const struct group *group,
                       const struct member *member)
{
    struct snapshot_member row = {
        MEMBER_FIELDS_OF(member),
        .protocols = (struct record_member_protocol *)(uintptr_t)member->protocols->at,
        .assignment = SPAN_NULL,
    };
    if (group->has_assignment) {
        row.assignment = member_assignment(member);
    }
    put(encoding, SNAPSHOT_MEMBER, &row);
}

static void put_consumer_group(struct encoding *encoding, const struct consumer_group *consumer)
{
    struct snapshot_consumer_group row = consumer_group_row(consumer);
    put(encoding, SNAPSHOT_CONSUMER_GROUP, &row);
    for (int32_t i = 0; i < consumer->patterns_count; i++) {
        struct snapshot_pattern pattern = consumer_pattern_row(&consumer->patterns[i]);
        put(encoding, SNAPSHOT_CONSUMER_PATTERN, &pattern);
    }
}

/* Writes the first rows of [sorted] that are of one topic, up to SNAPSHOT_OFFSETS_MAX. Returns how
 * many. */
static uint32_t put_offsets_of_topic(struct encoding *encoding,
                                     const struct offset_row **sorted,
                                     uint32_t count)
{
    struct snapshot_offsets chunk = {.topic = sorted[0]->topic};
    uint32_t max_count = min(count, SNAPSHOT_OFFSETS_MAX);
    uint32_t taken = 0;
    while (taken < max_count && sorted[taken]->topic == chunk.topic) {
        taken++;
    }
    chunk.offsets = arena_alloc_raw(&encoding->arena, taken * sizeof *chunk.offsets);
    for (uint32_t i = 0; i < taken; i++) {
        const struct offset_row *row = sorted[i];
        chunk.offsets[i] = (struct snapshot_offset){
            .partition = (uint64_t)row->partition,
            .leader_epoch = offset_row_leader_epoch(row),
            .offset = row->offset,
            .commit_ms = offset_row_commit_ms(row),
            .expire_ms = offset_row_expire_ms(row),
            .version = offset_row_version(row),
            .metadata = offset_row_metadata(row),
            .kind = (int8_t)offset_row_kind(row),
            .is_skipped = offset_row_is_skipped(row),
            .authority = offset_row_authority(row),
            .series = offset_row_series(row),
            .is_finished = offset_row_is_finished(row),
        };
    }
    chunk.offsets_count = (int32_t)taken;
    put(encoding, SNAPSHOT_OFFSETS, &chunk);
    return taken;
}

static void put_members(struct encoding *encoding, const struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        put_member(encoding, group, group->members[i]);
        if (group->consumer != NULL) {
            struct snapshot_consumer_member row =
                consumer_member_row(group->members[i], &encoding->arena);
            put(encoding, SNAPSHOT_CONSUMER_MEMBER, &row);
        }
    }
}

static void put_group_row(struct encoding *encoding, const struct group *group)
{
    const struct group_shards *shards = group_shards_of(group);
    struct ranges granted = {shards->granted.ranges, shards->granted.count};
    struct ranges started = {shards->started.ranges, shards->started.count};
    struct snapshot_group row = {
        .id = group->id,
        .name = group->name,
        .account = group->account,
        .version = group->version,
        .generation = group->generation,
        .protocol_type = group_protocol_type(group),
        .protocol_name = group_protocol_name(group),
        .empty_since_ms = group_ext(group)->empty_since_ms,
        .retained_since_ms = group_ext(group)->retained_since_ms,
        .has_assignment = group->has_assignment,
        .is_changed = group->is_changed,
        .had_workers = group->had_workers,
        .origin = group_shards_of(group)->origin.cluster,
        .origin_began_ms = group_shards_of(group)->origin.began_ms,
        .origin_began_index = group_shards_of(group)->origin.began_index,
        .origin_is_imported = group_shards_of(group)->origin.is_imported,
        .restored_from = group_shards_of(group)->origin.restored_from,
        .began_empty_ms = group_ext(group)->began_empty_ms,
        .was_paused_for_loss = group_ext(group)->was_paused_for_loss,
        .policy = (struct policy_rule *)(uintptr_t)group_policy_all(group).at,
        .policy_count = group_policy_all(group).count,
        .seek = (struct seek_state *)(uintptr_t)group_seek_of(group),
        .seek_count = group_seek_of(group) == NULL ? 0 : 1,
        .leader = group_ext(group)->leader,
        .start = (int8_t)shards->start,
        .has_started_latest = shards->has_started_latest,
        .granted = ranges_write(&encoding->arena, granted.at, granted.count),
        .granted_count = granted.count,
        .started = ranges_write(&encoding->arena, started.at, started.count),
        .started_count = started.count,
        .start_times = shards->start_times,
        .start_times_count = shards->start_times_count,
        .cutover_stage = group_cutover_of(group)->stage,
        .transacts = group_cutover_of(group)->transacts,
        .imported_index = group_cutover_of(group)->since,
        .changed_index = group_cutover_of(group)->changed,
        .erased_index = group_cutover_of(group)->erased,
        .reset_index = group_cutover_of(group)->reset,
        .mirrored_index = group_cutover_of(group)->mirrored,
        .mirrored_ms = group_cutover_of(group)->mirrored_ms,
    };
    put(encoding, SNAPSHOT_GROUP, &row);
}

static void put_owner_history(struct encoding *encoding, const struct group *group)
{
    for (int32_t i = 0; i < owner_history_count(group); i++) {
        const struct owner_change *change = owner_history_at(group, i);
        struct snapshot_owner_change row = {
            .id = change->id,
            .total_bytes = owner_history_total_at(group, i),
            .stamp_ms = change->stamp_ms,
            .owner_epoch = change->owner_epoch,
            .cause = change->cause,
            .member_name = change->member,
            .trigger_name = change->trigger,
            .shards = ranges_write(&encoding->arena, change->shards.at, change->shards.count),
            .shards_count = change->shards.count,
        };
        put(encoding, SNAPSHOT_OWNER_CHANGE, &row);
    }
}

/* The rows after the group's own do not name it. They belong to it by their position. */
static void put_group(struct encoding *encoding, const struct group *group)
{
    put_group_row(encoding, group);
    if (group->consumer != NULL) {
        put_consumer_group(encoding, group->consumer);
    }
    put_members(encoding, group);

    for (int32_t i = 0; i < group->pending_count; i++) {
        struct snapshot_pending pending = {
            .member_id = group_ext(group)->pending[i].member_id,
            .session_timeout_ms = group_ext(group)->pending[i].session_timeout_ms,
        };
        put(encoding, SNAPSHOT_PENDING, &pending);
    }
    for (int32_t i = 0; i < rebalance_history_count(group); i++) {
        struct snapshot_rebalance rebalance = {
            rebalance_history_encoded(group, i, &encoding->arena)};
        put(encoding, SNAPSHOT_REBALANCE, &rebalance);
    }
    put_owner_history(encoding, group);

    /* The order of the rows in memory may differ between nodes, but their snapshots must not. */
    const struct offset_row **sorted = offsets_sorted(&group->offsets, &encoding->sorting);
    for (uint32_t i = 0; i < group->offsets.count;) {
        i += put_offsets_of_topic(encoding, &sorted[i], group->offsets.count - i);
    }
    arena_reset(&encoding->sorting, ARENA_RETAINED_BYTES);
}

static int compare_ids(const void *a, const void *b)
{
    const struct group *left = *(const void *const *)a;
    const struct group *right = *(const void *const *)b;
    if (left->id == right->id) {
        return 0;
    }
    return left->id < right->id ? -1 : 1;
}

static void put_groups(struct encoding *encoding, const struct cow_array *cow_array)
{
    const void **groups = memory_new((cow_array->used + 1) * sizeof *groups);
    size_t count = cow_array_list(cow_array, groups);
    qsort(groups, count, sizeof *groups, compare_ids);
    for (size_t i = 0; i < count; i++) {
        put_group(encoding, groups[i]);
    }
    free(groups);
}

static void put_staged(struct encoding *encoding, const struct staged *staged)
{
    struct snapshot_staged row = {
        .id = staged->id,
        .group = staged->group,
        .body = span_of(staged->body, staged->len),
    };
    put(encoding, SNAPSHOT_STAGED, &row);
}

static void put_quota(struct encoding *encoding, struct quotas_row quota)
{
    struct snapshot_quota row = {.id = quota.id,
                                 QUOTA_ENTITY_FIELDS(&quota.entity),
                                 .values = quota.values,
                                 .values_count = QUOTA_KEYS};
    put(encoding, SNAPSHOT_QUOTA, &row);
}

static void put_route(struct encoding *encoding, const struct group_route *route)
{
    struct snapshot_group_route row = {
        .id = route->id,
        .name = route->name,
        .kind = route->kind,
        .starts = route->starts,
        .was_leaving_kafka = route->was_leaving_kafka,
    };
    put(encoding, SNAPSHOT_GROUP_ROUTE, &row);
}

void state_encode(void *frozen, struct buf *out)
{
    const struct snapshot_view *view = frozen;
    struct encoding encoding = {.out = out};
    size_t start = out->len;
    arena_init(&encoding.arena, SIZE_MAX);
    arena_init(&encoding.sorting, SIZE_MAX);
    buf_append(out, SNAPSHOT_MAGIC, SNAPSHOT_MAGIC_BYTES);
    buf_put_u8(out, SNAPSHOT_VERSION);

    /* The reader requires this order (snapshot.def), and checks each row against earlier ones. */
    put_header(&encoding, view);
    for (size_t i = 0; i < view->nodes_count; i++) {
        struct snapshot_node row = {.id = view->nodes[i]->id,
                                    .registration = view->nodes[i]->registration};
        put(&encoding, SNAPSHOT_NODE, &row);
    }
    for (size_t i = 0; i < view->users_count; i++) {
        put_user(&encoding, *view->users[i]);
    }
    if (view->kafka != NULL) {
        put(&encoding, SNAPSHOT_KAFKA_CLUSTER, &(struct snapshot_kafka_cluster){view->kafka->body});
    }
    for (size_t i = 0; i < view->topics_count; i++) {
        put_topic(&encoding, view->topics[i]);
    }
    put_groups(&encoding, &view->groups);
    for (size_t i = 0; i < view->staged_count; i++) {
        put_staged(&encoding, view->staged[i]);
    }
    for (int32_t i = 0; i < view->acls_count; i++) {
        put(&encoding, SNAPSHOT_ACL, &(struct snapshot_acl){ACL_FIELDS(&view->acls[i]->acl)});
    }
    for (size_t i = 0; i < view->quotas_count; i++) {
        put_quota(&encoding, *view->quotas[i]);
    }
    for (size_t i = 0; i < view->routes_count; i++) {
        put_route(&encoding, view->routes[i]);
    }

    /* The checksum covers the bytes so far. The hash shows that they restore the same state. */
    struct snapshot_end end = {
        .rows = encoding.rows,
        .hash = (int64_t)view->totals.hash,
        .checksum = (int64_t)hash_of_span(span_of(out->data + start, out->len - start)),
    };
    put(&encoding, SNAPSHOT_END, &end);
    arena_close(&encoding.arena);
    arena_close(&encoding.sorting);
}
