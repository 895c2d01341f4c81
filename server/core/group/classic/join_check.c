#include "server/core/group/classic/join_check.h"

#include <stdio.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/protocols.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/state_quota.h"

/* ---- Checks of the request ---- */

static void log_session_timeout(struct coordinator *c, const struct request *req)
{
    const struct join_group_request *request = req->body;
    char reason[160];
    snprintf(reason, sizeof reason,
             "Its session.timeout.ms is %d. Set it from %d (group.min.session.timeout.ms) to "
             "%d (group.max.session.timeout.ms).",
             request->session_timeout_ms, c->limits.session_timeout_min_ms,
             c->limits.session_timeout_max_ms);
    join_request_log_invalid(c, req, reason, "");
}

static int16_t check_request(struct coordinator *c, const struct request *req)
{
    const struct join_group_request *request = req->body;
    if (request->group_id.len == 0 || request->group_id.len > LIMIT_GROUP_ID_BYTES) {
        return KAFKA_INVALID_GROUP_ID;
    }
    if (request->session_timeout_ms < c->limits.session_timeout_min_ms ||
        request->session_timeout_ms > c->limits.session_timeout_max_ms) {
        log_session_timeout(c, req);
        return KAFKA_INVALID_SESSION_TIMEOUT;
    }
    struct span instance_id = request->group_instance_id;
    bool has_valid_length = instance_id.len > 0 && instance_id.len <= LIMIT_INSTANCE_ID_BYTES;
    if (!span_is_null(instance_id) && !has_valid_length) {
        return KAFKA_INVALID_REQUEST;
    }
    if (request->protocol_type.len > LIMIT_PROTOCOL_TYPE_BYTES ||
        request->protocols_count > LIMIT_PROTOCOLS) {
        join_request_log_invalid(
            c, req, "The request has too many protocols, or its protocol type is too long.", "");
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }

    if (join_request_bytes(request) >
        min(c->limits.member_metadata_bytes_max, LIMIT_MEMBER_BYTES)) {
        c->counters.limit_member_metadata++;
        effects_log(
            &c->effects, EFFECT_WARN,
            "join_rejected group=%s limit=group.max.member.metadata.bytes bytes=%lld client_id=%s "
            "host=%s",
            effect_text(&c->effects, request->group_id), (long long)join_request_bytes(request),
            effect_text(&c->effects, req->client_id), effect_host(&c->effects, req->client_host));
        return KAFKA_GROUP_MAX_SIZE_REACHED;
    }
    return KAFKA_NONE;
}

bool join_check_rejects(struct coordinator *c, struct request *req)
{
    const struct join_group_request *request = req->body;
    int16_t error = check_request(c, req);
    if (error != KAFKA_NONE) {
        join_respond_error(c, req, error,
                           error == KAFKA_GROUP_MAX_SIZE_REACHED ? SPAN_EMPTY : request->member_id);
        return true;
    }
    if (req->gone && request->member_id.len == 0) {
        /* nobody would learn the new id: R3 (unlearned member ids) */
        request_reject(c, req, KAFKA_UNKNOWN_MEMBER_ID);
        return true;
    }
    return false;
}

/* ---- Checks against the group ---- */

/* Returns the client's existing session, or NULL. */
static struct member_session *own_session(const struct group_slot *slot,
                                          const struct join_group_request *request)
{
    if (slot->runtime == NULL) {
        return NULL;
    }
    if (request->member_id.len > 0) {
        return session_find(slot->runtime, request->member_id);
    }
    if (span_is_null(request->group_instance_id)) {
        return NULL;
    }
    return session_find_holder(slot->runtime, request->group_instance_id);
}

/* Whether the group has group.max.size members. During a rebalance only clients that have joined
 * count, so an oversized group drops the last ones to join. A returning static member does not
 * count as new. */
