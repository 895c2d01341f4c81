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
    if (!log->is_started || log->is_closing) {
        return false;
    }
    return log->fsm.session != 0 && guard_is_serving(&log->guard);
}

/* A leadership transfer and a membership change both wait for the queue to drain. */
static bool is_draining(const struct raftlog *log)
{
    return log->leader_transfer.is_active || log->epoch_close.is_active;
}

/* A lease may be renewed through an empty proposal, so rejecting those could stop all workers: R24
 * (worker leases). They may use half of the reserve. The rest keeps them from filling the disk. */
static bool has_disk_space(const struct raftlog *log, struct span data)
{
    if (!log->is_disk_low) {
        return true;
    }
    bool is_read_barrier = data.len == 0;
    return is_read_barrier && log->free_bytes >= log->options.free_bytes_min / 2;
}

static enum raftlog_error push(struct raftlog *log,
                               uint64_t number,
                               struct span data,
                               size_t bytes_max,
                               uint64_t due_ms)
{
    struct proposal_queue *queue = &log->submission.queue;
    if (proposal_queue_bytes(queue) + proposal_queue_cost(data) > bytes_max) {
        return RAFTLOG_FULL;
    }
    /* Under load, the queue would otherwise never drain. */
    if (is_draining(log)) {
        return RAFTLOG_NOT_LEADER;
    }

    /* Proposals keep their order, so the whole queue is due when any of them is. */
    if (queue->count == 0 || due_ms < log->submission.due_ms) {
        log->submission.due_ms = due_ms;
    }
    proposal_queue_push(queue, number, data);
    return RAFTLOG_OK;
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
    if (!has_disk_space(log, data)) {
        return RAFTLOG_FULL;
    }
    enum raftlog_error error = push(log, number, data, bytes_max, due_ms);
    if (error == RAFTLOG_OK) {
        log->submission.needing_entry = log->submission.queue.count;
    }
    return error;
}

enum raftlog_error raftlog_propose_read(struct raftlog *log, uint64_t number)
{
    if (!is_accepting(log)) {
        return RAFTLOG_NOT_LEADER;
    }
    return push(log, number, SPAN_EMPTY, log->options.queue_bytes_max, 0);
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
    int64_t stamp_ms = raftlog_clocks_stamp(log);
    struct batch_header header = {.origin = log->options.node_id,
                                  .session = log->fsm.session,
                                  .term = log->raft.current_term,
                                  .stamp_ms = stamp_ms,
                                  .ends_epoch = log->epoch_close.is_submitted};
    struct span body =
        proposal_queue_take(&submission->queue, log->options.batch_bytes_max, &header.count);
    submission->needing_entry -= min(submission->needing_entry, header.count);
    submission->scratch.len = 0;
    batch_seal(&header, body, &submission->scratch);
    submission->batches++;
    submission->proposals += header.count;

