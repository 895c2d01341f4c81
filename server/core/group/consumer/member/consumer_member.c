#include "server/core/group/consumer/member/consumer_member.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "rpc/kafka/uuid.h"
#include "server/core/containers/names.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_requirements.h"

struct span consumer_member_id(struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (req->api_version >= 1 || request->member_id.len > 0) {
        return request->member_id;
    }
    struct uuid id;
    char *text = arena_alloc(req->arena, UUID_TEXT_LEN + 1);
    memcpy(id.bytes, req->entropy, sizeof id.bytes);
    uuid_format(id, text);
    return span_of(text, UUID_TEXT_LEN);
}

/* The member's regex after this request. An empty one unsubscribes. */
static struct span regex_of(const struct request *req, const struct member *member)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (req->api_version >= 1 && !span_is_null(request->subscribed_topic_regex)) {
        return request->subscribed_topic_regex.len == 0 ? SPAN_NULL
                                                        : request->subscribed_topic_regex;
    }
    return member == NULL ? SPAN_NULL : member->consumer->subscription->regex;
}

/* A client omits the fields that have not changed since its last heartbeat (KIP-848). */
static void inherit_omitted(struct record_consumer_member *record, const struct member *member)
{
    const struct consumer_subscription *had = member->consumer->subscription;
    if (record->topics_count < 0) {
        record->topics = had->topics;
        record->topics_count = had->topics_count;
    }
    if (span_is_null(record->rack_id)) {
        record->rack_id = had->rack_id;
    }
    if (span_is_null(record->server_assignor)) {
        record->server_assignor = had->server_assignor;
    }
    if (record->rebalance_timeout_ms < 0) {
        record->rebalance_timeout_ms = member->rebalance_timeout_ms;
    }
}

struct record_consumer_member consumer_member_record(struct coordinator *c,
                                                     struct request *req,
                                                     const struct group *group,
                                                     const struct member *member)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    struct record_consumer_member record = {
        .group = group->id,
        .member_id = consumer_member_id(req),
        .instance_id = request->instance_id,
        .rack_id = request->rack_id,
        .client_id = req->client_id,
        .client_host = req->client_host,
        .session_timeout_ms = group_policy_setting(group, GROUP_SETTING_SESSION_TIMEOUT_MS,
                                                   c->limits.consumer_session_timeout_ms),
        .rebalance_timeout_ms = request->rebalance_timeout_ms,
        .topics = request->subscribed_topic_names,
        .topics_count = request->subscribed_topic_names_count,
        .regex = regex_of(req, member),
        .server_assignor = request->server_assignor,
    };
    if (member == NULL) {
        record.topics_count = max(record.topics_count, 0);
    } else {
        record.member = member->id;
        record.instance_id = member->instance_id;
        inherit_omitted(&record, member);
    }
    /* A Kafka consumer always has a timeout, even if it takes the place of a worker without one. */
    record.rebalance_timeout_ms = max(record.rebalance_timeout_ms, 0);
    return record;
}

static bool has_same_names(const struct consumer_subscription *had,
                           const struct record_consumer_member *record)
{
    if (had->topics_count != record->topics_count) {
        return false;
    }
    for (int32_t i = 0; i < had->topics_count; i++) {
        if (span_compare(had->topics[i], record->topics[i]) != 0) {
            return false;
        }
    }
    return true;
}

/* Whether a changed regex changes the subscribed topics. An unresolved regex matches nothing yet;
 * the group epoch is bumped when it is resolved. */
static bool regex_matters(const struct group *group,
                          const struct consumer_subscription *had,
                          const struct record_consumer_member *record)
{
    if (span_equal(had->regex, record->regex)) {
        return false;
    }
    if (!span_is_null(had->regex)) {
        return true; /* it may lose the old matches */
    }
    if (span_is_null(record->regex)) {
        return false;
    }
    const struct consumer_pattern *pattern = consumer_pattern(group, record->regex);
    return pattern != NULL && pattern->is_resolved;
}

