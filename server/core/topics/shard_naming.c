/* ShardNames creates, unlists and deletes named shards (state/topic/shard_names.h).
 *
 * Each of these three lists is one batch (shard_batch.h), which is proposed after the one before it
 * has succeeded. req->done counts the applied names, and req->deferred.response accumulates the
 * results. A list that changes nothing proposes an empty entry as a read barrier.
 *
 * Each record of a conditional request carries the version that it expects, and apply checks it. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/read_barrier.h"
#include "server/core/state/topic/label_list.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/latest_lists.h"
#include "server/core/topics/reclaim.h"
#include "server/core/topics/shard_batch.h"
#include "server/core/topics/shard_parents.h"
#include "server/core/topics/shard_requests.h"
#include "server/core/topics/shard_requirements.h"
#include "server/core/topics/topics.h"

static int32_t count_names(const struct shard_names_request *request)
{
    return request->create_count + request->unlist_count + request->remove_count;
}

static struct shard_batch creations_of(const struct shard_names_request *request)
{
    bool has_declarations = request->declarations_count == request->create_count;
    return (struct shard_batch){
        .kind = SHARD_BATCH_CREATE,
        .topic = request->topic,
        .names = request->create,
        .count = request->create_count,
        .declarations =
            has_declarations && request->create_count > 0 ? request->declarations : NULL,
        .requirements = request->requirements_count > 0 ? request->requirements : NULL,
        .weight = request->weight,
    };
}

/* The first list that has not been applied. */
static struct shard_batch current_batch(const struct request *req)
{
    const struct shard_names_request *request = req->body;
    struct shard_batch batch = {.topic = request->topic};
    if (req->done < request->create_count || count_names(request) == 0) {
        batch = creations_of(request);
    } else if (req->done < request->create_count + request->unlist_count) {
        batch.kind = SHARD_BATCH_UNLIST;
        batch.names = request->unlist;
        batch.count = request->unlist_count;
    } else {
        batch.kind = SHARD_BATCH_DELETE;
        batch.names = request->remove;
        batch.count = request->remove_count;
        batch.is_forced = request->force;
    }

    /* It expects the client's version, or the one that the request's earlier lists have led to. */
    const struct shard_names_response *response = req->deferred.response;
    batch.is_conditional = request->is_conditional;
    batch.if_version = (uint64_t)(response->version != 0 ? response->version : request->if_version);
    return batch;
}

/* ---- After apply ---- */

static bool needs_no_creation(const struct shard_batch *batch, const struct topic *topic, int32_t i)
{
    return shard_batch_is_repeated(batch, topic, i) ||
           shard_batch_is_deleted_parent(batch, topic, i);
}

/* Whether name [i] is as the batch wants it. Another request may have interfered. */
static bool has_taken_effect(const struct shard_batch *batch, const struct topic *topic, int32_t i)
{
    if (batch->kind == SHARD_BATCH_CREATE) {
        return needs_no_creation(batch, topic, i);
    }
    if (batch->kind == SHARD_BATCH_UNLIST) {
        return declaration_find_listed(topic, batch->names[i]) < 0;
    }
    return declaration_find_deletable(topic, batch->names[i]) < 0;
}

/* Adds the batch's results to the response. Returns false if a concurrent change was applied first
 * and the batch must be handled again. */
static bool add_to_response(struct request *req,
                            const struct shard_batch *batch,
                            const struct topic *topic,
                            struct shard_names_response *response)
{
    int32_t ending = 0;
    int32_t skipped = 0;
    for (int32_t i = 0; i < batch->count; i++) {
        if (!has_taken_effect(batch, topic, i)) {
            return false;
        }
        if (batch->kind == SHARD_BATCH_CREATE && shard_batch_is_deleted_parent(batch, topic, i)) {
            skipped++;
        }
        bool is_stream = shard_batch_declaration(batch, i)->is_stream;
        int32_t partition = declaration_find(topic, batch->names[i], is_stream);
        response->partition = partition;
        if (partition < 0 || shard_names_phase(topic, partition) != SHARD_ENDING) {
            continue;
        }
        if (is_stream && lineage_shard(topic, partition)->is_stream) {
            continue; /* it is the same shard, which stays deleted */
        }

        ending++;
        /* R26 (names): the name is not free yet, so the new shard was not created. */
        if (batch->kind == SHARD_BATCH_CREATE && response->error_code == KAFKA_NONE) {
            response->error_code = KAFKA_REASSIGNMENT_IN_PROGRESS;
            response->error_message =
                response_text(req,
                              "The shard \"%.*s\" was deleted, and its owner may still work on it. "
                              "Retry when the owner has released it.",
                              RESPONSE_SPAN(batch->names[i]));
        }
    }
    response->ending += ending;
    response->skipped += skipped;
    req->done += batch->count;
    return true;
}

