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

/* False for an empty list. May yield. */
static bool are_upstream(const struct rewrite *rewrite, const struct span *ids, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        if (!rewrite_message_is_upstream_group(rewrite, ids[i])) {
            return false;
        }
    }
    return count > 0;
}

static bool fetches_from_kafka(const struct rewrite *rewrite,
                               const struct offset_fetch_request *request)
{
    enum { OFFSET_FETCH_WITH_GROUPS = 8 };
    if (rewrite->req.api_version < OFFSET_FETCH_WITH_GROUPS) {
        return rewrite_message_is_upstream_group(rewrite, request->group_id);
    }
    for (int32_t i = 0; i < request->groups_count; i++) {
        if (!rewrite_message_is_upstream_group(rewrite, request->groups[i].group_id)) {
            return false;
        }
    }
    return request->groups_count > 0;
}

/* For a request that names one group. Its handler knows the field, since ACLs are checked on it. */
static const struct span *group_id_of(const struct rewrite *rewrite)
{
    return (const void *)((const uint8_t *)rewrite->request +
                          rewrite->req.handler->permission.name_at);
}

static bool is_for_kafka(const struct rewrite *rewrite)
{
    const struct describe_groups_request *classic = rewrite->request;
    const struct consumer_group_describe_request *consumers = rewrite->request;
    const struct delete_groups_request *deletion = rewrite->request;
    const struct txn_offset_commit_request *transaction = rewrite->request;
    switch (rewrite->api->key) {
        case API_OffsetFetch:
            return fetches_from_kafka(rewrite, rewrite->request);
        case API_DescribeGroups:
            return are_upstream(rewrite, classic->groups, classic->groups_count);
        case API_ConsumerGroupDescribe:
            return are_upstream(rewrite, consumers->group_ids, consumers->group_ids_count);
        case API_DeleteGroups:
            return are_upstream(rewrite, deletion->groups_names, deletion->groups_names_count);
        case API_TxnOffsetCommit:
            return are_upstream(rewrite, &transaction->group_id, 1);
        default:
            return are_upstream(rewrite, group_id_of(rewrite), 1);
    }
}

/* Sends Kafka version 0 of another request, in the client's name. */
static enum rewrite_step forward_instead(struct rewrite *rewrite,
                                         const struct api *api,
                                         const void *request)
{
    size_t start = frame_begin_request(&rewrite->out, api, 0, rewrite->header.correlation_id,
                                       rewrite->header.client_id);
    codec_encode(api->request(), 0, request, &rewrite->out);
    frame_end_response(&rewrite->out, start);
    return REWRITE_FORWARD;
}

/* Sent in place of the member's join, so Kafka authorizes it as the client's own. Without an
 * instance id, a static member leaves permanently too. */
static enum rewrite_step forward_leave(struct rewrite *rewrite, struct span member_id)
{
    if (rewrite->api->key == API_JoinGroup) {
        struct leave_group_request leave = {.group_id = *group_id_of(rewrite),
                                            .member_id = member_id};
        return forward_instead(rewrite, api_find(API_LeaveGroup), &leave);
    }
    struct consumer_group_heartbeat_request *leave =
        codec_new(rewrite->arena, consumer_group_heartbeat_request_schema(), 1);
    leave->group_id = *group_id_of(rewrite);
    leave->member_id = member_id;
    leave->member_epoch = -1;
    return forward_instead(rewrite, rewrite->api, leave);
}

/* Without a leader the move cannot end, so the members return to Kafka meanwhile. */
static bool is_leaving_kafka(const struct rewrite *rewrite)
{
    bool names_one_group =
        rewrite->req.handler != NULL && !rewrite->req.handler->permission.is_checked_by_handler;
    if (!names_one_group || rewrite->local.leader_id == 0) {
        return false;
    }
    return group_routes_is_leaving(rewrite->local.state, *group_id_of(rewrite));
}

