/* Decides when a worker heartbeat gets a response. The server controls the rate by long polling, so
 * a client never sleeps and cannot spin. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/placement/placement.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/request/read_barrier.h"

/* A leaky bucket limits a worker's idle heartbeats. It holds one second, and each adds
 * this much. */
enum { SECOND_MS = 1000, IDLE_HEARTBEAT_MS = SECOND_MS / LIMIT_IDLE_HEARTBEATS };
/* A wakeup costs about as much as a heartbeat. So when many requests wait, idle heartbeats are
 * completed together at multiples of COALESCE_MS. It is short, because such a burst delays other
 * requests. */
enum { COALESCE_REQUESTS = 500, COALESCE_MS = 8 };

int64_t worker_poll_deadline_ms(const struct worker_heartbeat *hb)
{
    int64_t hold_ms = consumer_session_hold_ms(hb->c, hb->member);
    int64_t due_ms = hb->received_ms + hold_ms;
    bool is_coalesced = hb->c->delayed >= COALESCE_REQUESTS && hold_ms > COALESCE_MS;
    return is_coalesced ? due_ms - due_ms % COALESCE_MS : due_ms;
}

/* The number of shards that the worker is to release or to prepare. */
static int32_t count_handovers(const struct worker_heartbeat *hb)
{
    struct range_set incoming = placement_incoming(hb->runtime, hb->member);
    int64_t revoking = assigned_ranges_partitions(consumer_revoking(hb->member));
    return (int32_t)(revoking + range_set_partitions(&incoming));
}

/* The worker's next heartbeat carries its release or readiness. A simple client sends that only
 * after the response, so a long poll would delay the handover. The polls therefore start short.
 * They double, so that a slow handover soon costs no more than any other waiting. */
static int32_t longest_poll_ms(const struct worker_heartbeat *hb)
{
    const struct worker_session *worker = hb->session->consumer->worker;
    int32_t handovers = count_handovers(hb);
    if (handovers == 0) {
        return LIMIT_HOLD_MS;
    }
    return handovers == worker->sent_handovers ? worker->handover_poll_ms : LIMIT_ASK_FIRST_MS;
}

/* When a response with this assignment [version] is due, if the lease allows waiting that long. */
static int64_t due_of(const struct worker_heartbeat *hb, uint64_t version)
{
    const struct worker_session *worker = hb->session->consumer->worker;
    bool is_newly_drained = !worker->sent_drained && placement_is_drained(hb->group, hb->member);
    if (hb->req->heartbeat.skips_long_poll || is_newly_drained) {
        return hb->received_ms;
    }
    if (version != (uint64_t)hb->request->version) {
        /* If this version was sent before, either the response was lost or the worker ignores it.
         * An immediate response would let the latter spin. */
        bool is_repeated = version == worker->sent_version && !hb->has_written;
        return is_repeated ? hb->received_ms + LIMIT_RETELL_MS : hb->received_ms;
    }

    int32_t wait_ms = worker_standby_has_news(hb) ? 0 : longest_poll_ms(hb);
    if (hb->request->wait_ms >= 0) {
        wait_ms = min(wait_ms, hb->request->wait_ms);
    }

    int64_t due_ms = hb->received_ms + wait_ms;
    if (hb->has_written) {
        return due_ms;
    }
    /* Whatever wait_ms asks for, an idle heartbeat waits until it fits into the leaky bucket. */
    return max(due_ms, worker->drained_ms + IDLE_HEARTBEAT_MS - SECOND_MS);
}

/* The other half of the long poll is left for the commit. Unless that takes longer, the response
 * renews the lease as early as without a linger. */
int32_t worker_poll_linger_ms(const struct worker_heartbeat *hb)
{
    int64_t due_ms =
        min(due_of(hb, hb->member->consumer->worker->version), worker_poll_deadline_ms(hb));
    int64_t left_ms = max(due_ms - hb->c->now_ms, 0);
    return (int32_t)min(left_ms / 2, hb->c->limits.worker_append_linger_ms);
}

/* Stores what due_of() needs to pace the worker's next heartbeat. */
static void remember_response(const struct worker_heartbeat *hb, uint64_t version)
{
    struct worker_session *worker = hb->session->consumer->worker;
    int64_t now_ms = hb->c->now_ms;
    bool is_idle = version == (uint64_t)hb->request->version && !hb->has_written;
    if (is_idle) {
        int64_t empty_ms = max(worker->drained_ms, now_ms) + IDLE_HEARTBEAT_MS;
        worker->drained_ms = min(empty_ms, now_ms + SECOND_MS);
    }

    int32_t handovers = count_handovers(hb);
    if (handovers != worker->sent_handovers) {
        worker->handover_poll_ms = LIMIT_ASK_FIRST_MS;
    } else {
        worker->handover_poll_ms = min(2 * worker->handover_poll_ms, LIMIT_HOLD_MS);
    }
    worker->sent_handovers = handovers;
    worker->sent_version = version;
    worker->sent_drained = hb->response->drained;
}

void worker_poll(struct worker_heartbeat *hb)
{
    struct coordinator *c = hb->c;
    if (hb->req->gone) {
        response_send_error(c, hb->req, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return;
    }

    struct assignment_update update = worker_respond_update(hb);
    uint64_t version = update.version;
    int64_t due_ms = due_of(hb, version);
    if (hb->is_step_deferred && hb->req->sequence == hb->session->consumer->progress.last_request) {
        /* Otherwise a worker that never long-polls would take no step in a busy group. */
        due_ms = max(due_ms, hb->received_ms + LIMIT_STEP_WAIT_MS);
    }

    due_ms = min(due_ms, worker_poll_deadline_ms(hb));
    if (c->now_ms < due_ms) {
        long_poll_begin(c, hb->session, &hb->long_poll, due_ms);
        if (hb->is_step_deferred && hb->long_poll.session != NULL) {
            long_poll_queue(&hb->long_poll);
        }
        return;
    }

    /* R24 (worker leases): the length of the poll does not prove that this node still leads,
     * because delayed acks postpone its step-down. A barrier during the poll does. */
    if (read_barrier_delays(c, hb->req)) {
        hb->req->heartbeat.skips_long_poll = true;
        return;
    }

    hb->response->drained = placement_is_drained(hb->group, hb->member);
    remember_response(hb, version);
    worker_response(hb, update);
}
