#include "server/core/group/runtime/join_request.h"

#include <stdio.h>
#include <string.h>

#include "server/core/group/runtime/member_id.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/state/state_size.h"

int32_t join_request_timeout_ms(const struct request *req)
{
    const struct join_group_request *request = req->body;
    bool has_timeout = req->api_version > 0 && request->rebalance_timeout_ms >= 0;
    return has_timeout ? request->rebalance_timeout_ms : request->session_timeout_ms;
}

struct span join_request_reason(const struct join_group_request *request)
{
    struct span reason = request->reason;
    if (reason.len > REBALANCE_HISTORY_REASON_BYTES) {
        reason.len = REBALANCE_HISTORY_REASON_BYTES;
    }
    return reason.len == 0 ? SPAN_NULL : reason;
}

int64_t join_request_bytes(const struct join_group_request *request)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < request->protocols_count; i++) {
        bytes += (int64_t)(request->protocols[i].name.len + request->protocols[i].metadata.len);
    }
    return bytes;
}

int64_t join_request_member_bytes(const struct member *member)
{
    const struct member_protocols *protocols = member->protocols;
    int64_t bytes = 0;
    for (int32_t i = 0; i < protocols->count; i++) {
        bytes += (int64_t)(protocols->at[i].name.len + protocols->at[i].metadata.len);
    }
    return bytes;
}

int64_t join_request_state_size(struct request *req)
{
    const struct join_group_request *request = req->body;
    struct span instance_id = request->group_instance_id;
    struct span member_id = request->member_id;
    if (member_id.len == 0) {
        member_id = member_id_make(req, span_is_null(instance_id) ? req->client_id : instance_id);
    }
    size_t texts = member_id.len + instance_id.len + req->client_id.len + req->client_host.len;
    return STATE_SIZE_MEMBER + (int64_t)texts +
           (int64_t)request->protocols_count * STATE_SIZE_PROTOCOL + join_request_bytes(request);
}

bool join_request_has_same_names(const struct join_group_request *request,
                                 const struct member *member)
{
    if (request->protocols_count != member->protocols->count) {
        return false;
    }
    for (int32_t i = 0; i < request->protocols_count; i++) {
        if (span_compare(request->protocols[i].name, member->protocols->at[i].name) != 0) {
            return false;
        }
    }
    return true;
}

bool join_request_is_unchanged(const struct join_group_request *request,
                               const struct member *member)
{
    if (!join_request_has_same_names(request, member)) {
        return false;
    }
    for (int32_t i = 0; i < request->protocols_count; i++) {
        if (span_compare(request->protocols[i].metadata, member->protocols->at[i].metadata) != 0) {
            return false;
        }
    }
    return true;
}

/* ---- The member that joins ---- */

bool join_request_is_without_id(const struct request *req)
{
    const struct join_group_request *request = req->body;
    return req->api_version < JOIN_REQUEST_MEMBER_ID_REQUIRED_SINCE && request->member_id.len == 0;
}

bool join_request_needs_id(const struct request *req)
{
    const struct join_group_request *request = req->body;
    bool is_anonymous = request->member_id.len == 0 && span_is_null(request->group_instance_id);
    return is_anonymous && req->api_version >= JOIN_REQUEST_MEMBER_ID_REQUIRED_SINCE;
}

struct record_member join_request_record(struct request *req, struct span member_id, uint64_t id)
{
    const struct join_group_request *request = req->body;
    struct record_member record = {
        .id = id,
        .member_id = member_id,
        .instance_id = request->group_instance_id,
        .client_id = req->client_id,
        .client_host = req->client_host,
        .session_timeout_ms = request->session_timeout_ms,
        .rebalance_timeout_ms = join_request_timeout_ms(req),
        .joined_without_id = join_request_is_without_id(req),
        .protocols_count = request->protocols_count,
    };
    size_t count = (size_t)request->protocols_count;
    record.protocols = arena_alloc(req->arena, count * sizeof *record.protocols);
    for (size_t i = 0; i < count; i++) {
        record.protocols[i].name = request->protocols[i].name;
        record.protocols[i].metadata = request->protocols[i].metadata;
    }
    return record;
}

bool join_request_keeps_member(const struct request *req, const struct member *member)
{
    const struct join_group_request *request = req->body;
    /* A member that rejoins has evidently learned its id. Its row is written again to clear
     * joined_without_id: R3 (unlearned member ids). */
    if (member->joined_without_id || !join_request_is_unchanged(request, member)) {
        return false;
    }
    bool has_same_timeouts = request->session_timeout_ms == member->session_timeout_ms &&
                             join_request_timeout_ms(req) == member->rebalance_timeout_ms;
    bool is_same_client = span_compare(req->client_id, member->client_id) == 0 &&
                          span_compare(req->client_host, member->client_host) == 0;
    return has_same_timeouts && is_same_client;
}

void join_request_log_rejected(struct coordinator *c,
                               uint64_t *counter,
                               const char *limit,
                               struct span group,
                               const struct request *req)
{
    (*counter)++;
    effects_log(&c->effects, EFFECT_WARN, "join_rejected group=%s limit=%s client_id=%s host=%s",
                effect_text(&c->effects, group), limit, effect_text(&c->effects, req->client_id),
                effect_host(&c->effects, req->client_host));
}

void join_request_log_invalid(struct coordinator *c,
                              const struct request *req,
                              const char *reason,
                              const char *blockers)
{
    const struct join_group_request *request = req->body;
    effects_log(
        &c->effects, EFFECT_WARN, "join_rejected group=%s client_id=%s host=%s reason=\"%s\"%s%s",
        effect_text(&c->effects, request->group_id), effect_text(&c->effects, req->client_id),
        effect_host(&c->effects, req->client_host), reason,
        blockers[0] == '\0' ? "" : " blocked_by=", blockers);
}

void join_request_add_blocker(struct coordinator *c,
                              char list[JOIN_REQUEST_BLOCKERS_BYTES],
                              struct span protocol,
                              struct span member_id)
{
    size_t len = strlen(list);
    snprintf(list + len, JOIN_REQUEST_BLOCKERS_BYTES - len, "%s%s:%s", len == 0 ? "" : ",",
             effect_text(&c->effects, protocol), effect_text(&c->effects, member_id));
}
