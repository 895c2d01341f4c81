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
    int32_t requests_count;
    int32_t left; /* brokers that have yet to finish */
    void (*done)(void *ctx);
    void *ctx;
};

struct offset_query *offset_query_new(struct server *server,
                                      struct kafka_client *kafka,
                                      int32_t ranges,
                                      int32_t capacity)
{
    struct query_state *state = memory_new(sizeof *state);
    *state = (struct query_state){.query.capacity = capacity, .server = server, .kafka = kafka};
    arena_init(&state->arena, SIZE_MAX);
    state->query.ranges =
        arena_alloc_raw(&state->arena, (size_t)ranges * sizeof *state->query.ranges);
    state->next_part = arena_alloc_raw(&state->arena, (size_t)capacity * sizeof *state->next_part);
    return &state->query;
}

void offset_query_free(struct offset_query *query)
{
    struct query_state *state = (struct query_state *)query;
    if (state == NULL) {
        return;
    }
    if (state->metadata != NULL) {
        kafka_request_free(state->metadata);
    }
    for (int32_t i = 0; i < state->requests_count; i++) {
        if (state->requests[i].req != NULL) {
            kafka_request_free(state->requests[i].req);
        }
    }
    table_close(&state->by_name);
    arena_close(&state->arena);
    free(state);
}

