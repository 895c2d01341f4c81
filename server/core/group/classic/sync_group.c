/* SyncGroup (14), v0-5, for a classic group.
 *
 * The group leader's request carries the assignment of all members. All requests, including the
 * leader's, are delayed until it has been applied. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/classic_requests.h"
#include "server/core/group/classic/sync_assignment.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rejection_log.h"
#include "server/core/request/read_barrier.h"

static int16_t check(const struct request *req, const struct group *group)
{
    const struct sync_group_request *request = req->body;
    if (request->generation_id != group->generation) {
        return KAFKA_ILLEGAL_GENERATION;
    }
    bool has_other_type = !span_is_null(request->protocol_type) &&
                          span_compare(request->protocol_type, group_protocol_type(group)) != 0;
    if (has_other_type) {
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }

    /* A member that joined before a downgrade from a consumer group was sent its own first
     * protocol. The group is then marked as changed, and another generation follows. */
    bool has_other_name = !span_is_null(request->protocol_name) &&
                          span_compare(request->protocol_name, group_protocol_name(group)) != 0;
    if (has_other_name && !group->is_changed) {
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    return KAFKA_NONE;
}

static void sync_member(struct coordinator *c,
                        struct group_slot *slot,
                        struct member_session *session,
                        struct request *req)
{
    const struct group *group = slot->committed;
    const struct member *member = group_member_by_id(group, session->member);
    ensure(member != NULL);
    session_touch(c, session, member->session_timeout_ms);
    switch (runtime_phase(slot)) {
        case GROUP_EMPTY:
            request_reject(c, req, KAFKA_UNKNOWN_MEMBER_ID);
            break;
        case GROUP_PREPARING:
            request_reject(c, req, KAFKA_REBALANCE_IN_PROGRESS);
            break;
        case GROUP_COMPLETING:
            session_delay_sync(c, session, req);
            if (member->id == group_ext(group)->leader) {
                sync_assignment_propose(c, session);
            }
            break;
        case GROUP_STABLE:
            session->has_synced = true;
            sync_assignment_respond(c, slot, member, req);
            break;
    }
}

/* Renews the session and counts the SyncGroup as received: the delay is not the member's fault. */
static void wait_for_write(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct sync_group_request *request = req->body;
    const struct member *member = group_find_member(slot->committed, request->member_id);
    bool is_own = member != NULL && session_matches_instance(member, request->group_instance_id);
    if (is_own && check(req, slot->committed) == KAFKA_NONE) {
        runtime_renew_session(c, slot, member);
        session_find(slot->runtime, request->member_id)->has_synced = true;
    }
    pending_write_wait(c, slot->runtime, req);
}

void sync_group(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct sync_group_request *request = req->body;
    /* The write may be this generation's assignment. A retry by the group leader must get that one,
     * instead of proposing a second (guarantee 2). */
    if (pending_write_blocks(slot, NULL)) {
        wait_for_write(c, slot, req);
        return;
    }

    struct member_session *session = NULL;
    int16_t error =
        session_identify(c, slot, request->group_instance_id, request->member_id, &session);
    if (error != KAFKA_NONE) {
        request_reject(c, req, error);
        return;
    }
    if (session->removal != CAUSE_NONE) {
        pending_write_wait(c, session->runtime, req); /* R6 (removal in flight) */
        return;
    }

    error = check(req, slot->committed);
    if (error != KAFKA_NONE) {
        rejection_log_sync(c, req, error);
        request_reject(c, req, error);
    } else if (session->kind != SESSION_MEMBER) {
        request_reject(c, req, KAFKA_REBALANCE_IN_PROGRESS); /* it awaits its first generation */
    } else {
        sync_member(c, slot, session, req);
    }
}
