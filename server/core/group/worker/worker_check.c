/* Validates and authorizes worker heartbeats. */
#include <inttypes.h>

#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/request/authorize.h"
#include "server/core/request/feature_check.h"
#include "server/core/state/topic/label_list.h"

struct bound {
    const char *what;
    int64_t value, min, max;
};

static struct request_error check_bounds(const struct worker_heartbeat *hb,
                                         const struct bound *bounds,
                                         size_t count)
{
    for (const struct bound *bound = bounds; bound < bounds + count; bound++) {
        if (bound->value < bound->min || bound->value > bound->max) {
            return response_format_error(hb->req, KAFKA_INVALID_REQUEST,
                                         "%s is %" PRId64 ", and must be from %" PRId64
                                         " to %" PRId64 ".",
                                         bound->what, bound->value, bound->min, bound->max);
        }
    }
    return REQUEST_ERROR_NONE;
}

struct request_error worker_check_heartbeat(const struct worker_heartbeat *hb)
{
    const struct worker_heartbeat_request *request = hb->request;
    const struct bound bounds[] = {
        {"The length of the group's name", (int64_t)request->group_id.len, 1, LIMIT_GROUP_ID_BYTES},
        {"The length of the member's id", (int64_t)request->member_id.len, 1,
         LIMIT_MEMBER_ID_BYTES},
        {"The version", request->version, 0, INT64_MAX},
        {"The number of shards in offsets", request->offsets_count, 0, LIMIT_HEARTBEAT_SHARDS},
        {"The number of shards in released", request->released_count, 0, LIMIT_HEARTBEAT_SHARDS},
        {"The number of shards in finished", request->finished_count, 0, LIMIT_HEARTBEAT_SHARDS},
        {"The number of shards in failures", request->failures_count, 0, LIMIT_HEARTBEAT_SHARDS},
        {"The number of shards in load", request->load_count, 0, LIMIT_HEARTBEAT_SHARDS},
        {"The number of shards in ready", request->ready_count, 0, LIMIT_HEARTBEAT_SHARDS},
        {"standby_version", request->standby_version, 0, INT64_MAX},
        /* The list also has the shards that the worker is about to take over. */
        {"The number of shards in standby_ready", request->standby_ready_count, 0,
         2 * (int64_t)LIMIT_STANDBY_SHARDS},
        {"The number of shards in standby_fetch", request->standby_fetch_count, 0,
         LIMIT_PREPARE_SHARDS},
    };
    return check_bounds(hb, bounds, sizeof bounds / sizeof bounds[0]);
}

/* One existing topic suffices, so that deleting an old topic does not stop work on the others. */
static struct request_error check_topics(const struct worker_heartbeat *hb)
{
    const struct worker_heartbeat_request *request = hb->request;
    bool has_one = false;
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (!topic_name_is_legal(request->topics[i])) {
            return response_format_error(hb->req, KAFKA_INVALID_REQUEST,
                                         "Item %d of topics is not a topic name, which has 1 to %d "
                                         "letters, digits, '.', '_' and '-'.",
                                         i + 1, LIMIT_TOPIC_NAME_BYTES);
        }
        has_one = has_one || state_topic(hb->c->state, request->topics[i]) != NULL;
    }

    if (has_one) {
        return REQUEST_ERROR_NONE;
    }
    hb->c->counters.topics_missed++;
    return response_format_error(
        hb->req, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
        "Topic %.*s not found. PUT /v1/topics/%.*s/shards/NAME creates it, with a first shard.",
        RESPONSE_SPAN(request->topics[0]), RESPONSE_SPAN(request->topics[0]));
}

static struct request_error check_labels(const struct worker_heartbeat *hb)
{
    struct span list = hb->request->labels;
    if (list.len == 0) {
        return REQUEST_ERROR_NONE;
    }
    if (!label_list_is_legal(list)) {
        return response_format_error(hb->req, KAFKA_INVALID_REQUEST, "A label has " LABEL_FORM ".");
    }
    struct span label;
    while (label_list_next(&list, &label)) {
        if (label_is_rack(label)) {
            return response_format_error(
                hb->req, KAFKA_INVALID_REQUEST,
                "The label \"%.*s\" comes from the worker's rack. Set that instead.",
                RESPONSE_SPAN(label));
        }
    }
    return feature_check(hb->c, hb->req, FEATURE_LEVEL_PLACEMENT, "labels");
}

struct request_error worker_check_join(const struct worker_heartbeat *hb)
{
    const struct worker_heartbeat_request *request = hb->request;
    const struct coordinator_limits *limits = &hb->c->limits;
    if (request->session_timeout_ms < limits->worker_session_min_ms ||
        request->session_timeout_ms > limits->session_timeout_max_ms) {
        return response_format_error(
            hb->req, KAFKA_INVALID_SESSION_TIMEOUT,
            "session_timeout_ms must be from %d (workers.min.session.timeout.ms) to %d "
            "(group.max.session.timeout.ms).",
            limits->worker_session_min_ms, limits->session_timeout_max_ms);
    }

