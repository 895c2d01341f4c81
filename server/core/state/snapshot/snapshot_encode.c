/* Encodes a snapshot. This runs concurrently with apply, so it may read only the snapshot view. */
#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "server/core/containers/hash.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/snapshot/consumer_rows.h"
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
    return row < SNAPSHOT_ROWS_END && schemas[row] != NULL ? schemas[row]() : NULL;
}

enum { ARENA_RETAINED_BYTES = 256 << 10 };

struct encoding {
    struct buf *out;
    struct arena arena; /* for one group at a time */
    uint64_t rows;
};

static void put(struct encoding *e, enum snapshot_row row, const void *body)
{
    const struct kafka_schema *schema = snapshot_schema(row);
    buf_put_u8(e->out, (uint8_t)row);
    buf_put_u8(e->out, (uint8_t)schema->max_version);
    codec_encode(schema, schema->max_version, body, e->out);
    e->rows++;
}

static void put_header(struct encoding *e, const struct snapshot_view *frozen)
{
    struct snapshot_header header = {
        .index = frozen->totals.index,
        .epoch_base = frozen->totals.epoch_base,
        .outage = frozen->totals.outage,
        .owner_epoch = frozen->totals.owner_epoch,
        .term = frozen->totals.term,
        .stamp_ms = frozen->totals.stamp_ms,
        .feature_level = frozen->totals.feature_level,
        .topics_version = frozen->totals.topics_version,
        .next_id = frozen->next_id,
    };
    put(e, SNAPSHOT_HEADER, &header);
}

static void put_user(struct encoding *e, struct user user)
{
    struct snapshot_user row = {
        .id = user.id,
        .name = user.name,
        .credentials = user.credentials,
        .credentials_count = user.credentials_count,
    };
    put(e, SNAPSHOT_USER, &row);
}

static void fill_shards(struct encoding *e, const struct topic *topic, struct snapshot_topic *row)
{
    row->shards_count = topic->partitions_count;
    row->shards = arena_alloc(&e->arena, (size_t)row->shards_count * sizeof *row->shards);
    for (int32_t i = 0; i < row->shards_count; i++) {
        const struct shard *shard = lineage_at(topic->lineage, i);
        row->shards[i] = (struct snapshot_shard){
            .state = (int8_t)shard->state,
            .end = shard->end,
            .version = shard->version,
            .parent = shard->parents[0],
            .other_parent = shard->parents[1],
        };
    }
}

static void fill_labels(struct encoding *e, const struct topic *topic, struct snapshot_topic *row)
{
    row->labels_count = topic->partitions_count;
    row->labels = arena_alloc(&e->arena, (size_t)row->labels_count * sizeof *row->labels);
    for (int32_t i = 0; i < row->labels_count; i++) {
        struct shard_label label = shard_names_label(topic, i);
        row->labels[i] = (struct snapshot_label){
            .name = label.name,
            .is_ending = label.phase == SHARD_ENDING,
            .weight = (uint64_t)label.weight,
            .from_ms = label.from_ms,
            .former_name = label.former_name,
        };
    }
}

static void put_topic(struct encoding *e, const struct topic *topic)
{
    int64_t *highs = arena_alloc_raw(&e->arena, (size_t)topic->partitions_count * sizeof *highs);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        highs[i] = topic_high_offset(topic, i);
    }
    struct snapshot_topic row = {
        .id = topic->id,
        .name = topic->name,
        .creator = topic->creator,
        .is_kafkas = topic->is_upstream,
        .uuid = topic->uuid,
        .version = topic->version,
        .high_offsets = highs,
        .high_offsets_count = topic->partitions_count,
    };
    if (topic->lineage != NULL) {
        fill_shards(e, topic, &row);
    }
    if (topic->labels != NULL) {
        fill_labels(e, topic, &row);
    }
    put(e, SNAPSHOT_TOPIC, &row);
    arena_reset(&e->arena, ARENA_RETAINED_BYTES);
}

/* If the frozen group has no assignment, the main loop may be writing the member's assignment
 * concurrently (group_assign_member()), so that field must not be read. */
static void put_member(struct encoding *e, const struct group *group, const struct member *member)
{
    struct snapshot_member row = {
        MEMBER_FIELDS_OF(member),
        .protocols = (struct record_member_protocol *)(uintptr_t)member->protocols->at,
        .assignment = group->has_assignment ? member_assignment(member) : SPAN_NULL,
    };
    put(e, SNAPSHOT_MEMBER, &row);
}

