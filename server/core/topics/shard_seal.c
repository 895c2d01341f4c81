/* ShardSplit, ShardMerge and ShardSeal. All three end active shards; a split gives its shard two
 * children, and a merge gives its two shards one. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/request/change_set.h"
#include "server/core/state/state_size.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/lineage_walk.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/shard_requests.h"
#include "server/core/topics/topics.h"

/* How many shards a request takes, and how many children they get. */
struct kind {
    const char *event;
    int32_t min_count;
    int32_t max_count;
    int32_t children;
    const char *usage;
};

static const struct kind *kind_of(const struct request *req)
{
    static const struct kind split = {
        .event = "shard_split",
        .min_count = 1,
        .max_count = 1,
        .children = 2,
        .usage = "A split takes one shard.",
    };
    static const struct kind merge = {
        .event = "shard_merged",
        .min_count = 2,
        .max_count = 2,
        .children = 1,
        .usage = "A merge takes two shards.",
    };
    static const struct kind seal = {
        .event = "shard_sealed",
        .min_count = 1,
        .max_count = INT32_MAX,
        .children = 0,
        .usage = "Specify at least one shard.",
    };
    switch (req->api_key) {
        case SHARD_REQUEST_ShardSplit:
            return &split;
        case SHARD_REQUEST_ShardMerge:
            return &merge;
        default:
            return &seal;
    }
}

static int by_partition(const void *a, const void *b)
{
    const struct record_shard_end *x = a;
    const struct record_shard_end *y = b;
    if (x->partition == y->partition) {
        return 0;
    }
    return x->partition < y->partition ? -1 : 1;
}

/* Validates one shard of the request and fills in [out]. */
static struct request_error check_shard(struct request *req,
                                        const struct topic *topic,
                                        const struct shard_request_end *requested,
                                        struct record_shard_end *out)
{
    int32_t partition;
    struct request_error failure = shard_requests_find_active(req, topic, requested, &partition);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    int64_t end = requested->end_offset;
    if (end == -1) {
        end = lineage_shard(topic, partition)->end; /* as last reported */
    }
    if (end < 0) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The end of partition %" PRId32
            " has not been reported. Specify its end offset, which is the offset after the last "
            "record.",
            partition);
    }
    if (requested->is_retired && topic_high_offset(topic, partition) > 0) {
        return response_format_error(
            req, KAFKA_OPERATION_NOT_ATTEMPTED,
            "A group has worked on partition %" PRId32
            ", so it cannot be retired at once. Omit \"retired\", which is for imports.",
            partition);
    }
    *out = (struct record_shard_end){
        .partition = (uint64_t)partition, .end = end, .is_retired = requested->is_retired};
    return REQUEST_ERROR_NONE;
}

/* How many of the request's children can take the number of a deleted shard. */
static int32_t count_reused(const struct coordinator *c, const struct shard_request *request)
{
    const struct topic *topic = state_topic(c->state, request->topic);
    int64_t stamp_ms = state_totals(c->state)->stamp_ms;
    return request->children_count -
           shard_names_partitions_needed(topic, request->children_count, stamp_ms);
}

static struct request_error check_children(struct coordinator *c,
                                           struct request *req,
                                           const struct topic *topic,
                                           int32_t children)
{
    const struct shard_request *request = req->body;
    int32_t names = topic->labels == NULL ? 0 : children;
    int64_t labels_bytes = 0;
    if (request->children_count != names) {
        return response_format_error(req, KAFKA_INVALID_REQUEST,
                                     "In a topic with %s shards this request takes %" PRId32
                                     " names of children, not %" PRId32 ".",
                                     topic->labels == NULL ? "numbered" : "named", names,
                                     request->children_count);
    }
    struct request_error failure = shard_requests_check_names(req, request->children, names);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    for (int32_t i = 0; i < names; i++) {
        labels_bytes += STATE_SIZE_LABEL + (int64_t)request->children[i].len;
    }

    int32_t growth = children - count_reused(c, request);
    if (growth > LIMIT_PARTITIONS - topic->partitions_count) {
        return response_format_error(
            req, KAFKA_INVALID_PARTITIONS,
            "A topic has at most %d partitions, sealed and retired ones included.",
            LIMIT_PARTITIONS);
    }
    if (children == 0) {
        return REQUEST_ERROR_NONE;
    }
    return topics_reserve(c, req, topic->name, growth, labels_bytes);
}

