/* LeaveGroup (13), v0-5 (docs/reference/protocol.md, LeaveGroup).
 *
 * Up to v2 a request names one member. From v3 on it names several, each with its own error code;
 * v5 adds reasons. An operator removes a static member by its instance id alone. The response is
 * sent when all removals have been applied. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/classic_requests.h"
#include "server/core/group/runtime/pending_leaves.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rejection_log.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/group/runtime/session_view.h"
#include "server/core/request/audit.h"
#include "server/core/request/authorize.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"

/* How many removed and unknown members are logged per request. */
enum { LOGGED_MEMBERS = 100, LOGGED_UNKNOWN = 10 };

/* A leaving member, independent of the request version. */
struct departure {
    struct span member_id;
    struct span instance_id;
    struct span reason;
};

/* The result of a request. */
struct leave_result {
    struct leave_group_response *response;
    bool is_deferred; /* the response must wait for a removal to be applied */
    int32_t removed;
    int32_t unknown;
};

static int32_t departures_count(const struct request *req)
{
    const struct leave_group_request *request = req->body;
    return req->api_version < 3 ? 1 : request->members_count;
}

/* Bounds the cost of a lookup. A truncated id is still too long to match. */
static struct span truncate_id(struct span id)
{
    enum { MAX_BYTES = LIMIT_CLIENT_ID_BYTES + 64 };
    id.len = min(id.len, MAX_BYTES);
    return id;
}

static struct departure departure_at(const struct request *req, int32_t i)
{
    const struct leave_group_request *request = req->body;
    if (req->api_version < 3) {
        return (struct departure){.member_id = request->member_id};
    }
    const struct leave_group_request_member *member = &request->members[i];
    return (struct departure){
        .member_id = truncate_id(member->member_id),
        .instance_id = truncate_id(member->group_instance_id),
        .reason = member->reason,
    };
}

/* Returns the member's session, or NULL with the reason in [*error]. */
static struct member_session *find_leaving(struct coordinator *c,
                                           struct group_slot *slot,
                                           const struct departure *departure,
                                           int16_t *error)
{
    struct group_runtime *runtime = slot->runtime;
    *error = KAFKA_NONE;
    struct span member_id = departure->member_id;
    struct member_session *session = session_find(runtime, member_id);
    if (!span_is_null(departure->instance_id) &&
        (session == NULL || session->kind != SESSION_PENDING)) {
        if (member_id.len > 0) {
            *error = session_check_instance(c, slot, departure->instance_id, member_id);
        } else {
            const struct member *holder =
                group_member_by_instance(slot->committed, departure->instance_id);
            struct member_session *candidate =
                session_find_candidate(runtime, departure->instance_id);
            session = holder != NULL ? session_of(runtime, holder) : candidate;
        }
    }
    if (session == NULL && *error == KAFKA_NONE) {
        *error = KAFKA_UNKNOWN_MEMBER_ID;
    }
    return *error == KAFKA_NONE ? session : NULL;
}

/* Delays the request and returns true if a member is already being removed: R6 (removal in flight).
 * The same if one may be rejoining, since a removal in that batch would name the previous
 * incarnation. */
static bool must_wait(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    uint64_t rejoin_batch = slot->runtime->rejoin_batch;
    bool may_wait = slot->runtime->removals != NULL || rejoin_batch != 0;
    for (int32_t i = 0; may_wait && i < departures_count(req); i++) {
        struct departure departure = departure_at(req, i);
        const struct member_session *session = session_find(slot->runtime, departure.member_id);
        const struct member *holder =
            span_is_null(departure.instance_id)
                ? NULL
                : group_member_by_instance(slot->committed, departure.instance_id);
        if (holder != NULL) {
            session = session_of(slot->runtime, holder);
        }
        if (session != NULL && (session->removal != CAUSE_NONE ||
                                (rejoin_batch != 0 && session->consumer->batch == rejoin_batch))) {
            pending_write_wait(c, slot->runtime, req);
            return true;
        }
    }
    return false;
}

/* Delays the request for a read barrier and returns true if a member is unknown or fenced. This
 * must precede all removals: the handler runs again, and would then report the members that it had
 * removed itself as unknown. */
static bool waits_for_read_barrier(struct coordinator *c,
                                   struct group_slot *slot,
                                   struct request *req)
{
    for (int32_t i = 0; read_barrier_is_needed(c) && i < departures_count(req); i++) {
        struct departure departure = departure_at(req, i);
        int16_t error;
        if (find_leaving(c, slot, &departure, &error) == NULL &&
            read_barrier_delays_error(c, req, error)) {
            return true;
        }
    }
    return false;
}

/* Removing another user's worker needs DELETE on the group. True: the request has failed or
 * waits. */
static bool is_denied(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct group *group = slot->committed;
    if (group->consumer == NULL || group->consumer->workers_count == 0 ||
        authorize_allows(c, req, ACL_DELETE, ACL_GROUP, group->name)) {
        return false;
    }
    for (int32_t i = 0; i < departures_count(req); i++) {
        struct departure departure = departure_at(req, i);
        int16_t error;
        const struct member_session *session = find_leaving(c, slot, &departure, &error);
        if (session != NULL && authorize_is_other_user(req, session_member(session))) {
            return authorize_rejects(c, req, ACL_DELETE, ACL_GROUP, group->name);
        }
    }
    return false;
}

