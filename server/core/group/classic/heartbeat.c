/* Heartbeat (12), v0-4, for a classic group.
 *
 * Renews the member's session and responds immediately. It is delayed only while the member is
 * being removed, R6 (removal in flight), or before a fencing error (request/read_barrier.h). */
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/classic_requests.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/group_routes.h"

static int32_t session_timeout_ms(const struct group *group, const struct member_session *session)
{
    const struct member *member = group_member_by_id(group, session->member);
    return member == NULL ? 0 : member->session_timeout_ms;
}

void heartbeat(struct coordinator *c, struct group_slot *slot, struct request *req)
{
    const struct heartbeat_request *request = req->body;
    struct member_session *session = NULL;
    int16_t error =
        session_identify(c, slot, request->group_instance_id, request->member_id, &session);
    if (error != KAFKA_NONE) {
        request_reject(c, req, error);
        return;
    }
    if (session->removal != CAUSE_NONE) {
        pending_write_wait(c, session->runtime, req);
        return;
    }
    if (request->generation_id != slot->committed->generation) {
        request_reject(c, req, KAFKA_ILLEGAL_GENERATION);
        return;
    }

    /* The session is renewed during a rebalance too. A member may take up to its rebalance
     * timeout to finish its work and rejoin (KIP-62), and the error below tells it to do so. */
    if (session->kind == SESSION_MEMBER) {
        session_touch(c, session, session_timeout_ms(slot->committed, session));
        session_time_heartbeat(session, c->now_ms);
    }
    c->counters.heartbeats++;

    /* R32 (moves): the members of a group that moves give up their partitions by rejoining. */
    if (runtime_phase(slot) == GROUP_PREPARING ||
        group_routes_is_leaving(c->state, request->group_id)) {
        request_reject(c, req, KAFKA_REBALANCE_IN_PROGRESS);
    } else {
        respond_ok(c, req);
    }
}