int32_t offset_query_add(struct offset_query *query,
                         const struct topic *topic,
                         int32_t first,
                         int32_t end)
{
    struct query_state *state = (struct query_state *)query;
    int32_t count = min(end - first, query->capacity);
    if (query->ranges_count == 0 || query->ranges[query->ranges_count - 1].topic != topic->id) {
        struct offset_query_range *range = &query->ranges[query->ranges_count++];
        *range = (struct offset_query_range){.topic = topic->id,
                                             .name = arena_copy(&state->arena, topic->name),
                                             .uuid = topic->uuid,
                                             .parts = state->next_part};
        table_put(&state->by_name, key_hash(range->name), range);
    }
    for (int32_t i = 0; i < count; i++) {
        *state->next_part++ = (struct offset_query_partition){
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

static struct offset_query_range *range_of(const struct query_state *state, struct span name)
{
    return table_find(&state->by_name, key_hash(name), has_name, &name);
}

static int compare_part(const void *key, const void *item)
{
    int32_t a = *(const int32_t *)key;
    int32_t b = ((const struct offset_query_partition *)item)->partition;
    if (a == b) {
        return 0;
    }
    return a < b ? -1 : 1;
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
    if (range == NULL || range->topic != topic->id) {
        return NULL;
    }
    return part_of(range, partition);
}

/* ---- ListOffsets ---- */

static void ask_leader(struct leader_request *leader);

static void store_offset(const struct leader_request *leader,
                         struct offset_query_partition *part,
                         const struct list_offsets_response_partition *reported)
{
    /* Ignore a partition that this broker was not asked for, that it repeats, or that has failed
     * for an earlier timestamp. */
    if (part->leader != leader->broker_id || part->known != leader->time) {
        return;
    }
    if (reported->error_code != KAFKA_NONE) {
        part->error = reported->error_code;
        return;
    }
    /* A real time may have no record after it, but every log has a start and an end. */
    const struct offset_query *query = &leader->owner->query;
    bool is_real_time = query->times[leader->time] >= 0;
    if (reported->offset < 0 && !is_real_time) {
        return;
    }

    part->offsets[part->known++] = reported->offset;
    if (part->known == query->times_count) {
        part->error = KAFKA_NONE;
    }
}

static void handle_offsets(const struct leader_request *leader,
                           const struct list_offsets_response *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_query_range *range = range_of(leader->owner, response->topics[i].name);
        for (int32_t k = 0; range != NULL && k < response->topics[i].partitions_count; k++) {
            const struct list_offsets_response_partition *reported =
                &response->topics[i].partitions[k];
            struct offset_query_partition *part = part_of(range, reported->partition_index);
            if (part != NULL) {
                store_offset(leader, part, reported);
            }
        }
    }
}

static void on_offsets(void *ctx, struct kafka_request *req)
{
    struct leader_request *leader = ctx;
    struct query_state *state = leader->owner;
    bool has_responded = req->response != NULL;
    if (has_responded) {
        handle_offsets(leader, req->response);
        leader->time++;
    }
    kafka_request_free(req);
    leader->req = NULL;

    if (has_responded && leader->time < state->query.times_count) {
        ask_leader(leader);
        return;
    }
    state->left--;
    if (state->left == 0) {
        state->done(state->ctx);
    }
}

static void ask_leader(struct leader_request *leader)
{
    const struct offset_query *query = &leader->owner->query;
    for (int32_t i = 0; i < leader->parts_count; i++) {
        leader->partitions[i].timestamp = query->times[leader->time];
    }
    leader->request.replica_id = -1;
    leader->request.isolation_level = query->is_read_committed ? 1 : 0;
    leader->request.timeout_ms = (int32_t)query->timeout_ms;
    leader->req = kafka_request_new(leader->owner->kafka, API_ListOffsets);
    leader->req->request = &leader->request;
    leader->req->min_version = 1; /* the first that returns a single offset */
    leader->req->timeout_ms = query->timeout_ms;
    kafka_request_send(leader->req, leader->broker_id, on_offsets, leader);
}

/* ---- Metadata ---- */

static struct leader_request *leader_of(const struct query_state *state,
                                        const struct kafka_cluster *known,
                                        int32_t broker_id)
{
    const struct record_kafka_broker *broker = kafka_cluster_broker(known, broker_id);
    return broker == NULL ? NULL : &state->requests[broker - known->record.brokers];
}

static void handle_leaders(struct query_state *state,
                           const struct kafka_cluster *known,
                           const struct metadata_response_topic *reported)
{
    const struct offset_query_range *range = range_of(state, reported->name);
    if (range == NULL) {
        return;
    }

    /* The error stays with the partitions for which no leader is found below. */
    bool is_same = uuid_equal(range->uuid, reported->topic_id);
    int16_t error = reported->error_code;
    if (error == KAFKA_NONE) {
        error = is_same ? KAFKA_LEADER_NOT_AVAILABLE : KAFKA_UNKNOWN_TOPIC_ID;
    }
    for (int32_t i = 0; i < range->count; i++) {
        range->parts[i].error = error;
    }

    for (int32_t i = 0; is_same && i < reported->partitions_count; i++) {
        struct offset_query_partition *part =
            part_of(range, reported->partitions[i].partition_index);
        struct leader_request *leader = leader_of(state, known, reported->partitions[i].leader_id);
        bool needs_leader = part != NULL && part->leader < 0;
        if (needs_leader && leader != NULL) {
            leader->broker_id = reported->partitions[i].leader_id;
            part->leader = leader->broker_id;
            part->leader_epoch = reported->partitions[i].leader_epoch;
            part->error = KAFKA_REQUEST_TIMED_OUT; /* until the leader responds */
            leader->parts_count++;
        }
    }
}

static void add_part(struct query_state *state,
                     struct leader_request *leader,
                     const struct offset_query_range *range,
                     const struct offset_query_partition *part)
{
    struct list_offsets_request *request = &leader->request;
    if (request->topics == NULL) {
        size_t count = (size_t)leader->parts_count;
        request->topics = arena_alloc_raw(&state->arena, count * sizeof *request->topics);
        leader->partitions = arena_alloc_raw(&state->arena, count * sizeof *leader->partitions);
        leader->next = leader->partitions;
    }
    if (request->topics_count == 0 ||
        request->topics[request->topics_count - 1].name.data != range->name.data) {
        request->topics[request->topics_count++] =
            (struct list_offsets_request_topic){.name = range->name, .partitions = leader->next};
    }
    request->topics[request->topics_count - 1].partitions_count++;
    *leader->next++ = (struct list_offsets_request_partition){
        .partition_index = part->partition, .current_leader_epoch = part->leader_epoch};
}

/* Counts each broker's partitions, fills a request of that size for each, and sends them. */
static void ask_leaders(struct query_state *state,
                        const struct kafka_cluster *known,
                        const struct metadata_response *response)
{
    state->requests_count = known->record.brokers_count;
    state->requests =
        arena_alloc(&state->arena, (size_t)state->requests_count * sizeof *state->requests);
    for (int32_t i = 0; i < response->topics_count; i++) {
        handle_leaders(state, known, &response->topics[i]);
    }
    for (int32_t i = 0; i < state->query.ranges_count; i++) {
        const struct offset_query_range *range = &state->query.ranges[i];
        for (int32_t k = 0; k < range->count; k++) {
            if (range->parts[k].leader >= 0) {
                add_part(state, leader_of(state, known, range->parts[k].leader), range,
                         &range->parts[k]);
            }
        }
    }
    for (int32_t i = 0; i < state->requests_count; i++) {
        if (state->requests[i].parts_count > 0) {
            state->requests[i].owner = state;
            state->left++;
            ask_leader(&state->requests[i]);
        }
    }
}

static void request_leaders(struct query_state *state);

static void on_metadata(void *ctx, struct kafka_request *req)
{
    struct query_state *state = ctx;
    const struct kafka_cluster *known = kafka_cluster_of(driver_state(&state->server->driver));
    if (req->response != NULL && known != NULL) {
        ask_leaders(state, known, req->response);
    }
    bool retries = req->error == UPSTREAM_ERROR_TIMEOUT && !state->is_retry;
    kafka_request_free(req);
    state->metadata = NULL;
    if (retries) {
        state->is_retry = true;
        request_leaders(state);
    } else if (state->left == 0) {
        state->done(state->ctx);
    }
}

static void request_leaders(struct query_state *state)
{
    const struct offset_query *query = &state->query;
    state->metadata = kafka_request_new(state->kafka, API_Metadata);
    state->metadata->min_version = 10; /* the first with topic ids */
    state->metadata->timeout_ms = query->timeout_ms;
    struct metadata_request *request = state->metadata->request;
    request->allow_auto_topic_creation = false;
    request->topics_count = query->ranges_count;
    request->topics =
        arena_alloc(&state->arena, (size_t)query->ranges_count * sizeof *request->topics);
    for (int32_t i = 0; i < query->ranges_count; i++) {
        request->topics[i].name = query->ranges[i].name;
    }
    kafka_request_send_any(state->metadata, on_metadata, state);
}

void offset_query_begin(struct offset_query *query, void (*done)(void *ctx), void *ctx)
{
    struct query_state *state = (struct query_state *)query;
    state->done = done;
    state->ctx = ctx;
    request_leaders(state);
}