static void put_consumer_group(struct encoding *e, const struct consumer_group *consumer)
{
    struct snapshot_consumer_group row = consumer_group_row(consumer);
    put(e, SNAPSHOT_CONSUMER_GROUP, &row);
    for (int32_t i = 0; i < consumer->patterns_count; i++) {
        struct snapshot_pattern pattern = consumer_pattern_row(&consumer->patterns[i]);
        put(e, SNAPSHOT_CONSUMER_PATTERN, &pattern);
    }
}

/* Writes the first rows of [sorted] that are of one topic, up to SNAPSHOT_OFFSETS_MAX. Returns how
 * many. */
static uint32_t put_offsets_of_topic(struct encoding *e,
                                     const struct offset_row **sorted,
                                     uint32_t count)
{
    struct snapshot_offsets chunk = {.topic = sorted[0]->topic};
    uint32_t max_count = min(count, SNAPSHOT_OFFSETS_MAX);
    uint32_t n = 0;
    chunk.offsets = arena_alloc(&e->arena, max_count * sizeof *chunk.offsets);
    for (; n < max_count && sorted[n]->topic == chunk.topic; n++) {
        const struct offset_row *row = sorted[n];
        chunk.offsets[n] = (struct snapshot_offset){
            .partition = (uint64_t)row->partition,
            .leader_epoch = offset_row_leader_epoch(row),
            .offset = row->offset,
            .commit_ms = offset_row_commit_ms(row),
            .expire_ms = offset_row_expire_ms(row),
            .version = offset_row_version(row),
            .metadata = offset_row_metadata(row),
            .authority = offset_row_authority(row),
            .series = offset_row_series(row),
        };
    }
    chunk.offsets_count = (int32_t)n;
    put(e, SNAPSHOT_OFFSETS, &chunk);
    return n;
}

static void put_members(struct encoding *e, const struct group *group)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        put_member(e, group, group->members[i]);
        if (group->consumer != NULL) {
            struct snapshot_consumer_member row = consumer_member_row(group->members[i], &e->arena);
            put(e, SNAPSHOT_CONSUMER_MEMBER, &row);
        }
    }
}

static void put_group(struct encoding *e, const struct group *group)
{
    const struct group_shards *shards = group_shards_of(group);
    struct ranges granted = {shards->granted.ranges, shards->granted.count};
    struct ranges started = {shards->started.ranges, shards->started.count};
    struct snapshot_group row = {
        .id = group->id,
        .name = group->name,
        .creator = group->creator,
        .version = group->version,
        .generation = group->generation,
        .protocol_type = group_protocol_type(group),
        .protocol_name = group_protocol_name(group),
        .empty_since_ms = group_ext(group)->empty_since_ms,
        .retained_since_ms = group_ext(group)->retained_since_ms,
        .has_assignment = group->has_assignment,
        .is_changed = group->is_changed,
        .had_workers = group->had_workers,
        .began_empty_ms = group_ext(group)->began_empty_ms,
        .was_paused_for_loss = group_ext(group)->was_paused_for_loss,
        .policy = (struct policy_rule *)(uintptr_t)group_policy_all(group).at,
        .policy_count = group_policy_all(group).count,
        .seek = (struct seek_state *)(uintptr_t)group_seek_of(group),
        .seek_count = group_seek_of(group) != NULL,
        .leader = group_ext(group)->leader,
        .start = (int8_t)shards->start,
        .has_started_latest = shards->has_started_latest,
        .granted = ranges_write(&e->arena, granted.at, granted.count),
        .granted_count = granted.count,
        .started = ranges_write(&e->arena, started.at, started.count),
        .started_count = started.count,
        .cutover_stage = group_cutover_of(group)->stage,
        .transacts = group_cutover_of(group)->transacts,
        .since = group_cutover_of(group)->since,
        .changed = group_cutover_of(group)->changed,
        .erased = group_cutover_of(group)->erased,
        .reset = group_cutover_of(group)->reset,
        .mirrored = group_cutover_of(group)->mirrored,
        .mirrored_ms = group_cutover_of(group)->mirrored_ms,
    };
    put(e, SNAPSHOT_GROUP, &row);
    if (group->consumer != NULL) {
        put_consumer_group(e, group->consumer);
    }
    put_members(e, group);
    for (int32_t i = 0; i < group->pending_count; i++) {
        struct snapshot_pending pending = {
            .member_id = group_ext(group)->pending[i].member_id,
            .session_timeout_ms = group_ext(group)->pending[i].session_timeout_ms,
        };
        put(e, SNAPSHOT_PENDING, &pending);
    }
    for (int32_t i = 0; i < rebalance_history_count(group); i++) {
        struct snapshot_rebalance rebalance = {rebalance_history_encoded(group, i, &e->arena)};
        put(e, SNAPSHOT_REBALANCE, &rebalance);
    }
    const struct offset_row **sorted = offsets_sorted(&group->offsets, &e->arena);
    for (uint32_t i = 0; i < group->offsets.count;) {
        i += put_offsets_of_topic(e, &sorted[i], group->offsets.count - i);
    }
    arena_reset(&e->arena, ARENA_RETAINED_BYTES);
}