    int32_t release_timeout_ms =
        request->release_timeout_ms == MEMBER_NO_TIMEOUT ? INT32_MAX : request->release_timeout_ms;
    const struct bound bounds[] = {
        {"The number of topics", request->topics_count, 1, LIMIT_WORKER_TOPICS},
        {"The length of the address", (int64_t)request->address.len, 0, LIMIT_ADDRESS_BYTES},
        {"The length of the name", (int64_t)request->name.len, 0, LIMIT_INSTANCE_ID_BYTES},
        {"The length of process", (int64_t)request->process.len, 0, LIMIT_PROCESS_BYTES},
        {"The length of former_cluster", (int64_t)request->former_cluster.len, 0,
         LIMIT_FORMER_CLUSTER_BYTES},
        {"The length of the rack", (int64_t)request->rack.len, 0, LIMIT_RACK_ID_BYTES},
        {"The total length of the labels", (int64_t)request->labels.len, 0, LIMIT_LABEL_LIST_BYTES},
        {"The capacity", request->capacity, 0, LIMIT_CAPACITY},
        {"release_timeout_ms", release_timeout_ms, 1, INT32_MAX},
        {"prepare_timeout_ms", request->prepare_timeout_ms, 0, LIMIT_PREPARE_MS},
    };
    struct request_error failure = check_bounds(hb, bounds, sizeof bounds / sizeof bounds[0]);
    if (failure.error == KAFKA_NONE) {
        failure = check_labels(hb);
    }
    if (failure.error != KAFKA_NONE) {
        return failure;
    }
    return check_topics(hb);
}

static bool ranges_are_denied(const struct worker_heartbeat *hb, struct assigned_ranges ranges)
{
    for (; ranges.count > 0; assigned_ranges_next_topic(&ranges)) {
        const struct topic *topic = state_topic_by_id(hb->c->state, ranges.at->topic);
        if (topic == NULL) {
            continue;
        }
        if (authorize_rejects(hb->c, hb->req, ACL_READ, ACL_TOPIC, topic->name)) {
            return true;
        }
    }
    return false;
}

bool worker_check_denies(struct worker_heartbeat *hb, const struct member *member)
{
    if (hb->is_permitted || access_is_super(&hb->c->access, hb->req->principal)) {
        return false;
    }
    /* An existing worker is checked for its stored topics, whatever the request names. Otherwise a
     * heartbeat with another worker's id would need no permission on that worker's shards. */
    const struct span *topics = hb->request->topics;
    int32_t count = hb->request->topics_count;
    bool is_worker = member != NULL && consumer_is_worker(member);
    if (is_worker) {
        topics = member->consumer->subscription->topics;
        count = member->consumer->subscription->topics_count;
    }

    /* A join with more topics fails validation. */
    for (int32_t i = 0; i < count && i < LIMIT_WORKER_TOPICS; i++) {
        if (authorize_rejects(hb->c, hb->req, ACL_READ, ACL_TOPIC, topics[i])) {
            return true;
        }
    }

    /* A worker that is leaving has no topics any more, but may still have shards. */
    if (is_worker && count == 0) {
        if (ranges_are_denied(hb, consumer_owned(member))) {
            return true;
        }
        if (ranges_are_denied(hb, consumer_revoking(member))) {
            return true;
        }
    }

    /* A join is authorized again once its member exists. Another join with this id may have created
     * it, with other topics. */
    hb->is_permitted = is_worker;
    return false;
}

void worker_respond_error(const struct worker_heartbeat *hb, struct request_error failure)
{
    consumer_respond_error(hb->c, hb->req, failure.error, failure.text);
}

void worker_respond_replaced(const struct worker_heartbeat *hb)
{
    worker_respond_error(
        hb, response_format_error(hb->req, KAFKA_FENCED_INSTANCE_ID,
                                  "Another worker has joined with this name. Stop, and do "
                                  "not rejoin. If both should run, give each its own name."));
}

bool worker_is_same_process(const struct worker_heartbeat *hb, const struct member *member)
{
    return !span_is_empty(hb->request->process) &&
           span_equal(hb->request->process, consumer_worker_of(member)->process);
}

/* Whether another worker has taken the name of this one. */
static bool is_replaced(const struct worker_heartbeat *hb)
{
    const struct group_slot *slot = state_group(hb->c->state, hb->request->group_id);
    if (slot == NULL || slot->committed->consumer == NULL) {
        return false;
    }

    const struct member *member = group_find_member(slot->committed, hb->request->member_id);
    if (member != NULL && consumer_worker_of(member)->is_replaced) {
        return true;
    }

    /* Once the worker is removed, only the name in its heartbeat shows that it was replaced. */
    const struct member *holder =
        group_member_by_instance(slot->committed, hb->long_poll.requester.instance_id);
    if (holder == NULL || holder == member) {
        return false;
    }
    return !holder->consumer->is_away && !worker_is_same_process(hb, holder);
}

void worker_respond_unknown_member(const struct worker_heartbeat *hb, const char *why)
{
    /* UNKNOWN_MEMBER_ID would make the worker rejoin, and compete with its successor for the
     * name. */
    if (is_replaced(hb)) {
        worker_respond_replaced(hb);
        return;
    }
    worker_respond_error(
        hb, response_format_error(hb->req, KAFKA_UNKNOWN_MEMBER_ID,
                                  "%s Stop its work, DELETE it, and join with a new id.", why));
}
