/* ShardNames creates, unlists and deletes named shards (state/topic/shard_names.h).
 *
 * Each of these three lists is one atomic proposal, which is made only after the one before it
 * has succeeded. req->done counts the applied names, and req->deferred.response accumulates the
 * results. A list that changes nothing proposes an empty entry as a read barrier.
 *
 * Each record of a conditional request carries the version that it expects, and apply checks it. */
#include <inttypes.h>
#include <stdio.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/change_set.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/topic/declaration.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/reclaim.h"
#include "server/core/topics/shard_parents.h"
#include "server/core/topics/shard_requests.h"
#include "server/core/topics/topics.h"

enum list_kind { LIST_CREATE, LIST_UNLIST, LIST_DELETE };

struct name_list {
    enum list_kind kind;
    const struct span *names;
    int32_t count;
};

static int32_t count_names(const struct shard_names_request *request)
{
    return request->create_count + request->unlist_count + request->remove_count;
}

static struct name_list current_list(const struct request *req)
{
    const struct shard_names_request *request = req->body;
    if (req->done < request->create_count || count_names(request) == 0) {
        return (struct name_list){LIST_CREATE, request->create, request->create_count};
    }
    if (req->done < request->create_count + request->unlist_count) {
        return (struct name_list){LIST_UNLIST, request->unlist, request->unlist_count};
    }
    return (struct name_list){LIST_DELETE, request->remove, request->remove_count};
}

/* What is declared of name [i] of the creations. */
static const struct shard_declaration *declaration_of(const struct shard_names_request *request,
                                                      int32_t i)
{
    return declaration_at(request->declarations, request->declarations_count, i);
}

/* Returns the partition of name [i] of the creations, or -1. [topic] may be NULL. */
static int32_t find_created(const struct shard_names_request *request,
                            const struct topic *topic,
                            int32_t i)
{
    return declaration_find(topic, request->create[i], declaration_of(request, i)->is_stream);
}

/* Whether the topic has name [i] of the creations, as it is declared. */
static bool is_repeated(const struct shard_names_request *request,
                        const struct topic *topic,
                        int32_t i)
{
    int32_t partition = find_created(request, topic, i);
    return partition >= 0 &&
           declaration_compare(topic, partition, declaration_of(request, i)) == DECLARATION_REPEATS;
}

/* The version that the next record of a conditional request expects: the client's, or the one that
 * the request's own creations have led to. */
static uint64_t expected_version(const struct request *req)
{
    const struct shard_names_request *request = req->body;
    const struct shard_names_response *response = req->deferred.response;
    return (uint64_t)(response->version != 0 ? response->version : request->if_version);
}

/* Whether another request has changed the shards of a conditional one. [topic] may be NULL. */
static bool has_version_conflict(const struct request *req, const struct topic *topic)
{
    const struct shard_names_request *request = req->body;
    return request->is_conditional && topic_shards_version(topic) != expected_version(req);
}

/* Formats names for the log as "a,b", truncating a long list. */
static const char *join_names(struct request *req, const struct span *names, int32_t count)
{
    enum { BYTES = 160, WORD = 66 }; /* a word is a comma, a RESPONSE_SPAN and a NUL */
    char *text = arena_alloc(req->arena, BYTES);
    int len = 0;
    for (int32_t i = 0; i < count && len < BYTES - WORD; i++) {
        len += snprintf(text + len, WORD, "%s%.*s", i == 0 ? "" : ",", RESPONSE_SPAN(names[i]));
    }
    return count == 0 ? "-" : text;
}

/* ---- The record of a list ---- */

/* Reserves partitions and state quota for [count] names of [bytes] in total. [topic] may be
 * NULL. */
static struct request_error reserve_quota(struct coordinator *c,
                                          struct request *req,
                                          const struct topic *topic,
                                          struct record_shards_named *record,
                                          int32_t count,
                                          int64_t bytes)
{
    if (topic == NULL) {
        record->uuid = topics_make_uuid(req, 0);
        record->creator = state_quota_account(c, req);
        record->growth = max(count, 1); /* a topic has at least one partition */
        bytes += STATE_SIZE_LABELS;
    } else {
        record->growth =
            declaration_partitions_needed(topic, record, state_totals(c->state)->stamp_ms);
    }

    if (topic != NULL && record->growth > LIMIT_PARTITIONS - topic->partitions_count) {
        /* The request is decided again after the barrier, and must be counted only once. */
        if (!read_barrier_is_needed(c)) {
            c->counters.limit_partitions++;
        }
        return response_format_error(
            req, KAFKA_POLICY_VIOLATION,
            "A topic has at most %d shard numbers, and the number of a deleted one is reserved for "
            "an hour. This topic has %" PRId32 " shards. Delete some, wait, or use another topic.",
            LIMIT_PARTITIONS, shard_names_counts(topic).live);
    }

    bytes += (int64_t)record->growth * STATE_SIZE_LABEL;
    if (bytes == 0) {
        return REQUEST_ERROR_NONE;
    }
    return topics_reserve(c, req, record->topic, record->growth, bytes);
}