static enum rewrite_step take_step(struct rewrite *rewrite, struct leaving_step step)
{
    rewrite->own = step.response;
    rewrite->delay_ms = step.delay_ms;
    rewrite->moving_group = *group_id_of(rewrite);
    if (step.member_id.len > 0) {
        return forward_leave(rewrite, step.member_id);
    }
    return rewrite_message_respond(rewrite, step.response);
}

static enum rewrite_step begin_for_kafka(struct rewrite *rewrite)
{
    rewrite->is_leaving = is_leaving_kafka(rewrite);
    if (rewrite->is_leaving) {
        struct leaving_step step = leaving_group_step(&rewrite->req);
        if (step.response != NULL) {
            return take_step(rewrite, step);
        }
    }
    if (rewrite->api->key == API_ConsumerGroupHeartbeat) {
        return rewrite_heartbeat_begin(rewrite);
    }
    /* Unlike REWRITE_PASS, this brings Kafka's response to rewrite_groups_end(). */
    if (rewrite->api->key == API_Heartbeat && rewrite->is_leaving) {
        return rewrite_message_pass_request(rewrite);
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

enum rewrite_step rewrite_groups_end(struct rewrite *rewrite, struct span encoded)
{
    /* A leave that has failed is repeated with the member's next join, and the move waits for it.
     */
    if (rewrite->api->key == API_JoinGroup && !has_left(encoded)) {
        rewrite->delay_ms = 0;
    }
    /* Kafka has responded to a leave. The client gets the response that take_step() has kept. */
    if (rewrite->own != NULL) {
        return rewrite_message_respond(rewrite, rewrite->own);
    }
    if (rewrite->api->key == API_ConsumerGroupHeartbeat) {
        return rewrite_heartbeat_end(rewrite, encoded);
    }

    /* A classic member of a leaving group has renewed its session, and is told to rejoin. */
    struct heartbeat_response *response = rewrite_message_decode(rewrite, encoded);
    if (response != NULL && response->error_code == KAFKA_NONE) {
        response->error_code = KAFKA_REBALANCE_IN_PROGRESS;
    }
    return rewrite_message_respond(rewrite, response);
}

enum rewrite_step rewrite_groups_begin(struct rewrite *rewrite)
{
    rewrite->req.handler = coordinator_find_handler(rewrite->api->key);
    if (is_for_kafka(rewrite)) {
        return begin_for_kafka(rewrite);
    }
    if (rewrite->api->key == API_TxnOffsetCommit) {
        return rewrite_message_respond(
            rewrite, txn_offset_commit_error(&rewrite->req, KAFKA_NOT_COORDINATOR));
    }
    return rewrite_message_respond(
        rewrite, rewrite->req.handler->error(&rewrite->req, KAFKA_NOT_COORDINATOR));
}

/* ---- ListGroups. Clients merge the lists of all endpoints and nodes. ---- */

/* Kafka's list loses the ledgers, and its copies of Roster's groups. */
static bool is_unlisted(const struct rewrite *rewrite, const void *item)
{
    const struct list_groups_response_group *group = item;
    if (ledger_is_name(group->group_id)) {
        return true;
    }
    /* A share or streams group that has never used the gateway is not marked as Kafka's yet. */
    bool is_share_or_streams = span_equal(group->protocol_type, SPAN_LITERAL("share")) ||
                               span_equal(group->protocol_type, SPAN_LITERAL("streams"));
    if (is_share_or_streams && state_group(rewrite->local.state, group->group_id) == NULL) {
        return false;
    }
    return !rewrite_message_is_upstream_group(rewrite, group->group_id);
}

enum rewrite_step rewrite_groups_list_end(struct rewrite *rewrite, struct span encoded)
{
    struct list_groups_response *response = rewrite_message_decode(rewrite, encoded);
    if (response != NULL && !rewrite->local.has_caught_up) {
        *response = (struct list_groups_response){.error_code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS};
    } else if (response != NULL) {
        rewrite_message_split(rewrite, REWRITE_ITEMS(response->groups), &response->groups_count,
                              is_unlisted);
    }
    return rewrite_message_respond(rewrite, response);
}
