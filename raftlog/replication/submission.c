#include "raftlog/replication/submission.h"

#include <string.h>

#include "raftlog/batch.h"
#include "raftlog/clocks.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

enum { GATHER_MS = 1 }; /* a submission waits no longer than this for more proposals */

static bool is_accepting(const struct raftlog *log)
{
    return log->is_started && !log->is_closing && log->fsm.session != 0 &&
           guard_is_serving(&log->guard);
}

static enum raftlog_error enqueue(struct raftlog *log,
                                  uint64_t number,
                                  struct span data,
                                  size_t bytes_max,
                                  uint64_t due_ms)
{
    if (!is_accepting(log)) {
        return RAFTLOG_NOT_LEADER;
    }
    if (data.len > log->options.proposal_bytes_max) {
        return RAFTLOG_TOO_LARGE;
    }
    struct proposal_queue *queue = &log->submission.queue;
    if (log->is_disk_low || proposal_queue_bytes(queue) + proposal_queue_cost(data) > bytes_max) {
        return RAFTLOG_FULL;
    }
    /* Both wait for the queue to drain, which it might never do under load. */
    if (log->leader_transfer.is_active || log->epoch_close.is_active) {
        return RAFTLOG_NOT_LEADER;
    }
    log->submission.due_ms = queue->count == 0 ? due_ms : min(log->submission.due_ms, due_ms);
    proposal_queue_push(queue, number, data);
    return RAFTLOG_OK;
}

enum raftlog_error raftlog_propose(struct raftlog *log, uint64_t number, struct span data)
{
    return enqueue(log, number, data, log->options.queue_bytes_max, 0);
}

enum raftlog_error raftlog_propose_lingering(struct raftlog *log,
                                             uint64_t number,
                                             struct span data,
                                             unsigned linger_ms)
{
    return enqueue(log, number, data, log->options.queue_bytes_max, uv_now(log->loop) + linger_ms);
}

/* The first part of a split proposal was accepted. Rejecting a later one for lack of room would
 * leave the record incomplete: R8 (large decisions). */
enum raftlog_error raftlog_propose_more(struct raftlog *log, uint64_t number, struct span data)
{
    return enqueue(log, number, data, SIZE_MAX, 0);
}

/* libraft may call this in the middle of a step-down, so nothing else may be done here. The state
 * machine has told the owner what was applied. It is unknown what becomes of the rest. */
static void on_applied(struct raft_apply *request, int status, void *result)
{
    (void)result;
    struct raftlog *log = request->data;
    log->submission.is_in_flight = false;
    if (status == 0) {
        uint64_t took_ns = uv_hrtime() - log->submission.submitted_ns;
        durations_add(&log->times.commits, (int64_t)took_ns / 1000);
    }
}

static struct raft_buffer pack(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    struct batch_header header = {.origin = log->options.node_id,
                                  .session = log->fsm.session,
                                  .term = log->raft.current_term,
                                  .stamp_ms = raftlog_clocks_stamp(log),
                                  .ends_epoch = log->epoch_close.is_submitted};
    struct span body =
        proposal_queue_take(&submission->queue, log->options.batch_bytes_max, &header.count);
    submission->scratch.len = 0;
    batch_seal(&header, body, &submission->scratch);
    submission->batches++;
    submission->proposals += header.count;
    struct raft_buffer buffer = {.base = raft_malloc(submission->scratch.len),
                                 .len = submission->scratch.len};
    ensure(buffer.base != NULL);
    memcpy(buffer.base, submission->scratch.data, buffer.len);
    return buffer;
}

/* Requires a queued proposal, and no batch in flight. */
static void submit(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    if (!is_accepting(log) || log->raft.transfer != NULL) {
        return;
    }
    struct raft_buffer buffer = pack(log);
    submission->submitted_ns = uv_hrtime();
    submission->request.data = log;
    submission->is_in_flight = true;
    int rv = raft_apply(&log->raft, &submission->request, &buffer, 1, on_applied);
    if (rv != 0) {
        report_fatal(&log->report,
                     "raftlog_submit_failed error='%s': libraft rejected a proposal; restart the "
                     "node",
                     raft_strerror(rv));
    }
    guard_poll(&log->guard); /* a node that is alone may have committed already */
}

void raftlog_submission_close_epoch(struct raftlog *log, struct span record)
{
    /* No proposal of the application has this number. */
    proposal_queue_push(&log->submission.queue, UINT64_MAX, record);
    submit(log);
}

/* The loop does not wait for events while an idle handle is active. This handle has no other
 * purpose. */
static void on_idle(uv_idle_t *gatherer)
{
    (void)gatherer;
}

void raftlog_submission_open(struct raftlog *log)
{
    ensure(uv_idle_init(log->loop, &log->submission.gatherer) == 0);
    log->submission.gatherer.data = log;
    ensure(uv_timer_init(log->loop, &log->submission.linger) == 0);
    log->submission.linger.data = log;
}

/* Only wakes the loop, which then calls raftlog_submission_prepare(). */
static void on_linger_end(uv_timer_t *linger)
{
    (void)linger;
}

/* A leadership transfer and a membership change both wait for the queue to drain. */
static bool may_linger(const struct raftlog *log)
{
    const struct proposal_queue *queue = &log->submission.queue;
    size_t bytes_max = min(log->options.batch_bytes_max, RAFTLOG_LINGER_BYTES);
    return uv_now(log->loop) < log->submission.due_ms && queue->count < PROPOSAL_QUEUE_BATCH_MAX &&
           proposal_queue_bytes(queue) < bytes_max && !log->leader_transfer.is_active &&
           !log->epoch_close.is_active;
}

/* Whether proposals are still arriving and there is time to wait for more. The first check always
 * waits, so one loop iteration never both builds and compresses a large proposal. */
static bool is_worth_waiting(const struct raftlog *log)
{
    const struct submission *submission = &log->submission;
    if (submission->gathered == 0) {
        return true;
    }
    return submission->queue.count > submission->gathered &&
           proposal_queue_bytes(&submission->queue) < log->options.batch_bytes_max &&
           uv_now(log->loop) - submission->gather_ms <= GATHER_MS;
}

void raftlog_submission_check(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    bool is_open = !submission->is_in_flight && submission->queue.count > 0;
    if (is_open && may_linger(log)) {
        is_open = false;
        uv_timer_start(&submission->linger, on_linger_end, submission->due_ms - uv_now(log->loop),
                       0);
    } else {
        uv_timer_stop(&submission->linger);
    }
    if (is_open && submission->gathered == 0) {
        submission->gather_ms = uv_now(log->loop);
    }
    if (is_open && is_worth_waiting(log)) {
        submission->gathered = submission->queue.count;
        uv_idle_start(&submission->gatherer, on_idle);
        return;
    }
    submission->gathered = 0;
    uv_idle_stop(&submission->gatherer);
    if (is_open) {
        submit(log);
    } else if (log->guard.commit_unsent != 0 && !submission->is_in_flight) {
        guard_broadcast_commit(&log->guard); /* otherwise the next entry tells it */
    }
}

/* What timers have proposed must not wait for the next event. */
void raftlog_submission_prepare(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    if (submission->gathered == 0) {
        raftlog_submission_check(log);
    }
}

void raftlog_submission_drop(struct raftlog *log)
{
    proposal_queue_clear(&log->submission.queue);
}

void raftlog_broadcast_commit(struct raftlog *log)
{
    log->guard.commit_unsent = UINT32_MAX;
}