/* An application that declares its shards at each start may not know that one was split. */
static void warn_if_former_parent(struct coordinator *c,
                                  const struct request *req,
                                  const struct topic *topic,
                                  struct span name)
{
    if (topic == NULL || shard_names_find_former(topic, name) < 0) {
        return;
    }
    struct effects *effects = &c->effects;
    effects_log(effects, EFFECT_WARN,
                "parent_name_reused topic=%s name=%s host=%s hint=\"a shard of this name was split "
                "or merged, and deleted; the new one starts at 0, beside those children\"",
                effect_text(effects, topic->name), effect_text(effects, name),
                effect_host(effects, req->client_host));
}

static bool changes_weight(const struct shard_names_request *request,
                           const struct topic *topic,
                           int32_t partition)
{
    struct shard_label label = shard_names_label(topic, partition);
    return request->weight >= 0 && label.phase != SHARD_VACANT && request->weight != label.weight;
}

/* Adds the record that creates the new shards, and updates the existing ones. It also
 * creates the topic if [topic] is NULL. The item of its change is the list's kind. */
static struct request_error add_named(struct coordinator *c,
                                      struct request *req,
                                      const struct topic *topic,
                                      struct change_set *change_set)
{
    const struct shard_names_request *request = req->body;
    struct name_list list = current_list(req);
    struct span *names = arena_alloc_raw(&c->effects.arena, (size_t)list.count * sizeof *names);
    struct record_shards_named record = {
        .topic = request->topic,
        .weight = request->weight,
        .names = names,
        .is_conditional = request->is_conditional,
        .if_version = expected_version(req),
    };
    record.declarations = arena_alloc_raw(
        &c->effects.arena, (size_t)request->declarations_count * sizeof *record.declarations);
    int32_t new_count = 0;
    int64_t new_bytes = 0;
    const char *event = "shard_weights_changed";
    for (int32_t i = 0; i < list.count; i++) {
        struct span name = list.names[i];
        int32_t partition = find_created(request, topic, i);
        if (partition < 0) {
            warn_if_former_parent(c, req, topic, name);
            new_count++;
            new_bytes += (int64_t)name.len;
        } else if (!is_repeated(request, topic, i)) {
            event = "shards_listed";
        } else if (!changes_weight(request, topic, partition)) {
            continue;
        }
        names[record.names_count++] = name;
        if (request->declarations_count > 0) {
            record.declarations[record.declarations_count++] = request->declarations[i];
        }
    }

    struct request_error failure = REQUEST_ERROR_NONE;
    if (topic == NULL) {
        failure = topics_check_new(c, req, request->topic);
    }
    if (failure.error == KAFKA_NONE) {
        failure = reserve_quota(c, req, topic, &record, new_count, new_bytes);
    }
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    bool creates = topic == NULL || new_count > 0;
    if (creates || record.names_count > 0) {
        change_set_add(change_set, LIST_CREATE, RECORD_SHARDS_NAMED, &record,
                       "%s topic=%s names=%s count=%" PRId32, creates ? "shards_created" : event,
                       effect_text(&c->effects, request->topic),
                       join_names(req, names, record.names_count), record.names_count);
    }
    return REQUEST_ERROR_NONE;
}

static void add_deleted(struct coordinator *c,
                        struct request *req,
                        const struct topic *topic,
                        struct change_set *change_set)
{
    const struct shard_names_request *request = req->body;
    struct name_list list = current_list(req);
    struct span *names = arena_alloc_raw(&c->effects.arena, (size_t)list.count * sizeof *names);
    struct record_shards_deleted record = {
        .topic = topic->id,
        .names = names,
        .unlists = list.kind == LIST_UNLIST,
        .is_conditional = request->is_conditional,
        .if_version = expected_version(req),
    };
    for (int32_t i = 0; i < list.count; i++) {
        if (declaration_find_removable(topic, list.names[i], record.unlists) >= 0) {
            names[record.names_count++] = list.names[i];
        }
    }
    if (record.names_count > 0) {
        change_set_add(change_set, (int32_t)list.kind, RECORD_SHARDS_DELETED, &record,
                       "%s topic=%s names=%s count=%" PRId32,
                       record.unlists ? "shards_unlisted" : "shards_deleted",
                       effect_text(&c->effects, topic->name),
                       join_names(req, names, record.names_count), record.names_count);
    }
}

