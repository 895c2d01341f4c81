/* A query has at most METADATA_SYNC_QUERY_PARTS partitions, so no step needs to yield. */
#include "server/gateway/metadata/offset_query.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/containers/key_hash.h"
#include "server/core/containers/table.h"
#include "server/core/state/kafka_cluster.h"

/* The partitions that one broker leads. */
struct leader_request {
    struct query_state *owner;
    struct kafka_request *req; /* NULL: none in flight */
    int32_t broker_id;
    int32_t parts_count;
    int32_t time; /* current index into query.times */
    struct list_offsets_request request;
    struct list_offsets_request_partition *next; /* while the request is filled */
    struct list_offsets_request_partition *partitions;
};

struct query_state {
    struct offset_query query; /* must be the first field */
    struct server *server;
    struct kafka_client *kafka;
    struct arena arena;
    struct table by_name;                     /* struct offset_query_range */
    struct offset_query_partition *next_part; /* the first unused one */
    struct kafka_request *metadata;
    bool is_retry;                   /* Metadata is retried once after a timeout */
    struct leader_request *requests; /* one per known broker */
    int32_t calls_count, left;
    void (*done)(void *ctx);
    void *ctx;
};

struct offset_query *offset_query_new(struct server *server,
                                      struct kafka_client *kafka,
                                      int32_t ranges,
                                      int32_t capacity)
{
    struct query_state *q = memory_new(sizeof *q);
    *q = (struct query_state){.query.capacity = capacity, .server = server, .kafka = kafka};
    arena_init(&q->arena, SIZE_MAX);
    q->query.ranges = arena_alloc_raw(&q->arena, (size_t)ranges * sizeof *q->query.ranges);
    q->next_part = arena_alloc_raw(&q->arena, (size_t)capacity * sizeof *q->next_part);
    return &q->query;
}

void offset_query_free(struct offset_query *query)
{
    struct query_state *q = (struct query_state *)query;
    if (q == NULL) {
        return;
    }
    if (q->metadata != NULL) {
        kafka_request_free(q->metadata);
    }
    for (int32_t i = 0; i < q->calls_count; i++) {
        if (q->requests[i].req != NULL) {
            kafka_request_free(q->requests[i].req);
        }
    }
    table_close(&q->by_name);
    arena_close(&q->arena);
    free(q);
}

int32_t offset_query_add(struct offset_query *query,
                         const struct topic *topic,
                         int32_t first,
                         int32_t end)
{
    struct query_state *q = (struct query_state *)query;
    int32_t count = min(end - first, query->capacity);
    if (query->ranges_count == 0 || query->ranges[query->ranges_count - 1].topic != topic->id) {
        struct offset_query_range *range = &query->ranges[query->ranges_count++];
        *range = (struct offset_query_range){.topic = topic->id,
                                             .name = arena_copy(&q->arena, topic->name),
                                             .uuid = topic->uuid,
                                             .parts = q->next_part};
        table_put(&q->by_name, key_hash(range->name), range);
    }
    for (int32_t i = 0; i < count; i++) {
        *q->next_part++ = (struct offset_query_partition){
            .partition = first + i, .leader = -1, .error = KAFKA_REQUEST_TIMED_OUT};
    }
    query->ranges[query->ranges_count - 1].count += count;
    query->capacity -= count;
    return count;
}

static bool has_name(const void *item, const void *key)
{
    return span_equal(((const struct offset_query_range *)item)->name, *(const struct span *)key);
}

static struct offset_query_range *range_of(const struct query_state *q, struct span name)
{
    return table_find(&q->by_name, key_hash(name), has_name, &name);
}

static int compare_part(const void *key, const void *item)
{
    int32_t a = *(const int32_t *)key;
    int32_t b = ((const struct offset_query_partition *)item)->partition;
    return (a > b) - (a < b);
}

static struct offset_query_partition *part_of(const struct offset_query_range *range,
                                              int32_t partition)
{
    return bsearch(&partition, range->parts, (size_t)range->count, sizeof *range->parts,
                   compare_part);
}

const struct offset_query_partition *offset_query_find(const struct offset_query *query,
                                                       const struct topic *topic,
                                                       int32_t partition)
{
    const struct offset_query_range *range =
        range_of((const struct query_state *)query, topic->name);
    return range == NULL || range->topic != topic->id ? NULL : part_of(range, partition);
}

/* ---- ListOffsets ---- */

static void send_call(struct leader_request *req);

static void handle_offsets(const struct leader_request *req,
                           const struct list_offsets_response *response)
{
    const struct offset_query *query = &req->owner->query;
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_query_range *range = range_of(req->owner, response->topics[i].name);
        for (int32_t k = 0; range != NULL && k < response->topics[i].partitions_count; k++) {
            const struct list_offsets_response_partition *reported =
                &response->topics[i].partitions[k];
            struct offset_query_partition *part = part_of(range, reported->partition_index);
            if (part == NULL || part->leader != req->broker_id || part->known != req->time) {
                continue;
            }
            if (reported->error_code != KAFKA_NONE) {
                part->error = reported->error_code;
            } else if (reported->offset >= 0 || query->times[req->time] >= 0) {
                part->offsets[part->known++] = reported->offset;
                part->error = part->known == query->times_count ? KAFKA_NONE : part->error;
            }
        }
    }
}

static void on_offsets(void *ctx, struct kafka_request *req)
{
    struct leader_request *leader = ctx;
    struct query_state *q = leader->owner;
    bool has_responded = req->response != NULL;
    if (has_responded) {
        handle_offsets(leader, req->response);
    }
    kafka_request_free(req);
    leader->req = NULL;
    if (has_responded && ++leader->time < q->query.times_count) {
        send_call(leader);
    } else if (--q->left == 0) {
        q->done(q->ctx);
    }
}

