/* JoinGroup (11), v0-9, for a classic group.
 *
 * A valid request (join_check.h) is delayed until the rebalance completes, gets the current
 * generation, or gets a member id to rejoin with.
 *
 * Versions: v0 has no rebalance timeout. From v4 on a request without a member id gets
 * MEMBER_ID_REQUIRED (KIP-394). v5 adds instance ids (KIP-345), v9 SkipAssignment (KIP-814). */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/classic/join_check.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/member_id.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"

/* Covers a late timer, and the SyncGroup that a restarted static member has yet to send. */
enum { SYNC_MARGIN_MS = 1000 };

/* Whether the member could be removed for its missing SyncGroup while its JoinGroup is delayed. */
static bool is_sync_due_soon(const struct coordinator *c,
                             const struct group_runtime *runtime,
                             const struct member *member)
{
    if (session_of(runtime, member)->has_synced) {
        return false;
    }
    int64_t delay_end_ms = c->now_ms + LIMIT_BACKOFF_WAIT_MS;
    return deadline_at_ms(&c->deadlines, &runtime->sync_due) <= delay_end_ms + SYNC_MARGIN_MS;
}

/* Returns true if the rate limiter has taken over the member's request. */
static bool is_rate_limited(struct coordinator *c,
                            struct group_runtime *runtime,
                            const struct member *member,
                            struct request *req)
{
    if (!rebalance_is_churn(runtime, member)) {
        return false;
    }
    /* A delayed member must keep its partitions, and its removal would start a rebalance too. */
    if (is_sync_due_soon(c, runtime, member)) {
        return false;
    }
    return rebalance_limiter_delays(c, runtime, member, req);
}

static void join_as_new(struct coordinator *c,
                        struct group_slot *slot,
                        struct request *req,
                        struct span prefix)
{
    struct group_runtime *runtime = runtime_of(c, slot);
    struct member_session *session =
        session_add(runtime, member_id_make(req, prefix), SESSION_CANDIDATE);
    rebalance_join(c, session, req, CAUSE_JOIN);
}

static void join_without_id(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct join_group_request *request = req->body;
    struct span instance_id = request->group_instance_id;
    if (span_is_null(instance_id)) {
        join_as_new(c, slot, req, req->client_id);
        return;
    }
    const struct member *old = group_member_by_instance(slot->committed, instance_id);
    struct member_session *candidate = session_find_candidate(runtime_of(c, slot), instance_id);
    /* A known instance id without a member id means that the client has restarted (KIP-345). The
     * latest request wins the instance id, and its previous holder is fenced. */
    if (old != NULL) {
        join_replace(c, slot, old, req);
    } else if (candidate != NULL) {
        join_replace_candidate(c, candidate, req);
    } else {
        join_as_new(c, slot, req, instance_id);
    }
}

/* Handles a committed member's JoinGroup. Unchanged protocols usually mean a retry after a lost
 * response or a failover, which should not make the whole group rebalance. Any Raft leader can
 * recognize one: R2 (whole generation record).
 *
 * The exception is the group leader of a stable group. It watches the topics' metadata for the
 * group, and an unchanged JoinGroup is how it asks to assign new partitions. */
static void rejoin(struct coordinator *c,
                   struct group_slot *slot,
                   const struct member *member,
                   struct request *req)
{
    const struct join_group_request *request = req->body;
    const struct group *group = slot->committed;
    struct member_session *session = session_of(slot->runtime, member);
    bool may_be_retry = false;
    switch (runtime_phase(slot)) {
        case GROUP_EMPTY:
            request_reject(c, req, KAFKA_UNKNOWN_MEMBER_ID);
            return;
        case GROUP_PREPARING:
            break;
        case GROUP_COMPLETING: /* the client may have missed the response */
            may_be_retry = true;
            break;
        case GROUP_STABLE: /* the leader rejoins to compute a new assignment */
            may_be_retry = member->id != group_ext(group)->leader;
            break;
    }

    if (may_be_retry && join_request_is_unchanged(request, member)) {
        session_touch(c, session, member->session_timeout_ms);
        join_respond_current(c, slot, member, req);
        return;
    }
    if (!is_rate_limited(c, slot->runtime, member, req)) {
        rebalance_join(c, session, req, CAUSE_CHANGE);
    }
}

