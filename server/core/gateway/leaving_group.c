#include "server/core/gateway/leaving_group.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group_routes.h"

static bool owns_partitions(const struct consumer_protocol_subscription *subscription)
{
    for (int32_t i = 0; i < subscription->owned_partitions_count; i++) {
        if (subscription->owned_partitions[i].partitions_count > 0) {
            return true;
        }
    }
    return false;
}

/* A cooperative member keeps its partitions while it rejoins (KIP-429). It becomes a follower in
 * its present generation, so that it can still commit when its SyncGroup revokes them. */
static struct leaving_step on_join(struct request *req, const struct join_group_request *request)
{
    struct consumer_protocol_subscription subscription;
    /* KafkaJS restarts its consumer after the other retriable errors. */
    struct join_group_response *response = req->handler->error(req, KAFKA_NOT_COORDINATOR);
    if (request->member_id.len == 0 || request->protocols_count == 0 ||
        request->protocols->metadata.len > LIMIT_PART_BYTES ||
        !consumer_protocol_read_subscription(request->protocols->metadata, req->arena,
                                             &subscription)) {
        return (struct leaving_step){.response = response};
    }
    if (!owns_partitions(&subscription)) {
        return (struct leaving_step){response, request->member_id};
    }
    response->error_code = KAFKA_NONE;
    response->generation_id = max(subscription.generation_id, 0);
    response->protocol_type = request->protocol_type;
    response->protocol_name = request->protocols->name;
    return (struct leaving_step){.response = response};
}

/* A request with assignments completes a rebalance that began before the move. */
static struct leaving_step on_sync(struct request *req, const struct sync_group_request *request)
{
    static const uint8_t no_partitions[10]; /* version 0, no topics, empty user data */
    struct sync_group_response *response = req->handler->error(req, KAFKA_NONE);
    response->protocol_type = request->protocol_type;
    response->protocol_name = request->protocol_name;
    response->assignment = span_of(no_partitions, sizeof no_partitions);
    return (struct leaving_step){.response = request->assignments_count > 0 ? NULL : response};
}

/* A fenced member gives up its partitions, and rejoins with the same id (KIP-848). An empty
 * assignment would be gentler, but Kafka would not correct it after a cancelled move. */
static struct leaving_step on_heartbeat(struct request *req,
                                        const struct consumer_group_heartbeat_request *request)
{
    if (request->member_epoch == 0) {
        return (struct leaving_step){req->handler->error(req, KAFKA_COORDINATOR_LOAD_IN_PROGRESS),
                                     request->member_id};
    }
    struct consumer_group_heartbeat_response *response =
        req->handler->error(req, KAFKA_FENCED_MEMBER_EPOCH);
    response->error_message = SPAN_LITERAL("The group is moving to another coordinator.");
    return (struct leaving_step){.response = request->member_epoch < 0 ? NULL : response};
}

struct leaving_step leaving_group_step(struct request *req)
{
    switch (req->api_key) {
        case API_JoinGroup:
            return on_join(req, req->body);
        case API_SyncGroup:
            return on_sync(req, req->body);
        case API_ConsumerGroupHeartbeat:
            return on_heartbeat(req, req->body);
        default:
            return (struct leaving_step){0};
    }
}

/* A removal that has to wait is left to the client's retry. A request that a later one has
 * overtaken says nothing about what the member owns now. */
static bool may_remove(const struct member_session *session, const struct request *req)
{
    const struct consumer_session *consumer = session->consumer;
    return session->kind == SESSION_MEMBER && session->removal == CAUSE_NONE &&
           !pending_write_blocks(session->runtime->slot, NULL) &&
           session->runtime->rejoin_batch == 0 && !consumer_is_worker(session_member(session)) &&
           (consumer == NULL ||
            req->sequence >= max(consumer->progress.joined, consumer->progress.last_request));
}

bool leaving_group_intercept(struct coordinator *c, struct request *req, struct span group_id)
{
    if (!group_routes_is_leaving(c->state, group_id)) {
        return false;
    }
    struct leaving_step step = leaving_group_step(req);
    /* R9 (frozen leader): its successor may have cancelled the move. */
    if (step.response == NULL || read_barrier_delays(c, req)) {
        return step.response != NULL;
    }
    struct group_slot *slot = step.member_id.len == 0 ? NULL : state_group(c->state, group_id);
    const struct member *member =
        slot == NULL ? NULL : group_find_member(slot->committed, step.member_id);
    struct member_session *session =
        member == NULL ? NULL : session_of(runtime_of(c, slot), member);
    if (session != NULL && may_remove(session, req)) {
        effects_log(&c->effects, EFFECT_INFO, "member_left group=%s member=%s reason=move",
                    effect_text(&c->effects, group_id), effect_text(&c->effects, step.member_id));
        session_schedule_removal(c, session, CAUSE_LEAVE);
    }
    response_send(c, req, step.response);
    return true;
}
