#include "server/gateway/rewrite/rewrite_heartbeat.h"

#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/core/state/group_routes.h"
#include "server/gateway/rewrite/rewrite_message.h"

static enum heartbeat_report report_of(const struct consumer_group_heartbeat_request *request,
                                       bool is_leaving)
{
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        if (request->topic_partitions[i].partitions_count > 0) {
            return HEARTBEAT_REPORT_SOME;
        }
    }
    return is_leaving ? HEARTBEAT_REPORT_RELEASED : HEARTBEAT_REPORT_NONE;
}

static void track_member(struct heartbeat_state *state,
                         const struct consumer_group_heartbeat_request *request,
                         bool is_leaving)
{
    uint64_t group_hash = hash_span(hash_begin(0), request->group_id);
    uint64_t key = hash_end(hash_span(group_hash, request->member_id));
    if (key != state->member_key) {
        *state = (struct heartbeat_state){.member_key = key};
    }
    if (request->topic_partitions_count >= 0) {
        state->report = report_of(request, is_leaving);
    } else if (state->follows_kafka && state->report == HEARTBEAT_REPORT_RELEASED) {
        state->report = HEARTBEAT_REPORT_NONE; /* that move was cancelled */
    }
}

/* Kafka stores the client id of each heartbeat, without a rebalance. So the mark is gone with the
 * first ordinary heartbeat, before the member can get a partition back. */
static enum rewrite_step forward_as_released(struct rewrite *rewrite)
{
    struct span client_id = rewrite->header.client_id;
    rewrite->header.client_id = HEARTBEAT_RELEASED_CLIENT_ID;
    enum rewrite_step step = rewrite_message_forward(rewrite);
    rewrite->header.client_id = client_id;
    return step;
}

enum rewrite_step rewrite_heartbeat_begin(struct rewrite *rewrite)
{
    const struct consumer_group_heartbeat_request *request = rewrite->request;
    struct heartbeat_state *state = &rewrite->heartbeat;
    track_member(state, request, rewrite->is_leaving);
    bool joins_or_leaves = request->member_epoch <= 0;
    if (joins_or_leaves) {
        state->follows_kafka = true;
        return REWRITE_PASS;
    }
    if (rewrite->is_leaving) {
        state->follows_kafka = false;
    }
    if (state->follows_kafka) {
        return REWRITE_PASS;
    }
    if (rewrite->is_leaving && state->report == HEARTBEAT_REPORT_RELEASED) {
        return forward_as_released(rewrite);
    }
    return rewrite_message_pass_request(rewrite);
}

/* A response with a new epoch must reach the client, or its commits would fail. */
static bool may_replace(const struct rewrite *rewrite,
                        const struct consumer_group_heartbeat_response *response)
{
    const struct consumer_group_heartbeat_request *request = rewrite->request;
    return response->member_epoch == request->member_epoch;
}

/* After COORDINATOR_LOAD_IN_PROGRESS, librdkafka would only repeat the same request. */
static enum rewrite_step ask_for_full_heartbeat(struct rewrite *rewrite)
{
    const void *error = rewrite->req.handler->error(&rewrite->req, KAFKA_COORDINATOR_NOT_AVAILABLE);
    return rewrite_message_respond(rewrite, error);
}

static enum rewrite_step revoke_all(struct rewrite *rewrite,
                                    struct consumer_group_heartbeat_response *response)
{
    struct heartbeat_state *state = &rewrite->heartbeat;
    /* If Kafka assigns partitions to an idle member now, only the mark can show that it has none.
     */
    if (state->report == HEARTBEAT_REPORT_NONE && response->assignment != NULL) {
        state->report = HEARTBEAT_REPORT_UNKNOWN;
    }
    /* A member without partitions has nothing to acknowledge, and would never report. */
    if (state->report == HEARTBEAT_REPORT_UNKNOWN && may_replace(rewrite, response)) {
        state->report = HEARTBEAT_REPORT_REQUESTED;
        return ask_for_full_heartbeat(rewrite);
    }
    if (state->report == HEARTBEAT_REPORT_NONE || state->report == HEARTBEAT_REPORT_RELEASED) {
        response->heartbeat_interval_ms =
            min(response->heartbeat_interval_ms, LIMIT_MOVE_HEARTBEAT_MS);
    }
    response->assignment =
        codec_new(rewrite->arena, consumer_group_heartbeat_response_assignment_schema(), 1);
    return rewrite_message_respond(rewrite, response);
}

/* For a group that is not leaving, until the client is known to have Kafka's assignment. */
static enum rewrite_step follow_kafka(struct rewrite *rewrite,
                                      const struct consumer_group_heartbeat_response *response,
                                      struct span encoded)
{
    const struct consumer_group_heartbeat_request *request = rewrite->request;
    struct heartbeat_state *state = &rewrite->heartbeat;
    if (response->assignment != NULL) {
        state->follows_kafka = true;
        /* The client lists these partitions once it has taken them. A move must wait for that list,
         * and not ask for an earlier one. */
        bool has_partitions = response->assignment->topic_partitions_count > 0;
        if (state->report == HEARTBEAT_REPORT_UNKNOWN && has_partitions) {
            state->report = HEARTBEAT_REPORT_SOME;
        }
        return rewrite_message_pass_response(rewrite, encoded);
    }

    /* The client may have revoked its partitions for a move that was cancelled. Each heartbeat
     * checks this again, since this node may not have applied that move yet. That costs a copy of
     * each response, until Kafka sends an assignment. */
    bool may_have_revoked = group_routes_was_leaving_kafka(rewrite->local.state, request->group_id);
    if (may_have_revoked && may_replace(rewrite, response)) {
        state->follows_kafka = true;
        return ask_for_full_heartbeat(rewrite);
    }
    return rewrite_message_pass_response(rewrite, encoded);
}

enum rewrite_step rewrite_heartbeat_end(struct rewrite *rewrite, struct span encoded)
{
    struct consumer_group_heartbeat_response *response = rewrite_message_decode(rewrite, encoded);
    if (response == NULL) {
        return REWRITE_CLOSE;
    }
    /* A member that has missed a move to Kafka still has its epoch from Roster. Until another has
     * joined, Kafka has no consumer group of that name, and its error would end the client. */
    if (response->error_code == KAFKA_GROUP_ID_NOT_FOUND) {
        response->error_code = KAFKA_UNKNOWN_MEMBER_ID;
        return rewrite_message_respond(rewrite, response);
    }
    if (response->error_code != KAFKA_NONE) {
        return rewrite_message_pass_response(rewrite, encoded);
    }
    if (rewrite->is_leaving) {
        return revoke_all(rewrite, response);
    }

    return follow_kafka(rewrite, response, encoded);
}