/* Continues after the current batch has been applied without an error. */
static void finish_batch(struct coordinator *c,
                         struct request *req,
                         const struct shard_batch *batch,
                         struct shard_names_response *response)
{
    const struct shard_names_request *request = req->body;
    const struct topic *topic = state_topic(c->state, request->topic);
    if (!add_to_response(req, batch, topic, response)) {
        request_dispatch(c, req); /* the same list again */
        return;
    }
    if (batch->kind == SHARD_BATCH_UNLIST && topic != NULL) {
        latest_lists_note_unlist(c->latest_lists, c->state, topic->id);
    }
    if (req->done < count_names(request)) {
        request_dispatch(c, req); /* the next list */
        return;
    }

    bool is_single_deletion = req->done == 1 && request->remove_count == 1;
    if (is_single_deletion && response->ending == 1) {
        reclaim_await(c, req);
    } else {
        response_send(c, req, response);
    }
}

static void batch_applied(struct coordinator *c,
                          struct proposal *proposal,
                          const struct apply_result *apply_results,
                          int count)
{
    struct apply_result result = shard_batch_settle(c, proposal, apply_results, count);
    struct request *req = proposal->req;
    if (req == NULL) {
        return;
    }

    struct shard_batch batch = current_batch(req);
    struct shard_names_response *response = (void *)(uintptr_t)req->deferred.response;
    shard_batch_warn_of_late_parents(c, batch.topic, &result);
    if (batch.kind == SHARD_BATCH_DELETE) {
        response->deleted += (int32_t)result.id;
    } else if (batch.kind == SHARD_BATCH_UNLIST) {
        response->unlisted += (int32_t)result.id;
    } else {
        response->created += (int32_t)result.id;
        response->relisted += result.relisted;
        response->requirements_changed += result.requirements_changed;
    }

    /* No later proposal has been applied yet, so this is the topic as the batch has left it. */
    uint64_t version = topic_shards_version(state_topic(c->state, batch.topic));
    /* Without a record, apply has not checked the version. */
    bool is_stale = count == 0 && batch.is_conditional && version != batch.if_version;
    if (result.error != KAFKA_NONE || is_stale) {
        request_dispatch(c, req); /* the state has changed since the batch was decided */
        return;
    }
    if (batch.is_conditional) {
        response->version = (int64_t)version;
    }
    finish_batch(c, req, &batch, response);
}

/* ---- The request ---- */

static size_t total_bytes(const struct span *names, int32_t count)
{
    size_t bytes = 0;
    for (int32_t i = 0; i < count; i++) {
        bytes += names[i].len;
    }
    return bytes;
}

static struct request_error check_requirements(const struct coordinator *c, struct request *req)
{
    const struct shard_names_request *request = req->body;
    struct request_error failure = REQUEST_ERROR_NONE;
    for (int32_t i = 0; i < request->requirements_count && failure.error == KAFKA_NONE; i++) {
        failure =
            shard_requirements_check(c, req, request->create[i], request->requirements[i].labels);
    }
    return failure;
}

static int32_t count_labels(const struct shard_names_request *request)
{
    int32_t count = 0;
    for (int32_t i = 0; i < request->requirements_count; i++) {
        struct span list = request->requirements[i].labels;
        struct span label;
        while (label_list_next(&list, &label)) {
            count++;
        }
    }
    return count;
}

static struct request_error check_request(const struct coordinator *c, struct request *req)
{
    const struct shard_names_request *request = req->body;
    if (count_names(request) > LIMIT_SHARD_NAMES) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "A request may have at most %d shards. Nothing was changed. Split the request.",
            LIMIT_SHARD_NAMES);
    }
    if (request->declarations_count != 0 && request->declarations_count != request->create_count) {
        return response_format_error(req, KAFKA_INVALID_REQUEST,
                                     "Each shard to create needs one declaration.");
    }
    size_t bytes = total_bytes(request->create, request->create_count) +
                   total_bytes(request->unlist, request->unlist_count) +
                   total_bytes(request->remove, request->remove_count);
    for (int32_t i = 0; i < request->declarations_count; i++) {
        const struct shard_declaration *declaration = &request->declarations[i];
        bytes += total_bytes(declaration->parents, declaration->parents_count);
    }
    for (int32_t i = 0; i < request->requirements_count; i++) {
        bytes += request->requirements[i].labels.len;
    }
    if (bytes > LIMIT_SHARD_NAMES_BYTES) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The names and labels in a request may total at most %d bytes. Nothing was changed. "
            "Split the request.",
            LIMIT_SHARD_NAMES_BYTES);
    }
    if (count_labels(request) > LIMIT_REQUEST_LABELS) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The shards in a request may require at most %d labels in all. Nothing was changed. "
            "Split the request.",
            LIMIT_REQUEST_LABELS);
    }
    if (request->weight > LIMIT_SHARD_WEIGHT) {
        return response_format_error(req, KAFKA_INVALID_REQUEST, "A weight must be at most %d.",
                                     LIMIT_SHARD_WEIGHT);
    }
    struct request_error failure =
        shard_requests_check_names(req, request->create, request->create_count);
    if (failure.error == KAFKA_NONE) {
        failure = check_requirements(c, req);
    }
    if (failure.error == KAFKA_NONE) {
        failure = shard_requests_check_names(req, request->unlist, request->unlist_count);
    }
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    return shard_requests_check_names(req, request->remove, request->remove_count);
}

