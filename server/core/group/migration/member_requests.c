/* Entry points of the membership APIs. Each looks up the group and dispatches on its type:
 *
 * JoinGroup, SyncGroup, Heartbeat: group/classic/, or mixed_*.c for a consumer group.
 * JoinGroup for an empty group: upgrade.c if a policy or the topics need it, else downgrade.c.
 * LeaveGroup: group/classic/leave_group.c for both types, after upgrade.c for an operator's.
 * ConsumerGroupHeartbeat: group/consumer/, or upgrade.c for a classic group.
 *
 * Only JoinGroup and ConsumerGroupHeartbeat create a missing group. */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/classic/classic_requests.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/classic/join_check.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/consumer_heartbeat.h"
#include "server/core/group/consumer/member/consumer_response.h"
#include "server/core/group/migration/migration.h"
#include "server/core/group/migration/topic_needs.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/rejection_log.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/request/group_claim.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_assignment.h"
#include "server/core/state/consumer/consumer_protocol.h"
#include "server/core/state/group/group_policy.h"

/* Charges the loop's budget for handling the member that a request names. */
static void charge(struct coordinator *c,
                   const struct group *group,
                   struct span member_id,
                   struct span instance_id)
{
    const struct member *member;
    if (member_id.len > 0) {
        member = group_find_member(group, member_id);
    } else {
        member = group_member_by_instance(group, instance_id);
    }
    consumer_runtime_charge(c, member);
}

/* ---- JoinGroup ---- */

/* Whether the client can become a member of a consumer group, without its own assignor. */
static bool accepts_server_assignment(const struct coordinator *c,
                                      const struct join_group_request *request)
{
    bool is_consumer = span_equal(request->protocol_type, SPAN_LITERAL("consumer"));
    if (c->limits.consumer_migration == MIGRATION_DISABLED || !is_consumer) {
        return false;
    }
    return request->protocols_count == 0 ||
           consumer_protocol_is_builtin(request->protocols[0].name);
}

/* Whether the group has a policy that the server can enforce for this client. */
static bool policy_applies(const struct coordinator *c,
                           const struct group *group,
                           const struct join_group_request *request)
{
    return group_policy_affects_assignment(c->state, group) &&
           accepts_server_assignment(c, request);
}

/* Whether the server is to assign an empty group, if this client is its first member. */
static bool starts_server_assigned(const struct coordinator *c,
                                   const struct group *group,
                                   const struct join_group_request *request)
{
    if (policy_applies(c, group, request)) {
        return true;
    }
    if (request->protocols_count == 0 || !accepts_server_assignment(c, request)) {
        return false;
    }
    return topics_of_subscription_need_server(c->state, group, request->protocols[0].metadata);
}

static bool has_operator_pause(const struct state *state, const struct group *group)
{
    struct policy_rules pauses = group_policy_rules(group, POLICY_PAUSE);
    for (int32_t i = 0; i < pauses.count; i++) {
        if (!pauses.at[i].is_for_seek && group_policy_is_live(state, group, &pauses.at[i])) {
            return true;
        }
    }
    return false;
}

/* Rejecting a first member to which the policy cannot apply would end its application, so it gets a
 * classic group that ignores the policy. It must not lift a pause meant for earlier members. */
static bool may_downgrade(const struct coordinator *c,
                          const struct group *group,
                          const struct join_group_request *request)
{
    if (group->members_count > 0 || starts_server_assigned(c, group, request)) {
        return false;
    }
    return !group_has_had_members(group) || !has_operator_pause(c->state, group);
}

