/* Issues member ids (KIP-394), and creates groups on their first JoinGroup.
 *
 * A client without an id gets one with MEMBER_ID_REQUIRED. The id is committed before the response,
 * so it survives a failover. */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/member_id.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/request/state_quota.h"

/* In place of a group's id: the group that the same proposal creates. */
enum { NEW_GROUP = 0 };

/* An id whose record is in flight. It is on the heap, since the request may time out first. */
struct issued_id {
    uint64_t group; /* or NEW_GROUP */
    int32_t session_timeout_ms;
    size_t member_id_len;
    uint8_t member_id[];
};

/* The id's record is no longer in flight. */
static void count_down(struct coordinator *c, const struct issued_id *issued_id)
{
    if (issued_id->group == NEW_GROUP) {
        return; /* there was no runtime to count it in */
    }
    struct group_slot *slot = state_group_by_id(c->state, issued_id->group);
    if (slot == NULL || slot->runtime == NULL) {
        return;
    }
    struct group_runtime *runtime = slot->runtime;
    ensure(runtime->pending_proposed > 0);
    runtime->pending_proposed--;
    runtime_mark_dirty(c, runtime);
}

static void add_pending_session(struct coordinator *c,
                                struct group_slot *slot,
                                const struct issued_id *issued_id)
{
    struct span member_id = span_of(issued_id->member_id, issued_id->member_id_len);
    struct group_runtime *runtime = runtime_of(c, slot);
    struct member_session *session = session_find(runtime, member_id);
    if (session == NULL) { /* else runtime_of() has just created it */
        session = session_add(runtime, member_id, SESSION_PENDING);
        session_touch(c, session, issued_id->session_timeout_ms);
    }
    session->is_inherited = false;
}

static void log_created(struct coordinator *c, const struct apply_result *apply_result)
{
    const struct group_slot *slot = state_group_by_id(c->state, apply_result->group);
    if (apply_result->id == 0 || slot == NULL) {
        return; /* the group already existed */
    }
    c->counters.groups_created++;
    effects_log(&c->effects, EFFECT_INFO, "group_created group=%s",
                effect_text(&c->effects, slot->committed->name));
}

static void issue_done(struct coordinator *c,
                       struct proposal *proposal,
                       const struct apply_result *apply_results,
                       int count)
{
    struct issued_id *issued_id = proposal->data;
    const struct apply_result *apply_result = &apply_results[count - 1];
    struct group_slot *slot = state_group_by_id(c->state, apply_result->group);
    if (issued_id->group == NEW_GROUP) {
        log_created(c, &apply_results[0]);
    }
    count_down(c, issued_id);
    if (slot != NULL && apply_result->error == KAFKA_NONE) {
        add_pending_session(c, slot, issued_id);
    }
    free(issued_id);

    struct request *req = proposal->req;
    if (req == NULL) {
        return;
    }
    if (apply_result->error == KAFKA_NONE) {
        /* member_id_make() is deterministic for a request, so this is the committed id. */
        join_respond_error(c, req, KAFKA_MEMBER_ID_REQUIRED, member_id_make(req, req->client_id));
    } else {
        request_dispatch(c, req); /* the group was deleted in the meantime */
    }
}

static void issue_failed(struct coordinator *c,
                         struct proposal *proposal,
                         int16_t error,
                         bool is_rejected)
{
    (void)error;
    /* After a timeout the record may still be applied, and issue_done() then counts it. */
    if (is_rejected) {
        count_down(c, proposal->data);
    }
}

static void propose_member_id(struct coordinator *c,
                              uint64_t group,
                              struct request *req,
                              struct buf *records)
{
    const struct join_group_request *request = req->body;
    struct span member_id = member_id_make(req, req->client_id);
    struct record_member_pending pending = {
        .group = group,
        .member_id = member_id,
        .session_timeout_ms = request->session_timeout_ms,
    };
    record_append(records, RECORD_MEMBER_PENDING, &pending);

    struct issued_id *issued_id = memory_new(sizeof *issued_id + member_id.len);
    issued_id->group = group;
    issued_id->session_timeout_ms = request->session_timeout_ms;
    issued_id->member_id_len = member_id.len;
    memcpy(issued_id->member_id, member_id.data, member_id.len);
    struct proposal *proposal = proposal_submit(c, req, records, issue_done);
    proposal->data = issued_id;
    proposal->drop = free;
    proposal->failed = issue_failed;
}

void join_issue_member_id(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    struct group_runtime *runtime = runtime_of(c, slot);
    if (slot->committed->pending_count + runtime->pending_proposed >= LIMIT_PENDING_MEMBERS) {
        c->counters.limit_group_size++;
        join_respond_error(c, req, KAFKA_GROUP_MAX_SIZE_REACHED, SPAN_EMPTY);
        return;
    }
    struct buf records = BUF_EMPTY;
    runtime->pending_proposed++;
    propose_member_id(c, slot->committed->id, req, &records);
}

static void created_done(struct coordinator *c,
                         struct proposal *proposal,
                         const struct apply_result *apply_results,
                         int count)
{
    ensure(count == 1);
    log_created(c, &apply_results[0]);
    if (proposal->req != NULL) {
        request_dispatch(c, proposal->req);
    }
}

void join_missing_group(struct coordinator *c, struct request *req)
{
    const struct join_group_request *request = req->body;
    if (request->member_id.len > 0) {
        /* The id is from a deleted group. This error makes the client join again without it. */
        request_reject(c, req, KAFKA_UNKNOWN_MEMBER_ID);
        return;
    }
    if (request->protocol_type.len == 0 || request->protocols_count == 0) {
        join_request_log_invalid(c, req, "The request has no protocols.", "");
        request_reject(c, req, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        return;
    }

    if (state_totals(c->state)->groups >= (uint64_t)c->limits.groups_max) {
        join_request_log_rejected(c, &c->counters.limit_groups, "coordinator.max.groups",
                                  request->group_id, req);
        request_reject(c, req, KAFKA_POLICY_VIOLATION);
        return;
    }
    int64_t size = join_request_state_size(req);
    struct request_error failure =
        state_quota_reserve(c, req, STATE_QUOTA_NEW, request->group_id, size);
    if (failure.error != KAFKA_NONE) {
        request_reject(c, req, KAFKA_POLICY_VIOLATION);
        return;
    }

    struct record_group_created created = {.name = request->group_id,
                                           .creator = state_quota_account(c, req)};
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_GROUP_CREATED, &created);
    /* One proposal creates the group and issues the id, which saves a Raft round trip. */
    if (join_request_needs_id(req)) {
        propose_member_id(c, NEW_GROUP, req, &records);
    } else {
        proposal_submit(c, req, &records, created_done);
    }
}