static void log_left(struct coordinator *c,
                     struct member_session *session,
                     const struct request *req,
                     struct span reason)
{
    const struct session_view view = session_view(session, session_member(session));
    struct span client_id = view.member != NULL     ? view.member->client_id
                            : session->join != NULL ? session->join->client_id
                                                    : SPAN_EMPTY;
    effects_log(&c->effects, EFFECT_INFO,
                "member_left group=%s member=%s client_id=%s by=%s host=%s reason=%s",
                effect_text(&c->effects, session->runtime->slot->committed->name),
                effect_text(&c->effects, session_id(session)), effect_text(&c->effects, client_id),
                effect_text(&c->effects, req->client_id),
                effect_host(&c->effects, req->client_host), effect_text(&c->effects, reason));
}

/* Returns true if the member is committed, so that the response must wait for its removal. */
static bool remove_member(struct coordinator *c,
                          struct member_session *session,
                          const struct request *req,
                          const struct departure *departure,
                          int32_t *removed)
{
    bool is_classic = session->runtime->slot->committed->consumer == NULL;
    const struct member *member = is_classic ? NULL : session_member(session);
    /* A fenced member is kept only because it may still be working on its partitions. Repeating the
     * removal must not free them (guarantee 3). */
    if (member != NULL && consumer_is_fenced(member)) {
        return false;
    }
    /* KIP-848 members leave with a heartbeat, so this request is not their own. */
    bool is_operator =
        req->is_operator || departure->member_id.len == 0 ||
        (member != NULL && member->consumer != NULL && !member->consumer->is_classic);
    enum rebalance_cause cause = is_operator ? CAUSE_OPERATOR : CAUSE_LEAVE;
    if ((*removed)++ < LOGGED_MEMBERS) {
        log_left(c, session, req, departure->reason);
    }
    if (session->kind == SESSION_CANDIDATE) {
        bool is_committed = session->was_pending;
        session_reject(c, session, KAFKA_UNKNOWN_MEMBER_ID, cause);
        return is_committed;
    }
    session_schedule_removal(c, session, cause);
    return true;
}

static struct leave_result new_result(struct request *req)
{
    struct leave_group_response *response = response_new(req, leave_group_response_schema());
    if (req->api_version >= 3) {
        response->members_count = departures_count(req);
        response->members = arena_alloc_raw(
            req->arena, (size_t)response->members_count * sizeof *response->members);
    }
    return (struct leave_result){.response = response};
}

/* Fills in the response. */
static void remove_members(struct coordinator *c,
                           struct group_slot *slot,
                           struct request *req,
                           struct leave_result *result)
{
    const struct leave_group_request *request = req->body;
    for (int32_t i = 0; i < departures_count(req); i++) {
        struct departure departure = departure_at(req, i);
        int16_t error;
        struct member_session *session = find_leaving(c, slot, &departure, &error);
        if (session != NULL && session->removal != CAUSE_NONE) {
            error = KAFKA_UNKNOWN_MEMBER_ID; /* a duplicate in the request */
        } else if (session != NULL) {
            result->is_deferred |= remove_member(c, session, req, &departure, &result->removed);
        } else if (result->unknown++ < LOGGED_UNKNOWN) {
            rejection_log_leave(c, req, departure.member_id, departure.instance_id, error);
        }
        if (req->api_version < 3) {
            result->response->error_code = error;
            break;
        }
        result->response->members[i] = (struct leave_group_response_member){
            .member_id = request->members[i].member_id,
            .group_instance_id = request->members[i].group_instance_id,
            .error_code = error,
        };
    }
}

void leave_group(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    /* A request may name all members plus LIMIT_CHANGES others. */
    if (audit_rejects_count(c, req, departures_count(req) - slot->committed->members_count)) {
        return;
    }
    struct group_runtime *runtime = runtime_of(c, slot);
    if (pending_write_blocks(slot, NULL)) {
        pending_write_wait(c, runtime, req);
        return;
    }
    if (must_wait(c, slot, req) || is_denied(c, slot, req) ||
        waits_for_read_barrier(c, slot, req)) {
        return;
    }
    struct leave_result result = new_result(req);
    remove_members(c, slot, req, &result);
    if (result.removed > LOGGED_MEMBERS) {
        effects_log(&c->effects, EFFECT_INFO, "members_left group=%s more=%d by=%s host=%s",
                    effect_text(&c->effects, slot->committed->name),
                    result.removed - LOGGED_MEMBERS, effect_text(&c->effects, req->client_id),
                    effect_host(&c->effects, req->client_host));
    }
    if (result.is_deferred && runtime->removals != NULL) {
        pending_leaves_add(c, &runtime->leaves, req, result.response);
    } else {
        response_items(c, req, result.response);
    }
}
