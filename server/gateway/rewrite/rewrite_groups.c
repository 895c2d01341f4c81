/* The group APIs that Roster serves, when they arrive at an endpoint.
 *
 * An endpoint passes a request on if Kafka coordinates all its groups. Otherwise it responds with
 * NOT_COORDINATOR, and the client looks each of them up again. Every request is checked, so a
 * connection that stays open follows a group that moves. */
#include "server/core/coordinator.h"
#include "server/core/gateway/leaving_group.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/ledger_prefix.h"
#include "server/gateway/rewrite/rewrite_message.h"
#include "server/kafka/txn_offset_commit.h"

static bool are_upstream(const struct rewrite *a, const struct span *ids, int32_t count)
{
    int32_t i = 0;
    while (i < count && rewrite_message_is_upstream_group(a, ids[i])) {
        i++;
    }
    return i > 0 && i == count;
}

static bool fetches_from_kafka(const struct rewrite *a, const struct offset_fetch_request *request)
{
    int32_t i = 0;
    while (i < request->groups_count && are_upstream(a, &request->groups[i].group_id, 1)) {
        i++;
    }
    return a->req.api_version < 8 ? are_upstream(a, &request->group_id, 1)
                                  : i > 0 && i == request->groups_count;
}

static const struct span *group_id_of(const struct rewrite *a)
{
    return (const void *)((const uint8_t *)a->request + a->req.handler->permission.name_at);
}

static bool is_for_kafka(const struct rewrite *a)
{
    const struct describe_groups_request *classic = a->request;
    const struct consumer_group_describe_request *consumers = a->request;
    const struct delete_groups_request *deletion = a->request;
    const struct txn_offset_commit_request *transaction = a->request;
    switch (a->api->key) {
        case API_OffsetFetch:
            return fetches_from_kafka(a, a->request);
        case API_DescribeGroups:
            return are_upstream(a, classic->groups, classic->groups_count);
        case API_ConsumerGroupDescribe:
            return are_upstream(a, consumers->group_ids, consumers->group_ids_count);
        case API_DeleteGroups:
            return are_upstream(a, deletion->groups_names, deletion->groups_names_count);
        case API_TxnOffsetCommit:
            return are_upstream(a, &transaction->group_id, 1);
        default:
            return are_upstream(a, group_id_of(a), 1);
    }
}

/* Sent in place of the member's join, so Kafka authorizes it as the client's own. Without an
 * instance id, a static member leaves permanently too. */
static enum rewrite_step forward_leave(struct rewrite *a, struct span member_id)
{
    struct leave_group_request classic = {.group_id = *group_id_of(a), .member_id = member_id};
    struct consumer_group_heartbeat_request *consumer =
        codec_new(a->arena, consumer_group_heartbeat_request_schema(), 1);
    consumer->group_id = classic.group_id;
    consumer->member_id = member_id;
    consumer->member_epoch = -1;
    bool is_classic = a->api->key == API_JoinGroup;
    const struct api *api = is_classic ? api_find(API_LeaveGroup) : a->api;
    size_t start =
        frame_begin_request(&a->out, api, 0, a->header.correlation_id, a->header.client_id);
    codec_encode(api->request(), 0, is_classic ? (void *)&classic : consumer, &a->out);
    frame_end_response(&a->out, start);
    return REWRITE_FORWARD;
}

/* Without a leader the move cannot end, so the members return to Kafka meanwhile. */
static bool is_leaving_kafka(const struct rewrite *a)
{
    bool names_one_group =
        a->req.handler != NULL && !a->req.handler->permission.is_checked_by_handler;
    if (!names_one_group || a->local.leader_id == 0) {
        return false;
    }
    return group_routes_is_leaving(a->local.state, *group_id_of(a));
}

static enum rewrite_step take_step(struct rewrite *a, struct leaving_step step)
{
    a->own = step.response;
    a->delay_ms = step.delay_ms;
    a->moving_group = *group_id_of(a);
    if (step.member_id.len > 0) {
        return forward_leave(a, step.member_id);
    }
    return rewrite_message_respond(a, step.response);
}

static enum rewrite_step begin_for_kafka(struct rewrite *a)
{
    a->is_leaving = is_leaving_kafka(a);
    if (a->is_leaving) {
        struct leaving_step step = leaving_group_step(&a->req);
        if (step.response != NULL) {
            return take_step(a, step);
        }
    }
    if (a->api->key == API_ConsumerGroupHeartbeat) {
        return rewrite_heartbeat_begin(a);
    }
    if (a->api->key == API_Heartbeat && a->is_leaving) {
        return rewrite_message_pass_request(a);
    }
    return REWRITE_PASS;
}

/* [encoded] is Kafka's response to a LeaveGroup of version 0, or null. */
static bool has_left(struct span encoded)
{
    if (span_is_null(encoded)) {
        return false;
    }
    struct reader reader = reader_of(encoded);
    reader_take(&reader, FRAME_PREFIX_BYTES + sizeof(int32_t)); /* with the correlation id */
    int16_t error = (int16_t)reader_be16(&reader);
    return error == KAFKA_NONE || error == KAFKA_UNKNOWN_MEMBER_ID;
}

enum rewrite_step rewrite_groups_end(struct rewrite *a, struct span encoded)
{
    /* A leave that has failed is repeated with the member's next join, and the move waits for it.
     */
    if (a->api->key == API_JoinGroup && !has_left(encoded)) {
        a->delay_ms = 0;
    }
    if (a->own != NULL) {
        return rewrite_message_respond(a, a->own);
    }
    if (a->api->key == API_ConsumerGroupHeartbeat) {
        return rewrite_heartbeat_end(a, encoded);
    }
    struct heartbeat_response *response = rewrite_message_decode(a, encoded);
    if (response != NULL && response->error_code == KAFKA_NONE) {
        response->error_code = KAFKA_REBALANCE_IN_PROGRESS;
    }
    return rewrite_message_respond(a, response);
}

enum rewrite_step rewrite_groups_begin(struct rewrite *a)
{
    a->req.handler = coordinator_find_handler(a->api->key);
    if (is_for_kafka(a)) {
        return begin_for_kafka(a);
    }
    if (a->api->key == API_TxnOffsetCommit) {
        return rewrite_message_respond(a, txn_offset_commit_error(&a->req, KAFKA_NOT_COORDINATOR));
    }
    return rewrite_message_respond(a, a->req.handler->error(&a->req, KAFKA_NOT_COORDINATOR));
}

/* ---- ListGroups. Clients merge the lists of all endpoints and nodes. ---- */

/* A share or streams group that has never used the gateway is not marked as Kafka's yet. */
static bool is_unlisted(const struct rewrite *a, const void *item)
{
    const struct list_groups_response_group *group = item;
    bool is_unmarked = (span_equal(group->protocol_type, SPAN_LITERAL("share")) ||
                        span_equal(group->protocol_type, SPAN_LITERAL("streams"))) &&
                       state_group(a->local.state, group->group_id) == NULL;
    return ledger_is_name(group->group_id) ||
           !(is_unmarked || rewrite_message_is_upstream_group(a, group->group_id));
}

enum rewrite_step rewrite_groups_list_end(struct rewrite *a, struct span encoded)
{
    struct list_groups_response *response = rewrite_message_decode(a, encoded);
    if (response != NULL && !a->local.has_caught_up) {
        *response = (struct list_groups_response){.error_code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS};
    } else if (response != NULL) {
        rewrite_message_split(a, REWRITE_ITEMS(response->groups), &response->groups_count,
                              is_unlisted);
    }
    return rewrite_message_respond(a, response);
}
