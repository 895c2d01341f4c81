/* Handles a classic SyncGroup for a consumer group: returns the member's current assignment.
 *
 * It does so even if there is a newer target, where Kafka returns REBALANCE_IN_PROGRESS. The
 * member's next Heartbeat tells it to rejoin. Two clients depend on seeing each assignment:
 *
 * - librdkafka names the generation of its last successful SyncGroup in each JoinGroup. Until
 *   another succeeds, its joins look like delayed duplicates, and do not advance the member.
 * - kafka-python keeps its position in a partition until it gets an assignment without it. It would
 *   miss a seek, which takes the partition away only briefly: R31 (seeks). */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rejection_log.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_assignment.h"
#include "server/core/state/consumer/consumer_protocol.h"

static int16_t check(const struct group *group,
                     const struct member *member,
                     const struct sync_group_request *request)
{
    if (request->generation_id != member->consumer->epoch) {
        return KAFKA_ILLEGAL_GENERATION;
    }
    bool has_other_type = !span_is_null(request->protocol_type) &&
                          span_compare(request->protocol_type, group_protocol_type(group)) != 0;
    /* JoinGroup returned the member's first protocol, or any of them before the upgrade. */
    bool has_other_name = !span_is_null(request->protocol_name) &&
                          !group_member_supports(member, request->protocol_name);
    if (has_other_type || has_other_name) {
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    return KAFKA_NONE;
}

static void respond(struct coordinator *c, const struct member *member, struct request *req)
{
    const struct sync_group_request *request = req->body;
    struct sync_group_response *response = response_new(req, sync_group_response_schema());
    response->protocol_type = SPAN_LITERAL("consumer");
    response->protocol_name = request->protocol_name;
    if (span_is_null(request->protocol_name)) {
        response->protocol_name = arena_copy(req->arena, member->protocols->at[0].name);
    }

    /* The client can read the version in which it has written its subscription. */
    int16_t version = consumer_protocol_version(member->protocols->at[0].metadata);
    response->assignment =
        consumer_assignment_write(c->state, consumer_owned(member), version, req->arena);
    response_send(c, req, response);
}

void mixed_sync(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct sync_group_request *request = req->body;
    const struct member *member;
    struct group_runtime *runtime = runtime_of(c, slot);
    int16_t error = consumer_session_identify(c, slot, request->group_instance_id,
                                              request->member_id, /*is_classic=*/true, &member);
    if (error != KAFKA_NONE) {
        request_reject(c, req, error);
        return;
    }
    struct member_session *session = session_of(runtime, member);
    if (session->removal != CAUSE_NONE) {
        pending_write_wait(c, runtime, req); /* R6 (removal in flight) */
        return;
    }

    error = check(slot->committed, member, request);
    rejection_log_sync(c, req, error);
    if (error != KAFKA_NONE) {
        request_reject(c, req, error);
        return;
    }

    consumer_session_renew(c, session, member);
    session->consumer->progress.named_epoch = member->consumer->epoch;
    mixed_join_stop_timeout(c, session);
    respond(c, member, req);
}
