/* LeaveGroup (13), v0-5: protocol.md, "Admin requests".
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
#include "server/core/request/authorize.h"
#include "server/core/request/change_set.h"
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
    int32_t unknown_logged;
};

static int32_t departures_count(const struct request *req)
{
    const struct leave_group_request *request = req->body;
    return req->api_version < LEAVE_GROUP_MEMBERS_SINCE ? 1 : request->members_count;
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
    if (req->api_version < LEAVE_GROUP_MEMBERS_SINCE) {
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
    struct member_session *session = session_find(slot->runtime, departure->member_id);

    /* A pending id is never static, so an instance id that comes with it is ignored. */
    bool is_pending = session != NULL && session->kind == SESSION_PENDING;
    bool names_instance = !span_is_null(departure->instance_id) && !is_pending;
    if (names_instance && departure->member_id.len == 0) {
        session = session_find_holder(slot->runtime, departure->instance_id);
    } else if (names_instance) {
        *error = session_check_instance(c, slot, departure->instance_id, departure->member_id);
        if (*error != KAFKA_NONE) {
            return NULL;
        }
    }

    *error = session == NULL ? KAFKA_UNKNOWN_MEMBER_ID : KAFKA_NONE;
    return session;
}

/* Unlike find_leaving(), this neither validates nor logs. */
static const struct member_session *find_named(const struct group_slot *slot,
                                               const struct departure *departure)
{
    if (!span_is_null(departure->instance_id)) {
        const struct member *holder =
            group_member_by_instance(slot->committed, departure->instance_id);
        if (holder != NULL) {
            return session_of(slot->runtime, holder);
        }
    }
    return session_find(slot->runtime, departure->member_id);
}

/* Whether a member is already being removed: R6 (removal in flight). Or whether one may be
 * rejoining, since a removal in that batch would name the previous incarnation. */
static bool must_wait(const struct group_slot *slot, const struct request *req)
{
    uint64_t rejoin_batch = slot->runtime->rejoin_batch;
    if (slot->runtime->removals == NULL && rejoin_batch == 0) {
        return false;
    }

    for (int32_t i = 0; i < departures_count(req); i++) {
        struct departure departure = departure_at(req, i);
        const struct member_session *session = find_named(slot, &departure);
        if (session == NULL) {
            continue;
        }
        if (session->removal != CAUSE_NONE) {
            return true;
        }
        if (rejoin_batch != 0 && session->consumer->batch == rejoin_batch) {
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
    if (!read_barrier_is_needed(c)) {
        return false;
    }
    for (int32_t i = 0; i < departures_count(req); i++) {
        struct departure departure = departure_at(req, i);
        int16_t error;
        find_leaving(c, slot, &departure, &error);
        if (read_barrier_delays_error(c, req, error)) {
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
    bool has_workers = group->consumer != NULL && group->consumer->workers_count > 0;
    if (!has_workers || authorize_allows(c, req, ACL_DELETE, ACL_GROUP, group->name)) {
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
    struct span client_id = SPAN_EMPTY;
    if (view.member != NULL) {
        client_id = view.member->client_id;
    } else if (session->join != NULL) {
        client_id = session->join->client_id;
    }
    effects_log(&c->effects, EFFECT_INFO,
                "member_left group=%s member=%s client_id=%s by=%s host=%s reason=%s",
                effect_text(&c->effects, session->runtime->slot->committed->name),
                effect_text(&c->effects, session_id(session)), effect_text(&c->effects, client_id),
                effect_text(&c->effects, req->client_id),
                effect_host(&c->effects, req->client_host), effect_text(&c->effects, reason));
}

/* Tells a member that leaves from one that somebody else removes. [member] may be NULL. */
static enum rebalance_cause cause_of(const struct request *req,
                                     const struct departure *departure,
                                     const struct member *member)
{
    if (req->is_operator || departure->member_id.len == 0) {
        return CAUSE_OPERATOR;
    }
    /* KIP-848 members leave with a heartbeat, so this request is not their own. */
    bool is_in_consumer_group = member != NULL && member->consumer != NULL;
    if (is_in_consumer_group && !member->consumer->is_classic) {
        return CAUSE_OPERATOR;
    }
    return CAUSE_LEAVE;
}

static void remove_member(struct coordinator *c,
                          struct member_session *session,
                          const struct request *req,
                          const struct departure *departure,
                          struct leave_result *result)
{
    const struct member *member = NULL; /* needed only in a consumer group */
    if (session->runtime->slot->committed->consumer != NULL) {
        member = session_member(session);
    }
    /* A fenced member is kept only because it may still be working on its partitions. Repeating the
     * removal must not free them (guarantee 3). */
    if (member != NULL && consumer_is_fenced(member) && !req->ends_lease) {
        return;
    }

    if (result->removed < LOGGED_MEMBERS) {
        log_left(c, session, req, departure->reason);
    }
    result->removed++;

    /* Only a client that is in the state needs a record, for which the response must wait. */
    if (session->kind != SESSION_CANDIDATE || session->was_pending) {
        result->is_deferred = true;
    }
    enum rebalance_cause cause = cause_of(req, departure, member);
    if (session->kind == SESSION_CANDIDATE) {
        session_reject(c, session, KAFKA_UNKNOWN_MEMBER_ID, cause);
    } else {
        /* A plain removal must not take back a forced one that is not yet written. */
        session->has_lost_lease |= req->ends_lease;
        session_schedule_removal(c, session, cause);
    }
}

static struct leave_result new_result(struct request *req)
{
    struct leave_group_response *response = response_new(req, leave_group_response_schema());
    if (req->api_version >= LEAVE_GROUP_MEMBERS_SINCE) {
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
            remove_member(c, session, req, &departure, result);
        } else if (result->unknown_logged < LOGGED_UNKNOWN) {
            result->unknown_logged++;
            rejection_log_leave(c, req, departure.member_id, departure.instance_id, error);
        }

        if (req->api_version < LEAVE_GROUP_MEMBERS_SINCE) {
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
    if (change_set_rejects_count(c, req, departures_count(req) - slot->committed->members_count)) {
        return;
    }

    /* A delayed request starts over, so every wait comes before the first removal. */
    struct group_runtime *runtime = runtime_of(c, slot);
    if (pending_write_blocks(slot, NULL) || must_wait(slot, req)) {
        pending_write_wait(c, runtime, req);
        return;
    }
    if (is_denied(c, slot, req)) {
        return;
    }
    if (waits_for_read_barrier(c, slot, req)) {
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