static int compare_ids(const void *a, const void *b)
{
    const struct group *left = *(const void *const *)a;
    const struct group *right = *(const void *const *)b;
    return (left->id > right->id) - (left->id < right->id);
}

static void put_groups(struct encoding *e, const struct cow_array *cow_array)
{
    const void **groups = memory_new((cow_array->used + 1) * sizeof *groups);
    size_t count = cow_array_list(cow_array, groups);
    qsort(groups, count, sizeof *groups, compare_ids);
    for (size_t i = 0; i < count; i++) {
        put_group(e, groups[i]);
    }
    free(groups);
}

static void put_staged(struct encoding *e, const struct staged *staged)
{
    struct snapshot_staged row = {
        .id = staged->id,
        .group = staged->group,
        .body = span_of(staged->body, staged->len),
    };
    put(e, SNAPSHOT_STAGED, &row);
}

static void put_quota(struct encoding *e, struct quotas_row quota)
{
    struct snapshot_quota row = {.id = quota.id,
                                 QUOTA_ENTITY_FIELDS(&quota.entity),
                                 .values = quota.values,
                                 .values_count = QUOTA_KEYS};
    put(e, SNAPSHOT_QUOTA, &row);
}

void state_encode(void *frozen, struct buf *out)
{
    const struct snapshot_view *view = frozen;
    struct encoding e = {.out = out};
    size_t start = out->len;
    arena_init(&e.arena, SIZE_MAX);
    buf_append(out, SNAPSHOT_MAGIC, SNAPSHOT_MAGIC_BYTES);
    buf_put_u8(out, SNAPSHOT_VERSION);
    put_header(&e, view);
    for (size_t i = 0; i < view->nodes_count; i++) {
        struct snapshot_node row = {.id = view->nodes[i]->id,
                                    .registration = view->nodes[i]->registration};
        put(&e, SNAPSHOT_NODE, &row);
    }
    for (size_t i = 0; i < view->users_count; i++) {
        put_user(&e, *view->users[i]);
    }
    if (view->kafka != NULL) {
        put(&e, SNAPSHOT_KAFKA_CLUSTER, &(struct snapshot_kafka_cluster){view->kafka->body});
    }
    for (size_t i = 0; i < view->topics_count; i++) {
        put_topic(&e, view->topics[i]);
    }
    put_groups(&e, &view->groups);
    for (size_t i = 0; i < view->staged_count; i++) {
        put_staged(&e, view->staged[i]);
    }
    for (int32_t i = 0; i < view->acls_count; i++) {
        put(&e, SNAPSHOT_ACL, &(struct snapshot_acl){ACL_FIELDS(&view->acls[i]->acl)});
    }
    for (size_t i = 0; i < view->quotas_count; i++) {
        put_quota(&e, *view->quotas[i]);
    }
    for (size_t i = 0; i < view->routes_count; i++) {
        const struct group_route *route = view->routes[i];
        put(&e, SNAPSHOT_GROUP_ROUTE,
            &(struct snapshot_group_route){route->id, route->name, route->kind, route->starts});
    }
    struct snapshot_end end = {
        .rows = e.rows,
        .hash = (int64_t)view->totals.hash,
        .checksum = (int64_t)hash_of_span(span_of(out->data + start, out->len - start)),
    };
    put(&e, SNAPSHOT_END, &end);
    arena_close(&e.arena);
}