/* ---- After apply ---- */

/* Whether name [i] of the list is as the list wants it. Another request may have interfered. */
static bool has_taken_effect(const struct shard_names_request *request,
                             const struct topic *topic,
                             struct name_list list,
                             int32_t i)
{
    if (list.kind == LIST_CREATE) {
        return is_repeated(request, topic, i);
    }
    return declaration_find_removable(topic, list.names[i], list.kind == LIST_UNLIST) < 0;
}

/* Adds the list's results to the response. Returns false if a concurrent change was applied first
 * and the list must be handled again. */
static bool add_to_response(struct coordinator *c,
                            struct request *req,
                            struct shard_names_response *response)
{
    const struct shard_names_request *request = req->body;
    const struct topic *topic = state_topic(c->state, request->topic);
    struct name_list list = current_list(req);
    int32_t ending = 0;
    for (int32_t i = 0; i < list.count; i++) {
        if (!has_taken_effect(request, topic, list, i)) {
            return false;
        }
        bool is_stream = list.kind == LIST_CREATE && declaration_of(request, i)->is_stream;
        int32_t partition = declaration_find(topic, list.names[i], is_stream);
        response->partition = partition;
        if (partition < 0 || shard_names_phase(topic, partition) != SHARD_ENDING) {
            continue;
        }
        if (is_stream && lineage_shard(topic, partition)->is_stream) {
            continue; /* it is the same shard, which stays deleted */
        }

        ending++;
        /* R26 (names): the name is not free yet, so the new shard was not created. */
        if (list.kind == LIST_CREATE && response->error_code == KAFKA_NONE) {
            response->error_code = KAFKA_REASSIGNMENT_IN_PROGRESS;
            response->error_message =
                response_text(req,
                              "The shard \"%.*s\" was deleted, and its owner may still work on it. "
                              "Retry the request shortly.",
                              RESPONSE_SPAN(list.names[i]));
        }
    }
    response->ending += ending;
    req->done += list.count;
    return true;
}