enum consumer_member_change consumer_member_compare(const struct state *state,
                                                    struct request *req,
                                                    const struct group *group,
                                                    const struct member *member,
                                                    struct record_consumer_member *record)
{
    const struct consumer_subscription *had = member->consumer->subscription;
    /* The pointers are equal if the request has omitted the names, as a routine heartbeat does. */
    if (record->topics != had->topics) {
        record->topics = names_sort(req->arena, record->topics, &record->topics_count);
        if (!has_same_names(had, record)) {
            return MEMBER_SUBSCRIBES;
        }
    }
    if (regex_matters(group, had, record) ||
        !span_equal(had->server_assignor, record->server_assignor)) {
        return MEMBER_SUBSCRIBES;
    }

    bool has_other_rack = !span_equal(had->rack_id, record->rack_id);
    if (has_other_rack && group_requirements_name_racks(state, group, member)) {
        return MEMBER_SUBSCRIBES; /* it qualifies for other shards */
    }

    if (!span_equal(had->regex, record->regex) || has_other_rack) {
        return MEMBER_OTHER;
    }
    bool is_same_client = span_compare(member->client_id, record->client_id) == 0 &&
                          span_compare(member->client_host, record->client_host) == 0;
    if (!is_same_client || member->rebalance_timeout_ms != record->rebalance_timeout_ms) {
        return MEMBER_OTHER;
    }
    return MEMBER_SAME;
}

bool consumer_member_keeps_subscription(struct request *req, const struct member *member)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    const struct consumer_subscription *had = member->consumer->subscription;
    if (!span_equal(had->regex, regex_of(req, member))) {
        return false;
    }
    struct record_consumer_member named = {.topics_count = request->subscribed_topic_names_count};
    if (named.topics_count < 0) {
        return true;
    }
    named.topics = names_sort(req->arena, request->subscribed_topic_names, &named.topics_count);
    return has_same_names(had, &named);
}

/* Size of a subscription, as counted in group->bytes. */
static int64_t bytes_of(const struct span *topics, int32_t topics_count, struct span regex)
{
    int64_t bytes = (int64_t)regex.len + topics_count * (int64_t)sizeof *topics;
    for (int32_t i = 0; i < topics_count; i++) {
        bytes += (int64_t)topics[i].len;
    }
    return bytes;
}

bool consumer_member_is_too_large(struct coordinator *c,
                                  struct group_runtime *runtime,
                                  struct request *req,
                                  const struct member *member,
                                  const struct record_consumer_member *record)
{
    const struct group *group = runtime->slot->committed;
    int64_t more = bytes_of(record->topics, record->topics_count, record->regex);
    if (member != NULL) {
        const struct consumer_subscription *had = member->consumer->subscription;
        more -= bytes_of(had->topics, had->topics_count, had->regex);
    }

    /* The members in the open batch are not part of group->bytes yet. */
    int64_t batched = (int64_t)runtime->consumer->batch.records.len;
    int64_t total = (int64_t)group->bytes + batched + more;
    if (more <= 0 || total <= c->limits.consumer_metadata_bytes_max) {
        return false;
    }

    join_request_log_rejected(c, &c->counters.limit_group_metadata,
                              "group.consumer.max.metadata.bytes", group->name, req);
    consumer_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED,
                           SPAN_LITERAL("The subscriptions of the group's members are larger than "
                                        "group.consumer.max.metadata.bytes."));
    return true;
}

bool consumer_member_waits_for_pattern(struct coordinator *c,
                                       struct group_runtime *runtime,
                                       struct request *req,
                                       const struct record_consumer_member *record)
{
    const struct group *group = runtime->slot->committed;
    if (span_is_null(record->regex)) {
        return false;
    }

    bool is_validated =
        (req->done & STEP_PATTERN_SEEN) != 0 || consumer_pattern(group, record->regex) != NULL;
    if (is_validated) {
        return false;
    }
    if (group->consumer->patterns_count >= LIMIT_PATTERNS) {
        c->counters.limit_patterns++;
        consumer_respond_error(
            c, req, KAFKA_INVALID_REQUEST,
            response_text(req, "The group has reached its maximum of %d regular expressions.",
                          group->consumer->patterns_count));
    } else if (c->now_ms >= req->arrived_ms + LIMIT_FIRST_TARGET_MS) {
        request_reject(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE);
    } else {
        req->done &= ~STEP_AWAITED; /* it may still wait for a target after this */
        runtime->consumer->has_new_pattern = true;
        wait_for_target(c, runtime, req);
        runtime_mark_dirty(c, runtime);
    }
    return true;
}