static bool is_full(const struct coordinator *c,
                    const struct group_slot *slot,
                    const struct member_session *own)
{
    const struct group_runtime *runtime = slot->runtime;
    enum group_phase phase = runtime_phase(slot);
    if (phase == GROUP_EMPTY) {
        return false;
    }
    if (phase == GROUP_PREPARING) {
        bool has_joined = own != NULL && own->join != NULL;
        int32_t joined = runtime == NULL ? 0 : runtime->members_joined + runtime->candidates;
        return !has_joined && joined >= c->limits.group_size_max;
    }
    bool is_member = own != NULL && own->kind == SESSION_MEMBER;
    return !is_member && slot->committed->members_count >= c->limits.group_size_max;
}

/* The session's current contribution to the group's metadata size. */
static int64_t bytes_of(const struct member_session *session)
{
    const struct member *member = session_member(session);
    if (member == NULL) {
        return session->bytes;
    }
    return session->bytes + join_request_member_bytes(member);
}

/* Whether the join would exceed group.max.metadata.bytes. Assignments count too, so the group may
 * already be over the limit; a client that adds nothing may still rejoin. */
static bool exceeds_metadata_limit(const struct coordinator *c,
                                   const struct group_slot *slot,
                                   const struct member_session *own,
                                   const struct join_group_request *request)
{
    int64_t bytes = slot->committed->bytes;
    if (slot->runtime != NULL) {
        bytes += slot->runtime->bytes;
    }
    int64_t more = join_request_bytes(request);
    if (own != NULL) {
        more -= bytes_of(own);
    }
    return more > 0 && bytes + more > c->limits.group_metadata_bytes_max;
}

/* What the client takes up in the state already, as a pending id or as a member. */
static int64_t state_size_of_session(const struct member_session *session)
{
    if (session->kind == SESSION_PENDING || session->was_pending) {
        return STATE_SIZE_MEMBER + (int64_t)session_id(session).len;
    }
    return state_size_of_member(session_member(session));
}

/* Reserves state quota for the growth beyond the client's committed member or pending id. A
 * JoinGroup that supersedes an earlier one inherits its reservation. */
static bool reserve_state(struct coordinator *c,
                          const struct member_session *own,
                          struct request *req)
{
    const struct join_group_request *request = req->body;
    int64_t more = join_request_state_size(req);
    if (own != NULL) {
        more -= state_size_of_session(own);
    }

    const struct request *earlier = own == NULL ? NULL : own->join;
    if (earlier != NULL && more <= reservation_size(&earlier->reserved)) {
        reservation_add(&c->reservations, &req->reserved, earlier->reserved.account,
                        earlier->reserved.usage);
        return true;
    }
    struct request_error failure =
        state_quota_reserve(c, req, STATE_QUOTA_MEMBERS, request->group_id, more);
    return failure.error == KAFKA_NONE;
}

bool join_check_group_rejects(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct join_group_request *request = req->body;
    struct member_session *own = own_session(slot, request);
    if (is_full(c, slot, own)) {
        join_request_log_rejected(c, &c->counters.limit_group_size, "group.max.size",
                                  request->group_id, req);
        join_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED, SPAN_EMPTY);
        /* The error is fatal to the client, so the rebalance should not wait for it (KIP-389). */
        if (own != NULL && own->kind != SESSION_CANDIDATE) {
            session_schedule_removal(c, own, CAUSE_SIZE);
        }
        return true;
    }
    if (exceeds_metadata_limit(c, slot, own, request)) {
        join_request_log_rejected(c, &c->counters.limit_group_metadata, "group.max.metadata.bytes",
                                  request->group_id, req);
        join_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED, SPAN_EMPTY);
        return true;
    }
    if (!protocols_accept(slot, req)) {
        protocols_log_mismatch(c, slot, req);
        request_reject(c, req, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        return true;
    }
    if (!reserve_state(c, own, req)) {
        join_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED, SPAN_EMPTY);
        return true;
    }
    return false;
}