/* Whether the request only creates shards that already exist. */
static bool is_done_already(const struct request *req, const struct topic *topic)
{
    const struct shard_names_request *request = req->body;
    bool is_named_topic = topic != NULL && topic->labels != NULL;
    if (!is_named_topic || request->create_count <= 0) {
        return false;
    }
    if (count_names(request) > request->create_count || request->weight >= 0) {
        return false;
    }
    struct shard_batch batch = creations_of(request);
    for (int32_t i = 0; i < batch.count; i++) {
        if (!needs_no_creation(&batch, topic, i) ||
            shard_batch_changes_requirements(&batch, topic, i)) {
            return false;
        }
    }
    return true;
}

/* Whether the request creates its topic, or has done so. */
static bool creates_topic(const struct request *req, const struct topic *topic)
{
    const struct shard_names_request *request = req->body;
    if (topic == NULL) {
        return request->create_count > 0 || count_names(request) == 0;
    }
    /* For its deletions, the request may find a topic that it has created itself. */
    return uuid_equal(topic->uuid, topics_make_uuid(req, 0));
}

/* Creating the topic needs CREATE, and changing it ALTER. Workers declare their shards on every
 * start, so CREATE also permits a request that changes nothing. */
static bool is_denied(struct coordinator *c, struct request *req)
{
    const struct shard_names_request *request = req->body;
    const struct topic *topic = state_topic(c->state, request->topic);
    bool may_create = authorize_allows(c, req, ACL_CREATE, ACL_TOPIC, request->topic) ||
                      authorize_allows(c, req, ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME);
    bool creates = creates_topic(req, topic);
    if (may_create) {
        if (creates || is_done_already(req, topic)) {
            return false;
        }
    }

    /* ALTER comes first, so that a denial does not reveal whether the topic exists. */
    if (authorize_rejects(c, req, ACL_ALTER, ACL_TOPIC, request->topic)) {
        return true;
    }
    if (creates) {
        return authorize_rejects(c, req, ACL_CREATE, ACL_TOPIC, request->topic);
    }
    return false;
}

static struct request_error decide(struct coordinator *c,
                                   struct request *req,
                                   const struct shard_batch *batch,
                                   struct change_set *change_set)
{
    const struct topic *topic;
    struct request_error failure = shard_batch_find_topic(c, req, batch, &topic);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    if (batch->kind == SHARD_BATCH_CREATE) {
        failure = shard_parents_check(req, batch, topic, &c->effects.arena);
    } else {
        failure = topics_find(c, batch->topic, &topic);
    }
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    return shard_batch_add(c, req, batch, topic, change_set);
}

static void note_rejection(struct coordinator *c, const struct shard_names_request *request)
{
    const struct topic *topic = state_topic(c->state, request->topic);
    if (topic != NULL && request->unlist_count > 0) {
        latest_lists_note_rejection(c->latest_lists, topic->id);
    }
}

void shard_naming_handle(struct coordinator *c, struct request *req)
{
    const struct shard_names_request *request = req->body;
    ensure(request->requirements_count == 0 ||
           request->requirements_count == request->create_count);
    if (is_denied(c, req)) {
        return;
    }

    /* The handler runs again for each list and each conflict, and keeps one response throughout. */
    if (req->attempts == 0) {
        req->deferred.response = shard_requests_error(req, check_request(c, req));
    }
    req->attempts++;
    const struct shard_names_response *response = req->deferred.response;
    /* Only an error of check_request() ends the request here. After one of add_to_response(), the
     * remaining lists are still handled. */
    if (response->error_code == KAFKA_INVALID_REQUEST) {
        note_rejection(c, req->body);
        response_send(c, req, response);
        return;
    }
    if (c->is_stopping || c->now_ms - req->arrived_ms > LIMIT_SHARD_WAIT_MS) {
        respond_timed_out(c, req);
        return;
    }

    struct shard_batch batch = current_batch(req);
    struct change_set *change_set = change_set_new(c, req, NULL);
    struct request_error failure = decide(c, req, &batch, change_set);
    if (failure.error == KAFKA_NONE) {
        shard_batch_propose(c, req, &batch, change_set, batch_applied);
        return;
    }
    change_set_free(change_set);
    /* The read barrier also advances the state's timestamp, so a partition number may be reusable
     * when the request is handled again. */
    if (!read_barrier_delays(c, req)) {
        shard_requests_reject(c, req, failure);
    }
}

void *shard_naming_error(struct request *req, int16_t error)
{
    return shard_requests_error(req, topics_reject_request(error));
}