    /* libraft takes ownership of the entry. */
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
    /* The entry takes the round's reads. An overdue round goes on without them, so that later
     * reads wait for no other until the voters answer again. */
    submission->reads_in_round = 0;
    if (!raftlog_confirmation_is_overdue(log)) {
        submission->round = (struct confirmation){0};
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

/* Whether the queue may wait for more proposals: none in it is due, and it has room. */
static bool may_linger(const struct raftlog *log)
{
    if (uv_now(log->loop) >= log->submission.due_ms || is_draining(log)) {
        return false;
    }
    const struct proposal_queue *queue = &log->submission.queue;
    size_t bytes_max = min(log->options.batch_bytes_max, RAFTLOG_LINGER_BYTES);
    return queue->count < PROPOSAL_QUEUE_BATCH_MAX && proposal_queue_bytes(queue) < bytes_max;
}

/* Whether proposals are still arriving and there is time to wait for more. The first check always
 * waits, so one loop iteration never both builds and compresses a large proposal. */
static bool is_worth_waiting(const struct raftlog *log)
{
    const struct submission *submission = &log->submission;
    if (submission->gathered == 0) {
        return true;
    }
    if (submission->queue.count <= submission->gathered) {
        return false;
    }
    bool has_room = proposal_queue_bytes(&submission->queue) < log->options.batch_bytes_max;
    return has_room && uv_now(log->loop) - submission->gather_ms <= GATHER_MS;
}

/* Lets the loop run one more iteration without blocking, to read requests that have arrived. */
static void gather(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    if (submission->gathered == 0) {
        submission->gather_ms = uv_now(log->loop);
    }
    submission->gathered = submission->queue.count;
    uv_idle_start(&submission->gatherer, on_idle);
}

/* Without an entry, nothing would carry the commit index to the followers. */
static void broadcast_commit(struct raftlog *log)
{
    if (log->guard.commit_unsent != 0 && !log->submission.is_in_flight) {
        guard_broadcast_commit(&log->guard);
    }
}

/* ---- Reads ---- */

/* Only a write shows that a disk has failed, or now belongs to this node's replacement. The loop's
 * clock would miss a pause of the process in this iteration. */
static bool is_disk_test_due(const struct submission *submission)
{
    return uv_hrtime() > submission->submitted_ns + SUBMISSION_DISK_TEST_NS;
}

static bool wants_round(const struct raftlog *log)
{
    const struct submission *submission = &log->submission;
    bool has_only_reads = submission->queue.count > 0 && submission->needing_entry == 0;
    /* A read must see the entry in flight, so a round begins only after that is applied. */
    if (!has_only_reads || submission->is_in_flight) {
        return false;
    }
    bool prefers_entry = raftlog_confirmation_is_overdue(log) || is_disk_test_due(submission);
    return !prefers_entry || !has_disk_space(log, SPAN_EMPTY);
}

static void advance_round(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    if (!confirmation_is_active(&submission->round)) {
        submission->reads_in_round = min(submission->queue.count, PROPOSAL_QUEUE_BATCH_MAX);
    }
    raftlog_confirmation_ask(log);

    submission->gathered = 0;
    if (raftlog_confirmation_has_majority(log)) { /* this node is alone */
        uv_idle_start(&submission->gatherer, on_idle);
    } else {
        uv_idle_stop(&submission->gatherer);
    }
    if (!raftlog_confirmation_is_overdue(log)) {
        uint64_t left_ms = submission->round.due_ms - uv_now(log->loop);
        uv_timer_start(&submission->linger, on_linger_end, left_ms, 0);
    }
}

void raftlog_submission_confirm(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    if (!raftlog_confirmation_has_majority(log) || !is_accepting(log)) {
        return;
    }
    submission->round = (struct confirmation){0};
    while (submission->reads_in_round > 0) {
        submission->reads_in_round--;
        submission->needing_entry -= min(submission->needing_entry, 1);
        uint64_t number = proposal_queue_take_first(&submission->queue);
        log->report.events->confirmed(log->report.ctx, number);
    }
}

/* ---- Each loop iteration ---- */

void raftlog_submission_check(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    if (wants_round(log)) {
        advance_round(log);
        broadcast_commit(log);
        return;
    }

    bool can_submit = !submission->is_in_flight && submission->queue.count > 0;
    bool lingers = can_submit && may_linger(log);
    if (lingers) {
        uint64_t left_ms = submission->due_ms - uv_now(log->loop);
        uv_timer_start(&submission->linger, on_linger_end, left_ms, 0);
    } else {
        uv_timer_stop(&submission->linger);
    }

    bool is_due = can_submit && !lingers;
    if (is_due && is_worth_waiting(log)) {
        gather(log);
        return;
    }
    submission->gathered = 0;
    uv_idle_stop(&submission->gatherer);

    if (is_due) {
        submit(log);
    } else {
        broadcast_commit(log);
    }
}

/* What timers have proposed must not wait for the next event. */
void raftlog_submission_prepare(struct raftlog *log)
{
    if (log->submission.gathered == 0) {
        raftlog_submission_check(log);
    }
}

void raftlog_submission_drop(struct raftlog *log)
{
    struct submission *submission = &log->submission;
    proposal_queue_clear(&submission->queue);
    submission->needing_entry = 0;
    submission->reads_in_round = 0;
    submission->round = (struct confirmation){0};
}

void raftlog_broadcast_commit(struct raftlog *log)
{
    log->guard.commit_unsent = UINT32_MAX;
}