/* Rejects the request and returns true if its member id does not hold its instance id. */
static bool is_fenced(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct join_group_request *request = req->body;
    struct span instance_id = request->group_instance_id;
    if (span_is_null(instance_id)) {
        return false;
    }
    if (group_pending(slot->committed, request->member_id) != NULL) {
        request_reject(c, req, KAFKA_UNKNOWN_SERVER_ERROR); /* as Kafka: such ids are not static */
        return true;
    }
    int16_t error = session_check_instance(c, slot, instance_id, request->member_id);
    if (error != KAFKA_NONE) {
        request_reject(c, req, error);
    }
    return error != KAFKA_NONE;
}

static void join_with_id(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct join_group_request *request = req->body;
    if (is_fenced(c, slot, req)) {
        return;
    }
    const struct member *member = group_find_member(slot->committed, request->member_id);
    struct member_session *session = session_find(runtime_of(c, slot), request->member_id);
    bool is_leaving = session != NULL && session->removal != CAUSE_NONE;
    if (is_leaving) {
        /* Accepting the join would admit a member that is about to be removed, and rejecting it
         * would report a removal that is not committed: R6 (removal in flight). */
        pending_write_wait(c, slot->runtime, req);
    } else if (member != NULL) {
        rejoin(c, slot, member, req);
    } else if (session != NULL) { /* a pending member or a candidate */
        rebalance_join(c, session, req, CAUSE_JOIN);
    } else {
        request_reject(c, req, KAFKA_UNKNOWN_MEMBER_ID);
    }
}

/* Renews the session, since the delay is not the member's fault. A client with the wrong instance
 * id must not keep another's session alive. */
static void wait_for_write(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct join_group_request *request = req->body;
    const struct member *member = group_find_member(slot->committed, request->member_id);
    if (member != NULL && session_matches_instance(member, request->group_instance_id)) {
        runtime_renew_session(c, slot, member);
    }
    pending_write_wait(c, slot->runtime, req);
}

/* Limits a client before it gets an id, since rebalances wait for pending members. A restarted
 * static member is known by its instance id; a new client only by its address. */
static bool is_rate_limited_without_id(struct coordinator *c,
                                       struct group_runtime *runtime,
                                       struct request *req)
{
    const struct join_group_request *request = req->body;
    struct span instance_id = request->group_instance_id;
    if (!span_is_null(instance_id)) {
        const struct member *old = group_member_by_instance(runtime->slot->committed, instance_id);
        if (old != NULL) {
            return is_rate_limited(c, runtime, old, req);
        }
    }
    return rebalance_limiter_delays(c, runtime, NULL, req);
}

/* A JoinGroup is one of three kinds:
 * - A new dynamic member, from v4 on, only gets an id, and joins with its next request (KIP-394).
 *   Otherwise each retry after a client-side timeout would add a member that nobody runs.
 * - A request with a member id is that second request, or an existing member's rejoin.
 * - Any other request joins in one step. An old client does not know MEMBER_ID_REQUIRED, and a
 *   static member's retries are recognized by its instance id (KIP-345).
 *
 * A request that waits for a write or for the rate limiter is later dispatched from the start, so
 * all checks see the state of that time. */
void join_group(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct join_group_request *request = req->body;
    bool has_id = request->member_id.len > 0;
    bool is_static_start = !has_id && !span_is_null(request->group_instance_id);
    /* After a failover the runtime may not exist yet, and the checks need its sessions. */
    runtime_of(c, slot);
    bool gets_id = join_request_needs_id(req);
    bool is_replacement = is_static_start && runtime_phase(slot) == GROUP_STABLE;

    /* Handlers see only applied state, so a join that is decided during a membership write would be
     * based on members that are about to change. There are two exceptions. Issuing an id changes no
     * member. Replacements of different static members in a stable group are independent, so a mass
     * restart need not take one Raft round trip per member. */
    const struct request *replacement = is_replacement ? req : NULL;
    if (!gets_id && pending_write_blocks(slot, replacement)) {
        wait_for_write(c, slot, req);
        return;
    }
    if (join_check_group_rejects(c, slot, req)) {
        return;
    }

    /* A request with an id is limited in rejoin(), once it is known to cause a rebalance. */
    if (has_id) {
        join_with_id(c, slot, req);
        return;
    }
    if (is_rate_limited_without_id(c, slot->runtime, req)) {
        return;
    }
    if (gets_id) {
        join_issue_member_id(c, slot, req);
    } else {
        join_without_id(c, slot, req);
    }
}
