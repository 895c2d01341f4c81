#include "server/core/group/consumer/member/consumer_heartbeat.h"
#include "server/core/request/authorize.h"

#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/member/consumer_report.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/request/response.h"

static const char *validate_join(const struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    bool has_regex = req->api_version >= 1 && !span_is_null(request->subscribed_topic_regex);
    if (request->rebalance_timeout_ms == -1) {
        return "RebalanceTimeoutMs must be provided in first request.";
    }
    if (request->topic_partitions_count != 0) {
        return "TopicPartitions must be empty when (re-)joining.";
    }
    if (request->subscribed_topic_names_count < 0 && !has_regex) {
        return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when "
               "(re-)joining.";
    }
    return NULL;
}

static bool is_valid_optional_id(struct span id, size_t bytes_max)
{
    if (span_is_null(id)) {
        return true;
    }
    return id.len > 0 && id.len <= bytes_max;
}

/* Returns an error message, or NULL if the request is valid. */
static const char *validate(const struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    int32_t epoch = request->member_epoch;
    /* From v1 on the client generates its id, so that a retried join is recognized (KIP-1082). */
    bool must_have_id = req->api_version >= 1 || epoch != JOIN_MEMBER_EPOCH;
    if (must_have_id && request->member_id.len == 0) {
        return "MemberId can't be empty.";
    }
    if (request->member_id.len > LIMIT_MEMBER_ID_BYTES) {
        return "MemberId is too long.";
    }
    if (request->group_id.len == 0) {
        return "GroupId can't be empty.";
    }

    if (request->group_id.len > LIMIT_GROUP_ID_BYTES) {
        return "GroupId is too long.";
    }
    if (!is_valid_optional_id(request->instance_id, LIMIT_INSTANCE_ID_BYTES)) {
        return "InstanceId can't be empty, or longer than 249 bytes.";
    }
    if (!is_valid_optional_id(request->rack_id, LIMIT_RACK_ID_BYTES)) {
        return "RackId can't be empty, or longer than 249 bytes.";
    }
    if (epoch < STATIC_LEAVE_MEMBER_EPOCH) {
        return "MemberEpoch is invalid.";
    }

    if (epoch == STATIC_LEAVE_MEMBER_EPOCH && span_is_null(request->instance_id)) {
        return "InstanceId can't be null.";
    }
    if (consumer_report_count(request) > LIMIT_REPORTED_PARTITIONS) {
        return "TopicPartitions has more partitions than a member can be assigned.";
    }
    if (epoch == JOIN_MEMBER_EPOCH) {
        return validate_join(req);
    }
    return NULL;
}

static bool is_assignor_known(const struct coordinator *c, struct span name)
{
    for (int32_t i = 0; i < c->limits.consumer_assignors_count; i++) {
        if (span_equal(name, span_from_cstr(c->limits.consumer_assignors[i]))) {
            return true;
        }
    }
    return span_is_null(name); /* the client leaves the choice to the server */
}

static int64_t subscription_bytes(const struct consumer_group_heartbeat_request *request)
{
    int64_t bytes = (int64_t)request->subscribed_topic_regex.len;
    for (int32_t i = 0; i < request->subscribed_topic_names_count; i++) {
        bytes += (int64_t)request->subscribed_topic_names[i].len;
    }
    return bytes;
}

/* Authorizes the subscribed topics. True: the request was rejected or delayed. */
static bool names_are_denied(struct coordinator *c, struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    int32_t count = request->subscribed_topic_names_count;
    /* A delayed request passes here on every dispatch, but each name is authorized once: R27
     * (authorization). */
    if (req->auth.permitted_names >= count || access_is_super(&c->access, req->principal)) {
        return false;
    }
    for (; req->auth.permitted_names < count; req->auth.permitted_names++) {
        if (authorize_rejects(c, req, ACL_DESCRIBE, ACL_TOPIC,
                              request->subscribed_topic_names[req->auth.permitted_names])) {
            return true;
        }
    }
    return false;
}

bool consumer_heartbeat_check_rejects(struct coordinator *c, struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    const char *problem = validate(req);
    if (problem != NULL) {
        consumer_respond_error(c, req, KAFKA_INVALID_REQUEST, span_from_cstr(problem));
        return true;
    }
    if (!is_assignor_known(c, request->server_assignor)) {
        consumer_respond_error(
            c, req, KAFKA_UNSUPPORTED_ASSIGNOR,
            response_text(req, "ServerAssignor %.*s is not in group.consumer.assignors. Use %s.",
                          RESPONSE_SPAN(request->server_assignor),
                          c->limits.consumer_assignors[0]));
        return true;
    }

    if (request->subscribed_topic_regex.len > LIMIT_REGEX_BYTES) {
        consumer_respond_error(c, req, KAFKA_INVALID_REGULAR_EXPRESSION,
                               SPAN_LITERAL("The regular expression is too long."));
        return true;
    }
    if (request->subscribed_topic_names_count > c->limits.member_topics_max) {
        join_request_log_rejected(c, &c->counters.limit_member_topics,
                                  "group.consumer.max.member.topics", request->group_id, req);
        consumer_respond_error(
            c, req, KAFKA_GROUP_MAX_SIZE_REACHED,
            response_text(req,
                          "The subscription names %d topics, and "
                          "group.consumer.max.member.topics allows %d.",
                          request->subscribed_topic_names_count, c->limits.member_topics_max));
        return true;
    }

    /* A request with authorized names has passed this check in an earlier dispatch. */
    if (req->auth.permitted_names == 0 &&
        subscription_bytes(request) > c->limits.member_metadata_bytes_max) {
        join_request_log_rejected(c, &c->counters.limit_member_metadata,
                                  "group.max.member.metadata.bytes", request->group_id, req);
        consumer_respond_error(
            c, req, KAFKA_GROUP_MAX_SIZE_REACHED,
            SPAN_LITERAL("The subscription is larger than group.max.member.metadata.bytes."));
        return true;
    }
    return names_are_denied(c, req);
}