/* A classic group ignores its policy, so it is upgraded at the first opportunity. */
static void join_classic_group(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    bool has_policy = policy_applies(c, slot->committed, req->body);
    bool is_empty = runtime_phase(slot) == GROUP_EMPTY;
    if (is_empty && starts_server_assigned(c, slot->committed, req->body)) {
        upgrade_for(c, slot, req);
    } else if (has_policy && has_operator_pause(c->state, slot->committed)) {
        /* The client retries until the group is empty or resumed. */
        join_request_log_invalid(c, req,
                                 "The group is paused, and a member uses a custom assignor: "
                                 "stop that member, or resume the group.",
                                 "");
        request_reject(c, req, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    } else {
        join_group(c, slot, req);
    }
}

/* [slot] may be NULL. */
static bool waits_for_claim(struct coordinator *c,
                            const struct group_slot *slot,
                            struct request *req)
{
    if (slot == NULL) {
        return false;
    }
    /* The first members of a classic group are not in the state until their rebalance ends. */
    const struct group *group = slot->committed;
    bool is_memberless_classic = group->consumer == NULL && group->members_count == 0;
    if (is_memberless_classic && runtime_phase(slot) != GROUP_EMPTY) {
        return false;
    }
    return group_claim_delays_join(c, req, group);
}

void join_group_handle(struct coordinator *c, struct request *req)
{
    const struct join_group_request *request = req->body;
    if (join_check_rejects(c, req)) {
        return;
    }
    struct group_slot *slot = state_group(c->state, request->group_id);
    if (waits_for_claim(c, slot, req)) {
        return;
    }
    if (slot == NULL) {
        join_missing_group(c, req);
    } else if (slot->committed->consumer == NULL) {
        join_classic_group(c, slot, req);
    } else if (may_downgrade(c, slot->committed, request)) {
        downgrade_empty(c, slot, req);
    } else {
        charge(c, slot->committed, request->member_id, request->group_instance_id);
        mixed_join(c, slot, req);
    }
}

void *join_group_error(struct request *req, int16_t error)
{
    const struct join_group_request *request = req->body;
    struct join_group_response *response = response_new(req, join_group_response_schema());
    response->error_code = error;
    response->member_id = request->member_id;
    return response;
}

/* ---- SyncGroup, Heartbeat, LeaveGroup ---- */

/* Returns the group, or rejects the request and returns NULL. */
static struct group_slot *find_group(struct coordinator *c,
                                     struct request *req,
                                     struct span group_id)
{
    if (group_id.len == 0) {
        request_reject(c, req, KAFKA_INVALID_GROUP_ID);
        return NULL;
    }
    struct group_slot *slot = state_group(c->state, group_id);
    if (slot == NULL) {
        request_reject(c, req, KAFKA_UNKNOWN_MEMBER_ID);
    }
    return slot;
}

/* From v5 on, both fields are required (KIP-559). */
static bool lacks_protocol(const struct request *req)
{
    const struct sync_group_request *request = req->body;
    bool is_incomplete =
        span_is_null(request->protocol_type) || span_is_null(request->protocol_name);
    return req->api_version >= 5 && is_incomplete;
}

void sync_group_handle(struct coordinator *c, struct request *req)
{
    const struct sync_group_request *request = req->body;
    /* The error for an empty group id takes precedence, but not that for a missing group. */
    if (request->group_id.len > 0 && lacks_protocol(req)) {
        rejection_log_sync(c, req, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        request_reject(c, req, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        return;
    }
    struct group_slot *slot = find_group(c, req, request->group_id);
    if (slot == NULL) {
        return;
    }

    if (slot->committed->consumer != NULL) {
        charge(c, slot->committed, request->member_id, SPAN_NULL);
        mixed_sync(c, slot, req);
        return;
    }
    bool is_upgrading = upgrade_before_sync(c, slot, req);
    if (!is_upgrading) {
        sync_group(c, slot, req);
    }
}

void *sync_group_error(struct request *req, int16_t error)
{
    struct sync_group_response *response = response_new(req, sync_group_response_schema());
    response->error_code = error;
    return response;
}

void heartbeat_handle(struct coordinator *c, struct request *req)
{
    const struct heartbeat_request *request = req->body;
    struct group_slot *slot = find_group(c, req, request->group_id);
    if (slot == NULL) {
        return;
    }
    if (slot->committed->consumer != NULL) {
        mixed_heartbeat(c, slot, req);
    } else {
        upgrade_before_heartbeat(c, slot);
        heartbeat(c, slot, req);
    }
}

void *heartbeat_error(struct request *req, int16_t error)
{
    struct heartbeat_response *response = response_new(req, heartbeat_response_schema());
    response->error_code = error;
    return response;
}

/* Logs one line per request, with its first member. */
static void log_missing_group(struct coordinator *c, const struct request *req)
{
    const struct leave_group_request *request = req->body;
    if (req->api_version < LEAVE_GROUP_MEMBERS_SINCE) {
        rejection_log_leave(c, req, request->member_id, SPAN_NULL, KAFKA_UNKNOWN_MEMBER_ID);
    } else if (request->members_count > 0) {
        rejection_log_leave(c, req, request->members[0].member_id,
                            request->members[0].group_instance_id, KAFKA_UNKNOWN_MEMBER_ID);
    }
}

/* Whether the client of a classic group's member may be working. */
static bool may_work(struct coordinator *c, const struct group *group, const struct member *member)
{
    if (!group_has_consumer_protocol(group)) {
        return true;
    }
    struct arena *arena = &c->effects.arena;
    struct range_set assigned =
        consumer_assignment_read(c->state, group, member, CLASSIC_LIST_ASSIGNED, arena);
    struct range_set owned =
        consumer_assignment_read(c->state, group, member, CLASSIC_LIST_OWNED, arena);
    return assigned.count + owned.count > 0;
}

/* Only a consumer group can keep a removed member's partitions until it has stopped (fencing.h).
 * Kafka's own request is left as it is: tools send it for a static member that they have stopped,
 * and it has no way to skip the wait. */
static bool needs_upgrade_to_remove(struct coordinator *c,
                                    const struct group *group,
                                    const struct request *req)
{
    if (!req->is_operator || req->ends_lease || group->consumer != NULL) {
        return false;
    }
    const struct leave_group_request *request = req->body;
    for (int32_t i = 0; i < request->members_count; i++) {
        const struct member *member = group_find_member(group, request->members[i].member_id);
        if (member != NULL && may_work(c, group, member)) {
            return true;
        }
    }
    return false;
}

/* The handler runs again once the group is upgraded. */
static void upgrade_to_remove(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    struct request_error failure = upgrade_check_policy(c, slot, req);
    if (failure.error == KAFKA_NONE) {
        failure = upgrade_for_policy(c, slot, req);
    }
    if (failure.error != KAFKA_NONE) {
        effects_log(&c->effects, EFFECT_INFO, "removal_rejected group=%s reason=\"%.*s\"",
                    effect_text(&c->effects, slot->committed->name), (int)failure.text.len,
                    (const char *)failure.text.data);
        request_reject(c, req, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    }
}

void leave_group_handle(struct coordinator *c, struct request *req)
{
    const struct leave_group_request *request = req->body;
    if (request->group_id.len == 0) {
        request_reject(c, req, KAFKA_INVALID_GROUP_ID);
        return;
    }
    struct group_slot *slot = state_group(c->state, request->group_id);
    if (slot != NULL && needs_upgrade_to_remove(c, slot->committed, req)) {
        upgrade_to_remove(c, slot, req);
        return;
    }
    if (slot != NULL) {
        leave_group(c, slot, req);
        return;
    }

    /* The handler runs again after the read barrier, and logs only then. */
    if (!read_barrier_delays_error(c, req, KAFKA_UNKNOWN_MEMBER_ID)) {
        log_missing_group(c, req);
        response_send_error(c, req, KAFKA_UNKNOWN_MEMBER_ID);
    }
}

/* UNKNOWN_MEMBER_ID is reported per member, any other error at the top level. Versions up to 2 have
 * only the top-level error. */
void *leave_group_error(struct request *req, int16_t error)
{
    const struct leave_group_request *request = req->body;
    struct leave_group_response *response = response_new(req, leave_group_response_schema());
    if (req->api_version < LEAVE_GROUP_MEMBERS_SINCE || error != KAFKA_UNKNOWN_MEMBER_ID) {
        response->error_code = error;
        return response;
    }
    response->members_count = request->members_count;
    response->members =
        response_elements(req, leave_group_response_member_schema(), request->members_count);
    for (int32_t i = 0; i < request->members_count; i++) {
        response->members[i].member_id = request->members[i].member_id;
        response->members[i].group_instance_id = request->members[i].group_instance_id;
        response->members[i].error_code = error;
    }
    return response;
}

/* ---- ConsumerGroupHeartbeat ---- */

void consumer_group_heartbeat_handle(struct coordinator *c, struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (consumer_heartbeat_check_rejects(c, req)) {
        return;
    }
    struct group_slot *slot = state_group(c->state, request->group_id);
    if (request->member_epoch == 0) {
        if (waits_for_claim(c, slot, req)) {
            return;
        }
    }
    if ((req->done & STEP_LEFT) != 0) {
        consumer_respond_left(c, req);
    } else if (slot != NULL && slot->committed->consumer != NULL) {
        consumer_heartbeat(c, slot, req);
    } else if (request->member_epoch != 0) {
        /* GROUP_ID_NOT_FOUND is fatal for Java and librdkafka consumers. UNKNOWN_MEMBER_ID makes
         * them rejoin. */
        consumer_respond_error(c, req, KAFKA_UNKNOWN_MEMBER_ID, SPAN_NULL);
    } else {
        upgrade_for(c, slot, req);
    }
}

void *consumer_group_heartbeat_error(struct request *req, int16_t error)
{
    struct consumer_group_heartbeat_response *response =
        response_new(req, consumer_group_heartbeat_response_schema());
    response->error_code = error;
    return response;
}