/* Checks the request and fills in [record]. */
static struct request_error check(struct coordinator *c,
                                  struct request *req,
                                  struct record_shards_sealed *record)
{
    const struct shard_request *request = req->body;
    const struct kind *kind = kind_of(req);
    const struct topic *topic = NULL;
    int32_t count = request->shards_count;
    struct request_error failure = topics_find_own(c, request->topic, &topic);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    if (count < kind->min_count || count > kind->max_count) {
        return (struct request_error){KAFKA_INVALID_REQUEST, span_from_cstr(kind->usage)};
    }

    record->topic = topic->id;
    record->children = kind->children;
    record->shards = arena_alloc(req->arena, (size_t)count * sizeof *record->shards);
    record->shards_count = count;
    for (int32_t i = 0; i < count; i++) {
        failure = check_shard(req, topic, &request->shards[i], &record->shards[i]);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
    }

    /* Apply requires ascending partitions. Sorting also puts duplicates side by side. */
    qsort(record->shards, (size_t)count, sizeof *record->shards, by_partition);
    for (int32_t i = 1; i < count; i++) {
        if (record->shards[i].partition == record->shards[i - 1].partition) {
            return response_format_error(req, KAFKA_INVALID_REQUEST,
                                         "The request lists partition %" PRIu64 " more than once.",
                                         record->shards[i].partition);
        }
    }
    return check_children(c, req, topic, kind->children);
}

/* Formats partitions and end offsets for the log as "3@100,4@20", truncating a long list. */
static const char *list(struct request *req, const struct record_shards_sealed *record)
{
    enum { BYTES = 160, WORD = 48 };
    char *text = arena_alloc(req->arena, BYTES);
    int len = 0;
    for (int32_t i = 0; i < record->shards_count && len < BYTES - WORD; i++) {
        len += snprintf(text + len, (size_t)(BYTES - len), "%s%" PRIu64 "@%" PRId64,
                        i == 0 ? "" : ",", record->shards[i].partition, record->shards[i].end);
    }
    return text;
}

/* ---- Repeated requests ---- */

/* Returns the partition if it has ended as [requested] says, and has [children]. Otherwise -1. */
static int32_t find_ended(const struct topic *topic,
                          const struct shard_request_end *requested,
                          int32_t children)
{
    int32_t partition = requested->partition;
    if (!span_is_null(requested->name)) {
        partition = shard_names_find(topic, requested->name);
    }
    if (partition < 0 || partition >= topic->partitions_count) {
        return -1;
    }
    const struct shard *shard = lineage_shard(topic, partition);
    bool has_end = requested->end_offset == -1 || requested->end_offset == shard->end;
    return has_end && shard->children_count == children ? partition : -1;
}

/* Fills in the partitions of the children that the request names, or else of those of [parent].
 * Returns false if one does not exist. */
static bool find_children(struct request *req,
                          const struct topic *topic,
                          int32_t parent,
                          struct shard_response *response)
{
    const struct shard_request *request = req->body;
    if (topic->labels == NULL) {
        struct lineage_index index = lineage_index_build(topic, req->arena);
        response->children = lineage_index_children(&index, parent).at;
        return request->children_count == 0;
    }
    if (request->children_count != response->children_count) {
        return false;
    }
    for (int32_t i = 0; i < request->children_count; i++) {
        response->children[i] = shard_names_find(topic, request->children[i]);
        bool is_duplicate = i > 0 && response->children[i] == response->children[0];
        if (response->children[i] < 0 || is_duplicate) {
            return false;
        }
    }
    return true;
}

static struct shard_response *new_response(struct request *req)
{
    struct shard_response *response = response_new(req, shard_response_schema());
    response->children_count = kind_of(req)->children;
    response->children =
        arena_alloc(req->arena, sizeof *response->children * (size_t)response->children_count);
    return response;
}