/* Continues after the current list has been applied without an error. */
static void finish_list(struct coordinator *c,
                        struct request *req,
                        struct shard_names_response *response)
{
    const struct shard_names_request *request = req->body;
    if (!add_to_response(c, req, response)) {
        request_dispatch(c, req); /* the same list again */
        return;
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

static void warn_of_late_parents(struct coordinator *c, const struct request *req, int32_t links)
{
    const struct shard_names_request *request = req->body;
    effects_log(&c->effects, EFFECT_WARN,
                "parents_listed_late topic=%s links=%" PRId32
                " hint=\"an earlier listing lacked these parents; their descendants now wait, but "
                "may have been read too early\"",
                effect_text(&c->effects, request->topic), links);
}

static void list_applied(struct coordinator *c,
                         struct proposal *proposal,
                         const struct apply_result *apply_results,
                         int count)
{
    struct change_set *change_set = proposal->data;
    struct request *req = proposal->req;
    struct shard_names_response *response = change_set->response;

    /* A list that changes nothing has no record. A result's id is the number of its shards. */
    struct apply_result apply_result = count == 0 ? (struct apply_result){0} : apply_results[0];
    enum list_kind kind = count == 0 ? LIST_CREATE : (enum list_kind)change_set->changes[0].item;
    if (kind == LIST_DELETE) {
        c->counters.shards_deleted += apply_result.id;
    } else if (kind == LIST_CREATE) {
        c->counters.shards_created += apply_result.id;
    }
    change_set_log(change_set, apply_results, count);
    change_set_free(change_set);
    reclaim_start(c);
    if (req == NULL) {
        return;
    }

    if (apply_result.late_links > 0) {
        warn_of_late_parents(c, req, apply_result.late_links);
    }
    if (kind == LIST_DELETE) {
        response->deleted += (int32_t)apply_result.id;
    } else if (kind == LIST_UNLIST) {
        response->unlisted += (int32_t)apply_result.id;
    } else {
        response->created += (int32_t)apply_result.id;
    }

    /* No later proposal has been applied yet, so this is the topic as the list has left it. */
    const struct shard_names_request *request = req->body;
    const struct topic *topic = state_topic(c->state, request->topic);
    /* Without a record, apply has not checked the version. */
    bool is_stale = count == 0 && has_version_conflict(req, topic);
    if (apply_result.error != KAFKA_NONE || is_stale) {
        request_dispatch(c, req); /* the state has changed since the list was decided */
        return;
    }
    if (request->is_conditional) {
        response->version = (int64_t)topic_shards_version(topic);
    }
    finish_list(c, req, response);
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

static struct request_error check_request(struct request *req)
{
    const struct shard_names_request *request = req->body;
    if (count_names(request) > LIMIT_SHARD_NAMES) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "A request may have at most %d shards. Nothing was changed. Split the request.",
            LIMIT_SHARD_NAMES);
    }
    size_t bytes = total_bytes(request->create, request->create_count) +
                   total_bytes(request->unlist, request->unlist_count) +
                   total_bytes(request->remove, request->remove_count);
    for (int32_t i = 0; i < request->declarations_count; i++) {
        const struct shard_declaration *declaration = &request->declarations[i];
        bytes += total_bytes(declaration->parents, declaration->parents_count);
    }
    if (bytes > LIMIT_SHARD_NAMES_BYTES) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The names in a request may total at most %d bytes. Nothing was changed. Split the "
            "request.",
            LIMIT_SHARD_NAMES_BYTES);
    }
    if (request->weight > LIMIT_SHARD_WEIGHT) {
        return response_format_error(req, KAFKA_INVALID_REQUEST, "A weight must be at most %d.",
                                     LIMIT_SHARD_WEIGHT);
    }
    struct request_error failure =
        shard_requests_check_names(req, request->create, request->create_count);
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
    for (int32_t i = 0; i < request->create_count; i++) {
        if (!is_repeated(request, topic, i)) {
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
                                   struct change_set *change_set)
{
    const struct shard_names_request *request = req->body;
    const struct topic *topic;
    struct request_error missing = topics_find_own(c, request->topic, &topic);
    if (missing.error == KAFKA_POLICY_VIOLATION) {
        return missing; /* the topic is Kafka's */
    }
    if (topic != NULL && topic->labels == NULL) {
        return response_format_error(
            req, KAFKA_TOPIC_ALREADY_EXISTS,
            "This topic's shards are numbered. Create named shards in a new topic.");
    }
    if (has_version_conflict(req, topic)) {
        return response_format_error(req, KAFKA_INVALID_UPDATE_VERSION,
                                     "The topic's shards have changed since version %" PRId64
                                     ". List them again.",
                                     request->if_version);
    }

    /* A missing topic is no error for creations. */
    if (current_list(req).kind == LIST_CREATE) {
        struct request_error failure = shard_parents_check(req, topic, &c->effects.arena);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
        return add_named(c, req, topic, change_set);
    }
    if (topic != NULL) {
        add_deleted(c, req, topic, change_set);
    }
    return missing;
}

/* The cost of the current list's record (request/costly_writes.h). In a topic with links, apply may
 * visit every shard. For a late parent, it may also revoke them in every group. */
static int64_t apply_cost(struct coordinator *c, const struct request *req)
{
    const struct shard_names_request *request = req->body;
    const struct topic *topic = state_topic(c->state, request->topic);
    enum list_kind kind = current_list(req).kind;
    if (topic == NULL || kind == LIST_DELETE) {
        return 0;
    }
    if (topic->lineage == NULL && request->declarations_count == 0) {
        return 0;
    }

    /* The search for a late parent visits the topic too. Spare it if the request waits anyway. */
    int64_t cost = topic->partitions_count;
    if (kind == LIST_UNLIST || costly_writes_must_wait(c, cost)) {
        return cost;
    }
    if (!shard_parents_may_be_late(c, req, topic)) {
        return cost;
    }
    return cost * (1 + (int64_t)state_totals(c->state)->groups);
}

static void propose(struct coordinator *c, struct request *req, struct change_set *change_set)
{
    int64_t cost = change_set->count == 0 ? 0 : apply_cost(c, req);
    if (costly_writes_delay(c, req, cost)) {
        change_set_free(change_set);
        return;
    }
    if (current_list(req).kind == LIST_CREATE) {
        const struct shard_names_request *request = req->body;
        shard_parents_note_proposal(c, req, state_topic(c->state, request->topic));
    }
    change_set_propose(c, change_set, req, list_applied);
}

void shard_naming_handle(struct coordinator *c, struct request *req)
{
    if (is_denied(c, req)) {
        return;
    }

    /* The handler runs again for each list and each conflict, and keeps one response throughout. */
    if (req->attempts == 0) {
        req->deferred.response = shard_requests_error(req, check_request(req));
    }
    req->attempts++;
    const struct shard_names_response *response = req->deferred.response;
    if (response->error_code == KAFKA_INVALID_REQUEST) {
        response_send(c, req, response);
        return;
    }
    if (c->is_stopping || c->now_ms - req->arrived_ms > LIMIT_SHARD_WAIT_MS) {
        respond_timed_out(c, req);
        return;
    }

    struct change_set *change_set =
        change_set_new(c, req, (void *)(uintptr_t)req->deferred.response);
    struct request_error failure = decide(c, req, change_set);
    if (failure.error == KAFKA_NONE) {
        propose(c, req, change_set);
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