static void send_call(struct leader_request *req)
{
    const struct offset_query *query = &req->owner->query;
    for (int32_t i = 0; i < req->parts_count; i++) {
        req->partitions[i].timestamp = query->times[req->time];
    }
    req->request.replica_id = -1;
    req->request.isolation_level = query->is_read_committed ? 1 : 0;
    req->request.timeout_ms = (int32_t)query->timeout_ms;
    req->req = kafka_request_new(req->owner->kafka, API_ListOffsets);
    req->req->request = &req->request;
    req->req->min_version = 1;
    req->req->timeout_ms = query->timeout_ms;
    kafka_request_send(req->req, req->broker_id, on_offsets, req);
}

/* ---- Metadata ---- */

static struct leader_request *call_of(const struct query_state *q,
                                      const struct kafka_cluster *known,
                                      int32_t broker_id)
{
    const struct record_kafka_broker *broker = kafka_cluster_broker(known, broker_id);
    return broker == NULL ? NULL : &q->requests[broker - known->record.brokers];
}

static void handle_leaders(struct query_state *q,
                           const struct kafka_cluster *known,
                           const struct metadata_response_topic *reported)
{
    const struct offset_query_range *range = range_of(q, reported->name);
    if (range == NULL) {
        return;
    }
    bool is_same = uuid_equal(range->uuid, reported->topic_id);
    int16_t error = is_same ? KAFKA_LEADER_NOT_AVAILABLE : KAFKA_UNKNOWN_TOPIC_ID;
    for (int32_t i = 0; i < range->count; i++) {
        range->parts[i].error = reported->error_code != KAFKA_NONE ? reported->error_code : error;
    }
    for (int32_t i = 0; is_same && i < reported->partitions_count; i++) {
        struct offset_query_partition *part =
            part_of(range, reported->partitions[i].partition_index);
        struct leader_request *req = call_of(q, known, reported->partitions[i].leader_id);
        if (part != NULL && part->leader < 0 && req != NULL) {
            part->leader = req->broker_id = reported->partitions[i].leader_id;
            part->leader_epoch = reported->partitions[i].leader_epoch;
            part->error = KAFKA_REQUEST_TIMED_OUT;
            req->parts_count++;
        }
    }
}

static void add_part(struct query_state *q,
                     struct leader_request *req,
                     const struct offset_query_range *range,
                     const struct offset_query_partition *part)
{
    struct list_offsets_request *request = &req->request;
    if (request->topics == NULL) {
        size_t count = (size_t)req->parts_count;
        request->topics = arena_alloc_raw(&q->arena, count * sizeof *request->topics);
        req->next = req->partitions = arena_alloc_raw(&q->arena, count * sizeof *req->next);
    }
    if (request->topics_count == 0 ||
        request->topics[request->topics_count - 1].name.data != range->name.data) {
        request->topics[request->topics_count++] =
            (struct list_offsets_request_topic){.name = range->name, .partitions = req->next};
    }
    request->topics[request->topics_count - 1].partitions_count++;
    *req->next++ = (struct list_offsets_request_partition){
        .partition_index = part->partition, .current_leader_epoch = part->leader_epoch};
}

static void send_calls(struct query_state *q,
                       const struct kafka_cluster *known,
                       const struct metadata_response *response)
{
    q->calls_count = known->record.brokers_count;
    q->requests = arena_alloc(&q->arena, (size_t)q->calls_count * sizeof *q->requests);
    for (int32_t i = 0; i < response->topics_count; i++) {
        handle_leaders(q, known, &response->topics[i]);
    }
    for (int32_t i = 0; i < q->query.ranges_count; i++) {
        const struct offset_query_range *range = &q->query.ranges[i];
        for (int32_t k = 0; k < range->count; k++) {
            if (range->parts[k].leader >= 0) {
                add_part(q, call_of(q, known, range->parts[k].leader), range, &range->parts[k]);
            }
        }
    }
    for (int32_t i = 0; i < q->calls_count; i++) {
        if (q->requests[i].parts_count > 0) {
            q->requests[i].owner = q;
            q->left++;
            send_call(&q->requests[i]);
        }
    }
}

static void request_leaders(struct query_state *q);

static void on_metadata(void *ctx, struct kafka_request *req)
{
    struct query_state *q = ctx;
    const struct kafka_cluster *known = kafka_cluster_of(driver_state(&q->server->driver));
    if (req->response != NULL && known != NULL) {
        send_calls(q, known, req->response);
    }
    bool retries = req->error == UPSTREAM_ERROR_TIMEOUT && !q->is_retry;
    kafka_request_free(req);
    q->metadata = NULL;
    if (retries) {
        q->is_retry = true;
        request_leaders(q);
    } else if (q->left == 0) {
        q->done(q->ctx);
    }
}

static void request_leaders(struct query_state *q)
{
    const struct offset_query *query = &q->query;
    q->metadata = kafka_request_new(q->kafka, API_Metadata);
    q->metadata->min_version = 10;
    q->metadata->timeout_ms = query->timeout_ms;
    struct metadata_request *request = q->metadata->request;
    request->allow_auto_topic_creation = false;
    request->topics_count = query->ranges_count;
    request->topics = arena_alloc(&q->arena, (size_t)query->ranges_count * sizeof *request->topics);
    for (int32_t i = 0; i < query->ranges_count; i++) {
        request->topics[i].name = query->ranges[i].name;
    }
    kafka_request_send_any(q->metadata, on_metadata, q);
}

void offset_query_begin(struct offset_query *query, void (*done)(void *ctx), void *ctx)
{
    struct query_state *q = (struct query_state *)query;
    q->done = done;
    q->ctx = ctx;
    request_leaders(q);
}