/* Returns the response to a split or a merge that the topic has had already, or NULL. */
static const struct shard_response *find_repeated(struct coordinator *c, struct request *req)
{
    const struct shard_request *request = req->body;
    const struct kind *kind = kind_of(req);
    const struct topic *topic = state_topic(c->state, request->topic);
    if (topic == NULL || kind->children == 0 || request->shards_count != kind->min_count) {
        return NULL;
    }
    int32_t parents[SHARD_PARENTS] = {-1, -1};
    for (int32_t i = 0; i < request->shards_count; i++) {
        parents[i] = find_ended(topic, &request->shards[i], kind->children);
        if (parents[i] < 0 || parents[0] == parents[1]) {
            return NULL;
        }
    }

    struct shard_response *response = new_response(req);
    if (!find_children(req, topic, parents[0], response)) {
        return NULL;
    }
    for (int32_t i = 0; i < response->children_count; i++) {
        const struct shard *child = lineage_shard(topic, response->children[i]);
        if (!lineage_has_parent(child, parents[0]) || !lineage_has_parent(child, parents[1])) {
            return NULL;
        }
    }
    return response;
}

/* A client that has lost a response sends its request again: R13 (lost responses). */
static void reject_unless_repeated(struct coordinator *c,
                                   struct request *req,
                                   struct request_error failure)
{
    const struct shard_response *response = find_repeated(c, req);
    if (response != NULL) {
        response_send(c, req, response);
    } else {
        shard_requests_reject(c, req, failure);
    }
}

/* ---- The proposal ---- */

static void seal_done(struct coordinator *c,
                      struct proposal *proposal,
                      const struct apply_result *apply_results,
                      int count)
{
    struct change_set *change_set = proposal->data;
    struct request *req = proposal->req;
    int16_t error = apply_results[0].error;
    change_set_log(change_set, apply_results, count);
    change_set_free(change_set);
    if (error == KAFKA_NONE) {
        c->counters.shards_sealed++;
    }
    if (req == NULL) {
        return;
    }
    if (error == KAFKA_REBALANCE_IN_PROGRESS) {
        request_dispatch(c, req); /* another request has taken the reusable numbers */
        return;
    }
    if (error != KAFKA_NONE) {
        reject_unless_repeated(c, req, shard_requests_conflict(error));
        return;
    }

    /* No later proposal has been applied yet, so the topic has the children. */
    const struct shard_request *request = req->body;
    const struct topic *topic = state_topic(c->state, request->topic);
    struct shard_response *response = new_response(req);
    for (int32_t i = 0; i < response->children_count; i++) {
        if (request->children_count > 0) {
            response->children[i] = shard_names_find(topic, request->children[i]);
        } else {
            response->children[i] = (int32_t)apply_results[0].id + i;
        }
    }
    response_send(c, req, response);
}

/* If a child takes the name of a deleted shard, apply visits the whole topic to unlink that. */
static int64_t apply_cost(const struct coordinator *c, const struct shard_request *request)
{
    const struct topic *topic = state_topic(c->state, request->topic);
    return request->children_count > 0 ? topic->partitions_count : 0;
}

void shard_seal_handle(struct coordinator *c, struct request *req)
{
    const struct shard_request *request = req->body;
    struct record_shards_sealed record = {.topic = 0};
    struct request_error failure = check(c, req, &record);
    if (failure.error != KAFKA_NONE) {
        reject_unless_repeated(c, req, failure);
        return;
    }

    if (costly_writes_delay(c, req, apply_cost(c, request))) {
        return;
    }

    /* Children with names need another type of record. */
    struct record_shards_resharded named = {
        .topic = record.topic,
        .shards = record.shards,
        .shards_count = record.shards_count,
        .children = request->children,
        .children_count = request->children_count,
        .reused = count_reused(c, request),
    };
    enum record_type type = RECORD_SHARDS_SEALED;
    const void *chosen = &record;
    if (request->children_count > 0) {
        type = RECORD_SHARDS_RESHARDED;
        chosen = &named;
    }

    struct change_set *change_set = change_set_new(c, req, NULL);
    struct change_event event = {AUDIT_UPDATE, kind_of(req)->event, "topic", request->topic};
    change_set_add(change_set, 0, type, chosen, event, "topic=%s shards=%s count=%" PRId32,
                   effect_text(&c->effects, request->topic), list(req, &record),
                   record.shards_count);
    change_set_propose(c, change_set, req, seal_done);
}

void *shard_seal_error(struct request *req, int16_t error)
{
    return shard_requests_error(req, topics_reject_request(error));
}
