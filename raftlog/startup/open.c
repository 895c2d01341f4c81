/* Opens and closes the log, and owns the libuv handles that drive it. */
#include <signal.h>
#include <stdio.h>
#include <sys/random.h>

#include "raftlog/clocks.h"
#include "raftlog/descriptors.h"
#include "raftlog/disk_space.h"
#include "raftlog/libraft.h"
#include "raftlog/membership/members.h"
#include "raftlog/membership/voters.h"
#include "raftlog/network.h"
#include "raftlog/peer_exchange.h"
#include "raftlog/raftlog_state.h"
#include "raftlog/replication/leadership.h"
#include "raftlog/startup/recover.h"
#include "raftlog/startup/start.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

enum { SECOND_MS = 1000 };
enum { HANDLES_COUNT = 7 }; /* start_handles() opens them, and begin_close() closes them */

/* ---- The loop's handles ---- */

static void close_if_asked(struct raftlog *log);

static void on_busy_poll(uv_idle_t *busy_poll)
{
    (void)busy_poll;
}

/* Runs one step of a snapshot installation or of an apply backlog. */
static void catch_up(struct raftlog *log)
{
    bool has_more = raftlog_snapshot_install_poll(log);
    if (!has_more) {
        has_more = guard_apply_budget_poll(&log->guard);
    }

    /* The loop does not block while an idle handle is active. */
    if (has_more) {
        uv_idle_start(&log->busy_poll, on_busy_poll);
    } else {
        uv_idle_stop(&log->busy_poll);
    }
}

/* Runs after the I/O of each loop iteration, and so outside of any call from libraft. */
static void on_check(uv_check_t *check)
{
    struct raftlog *log = check->data;
    close_if_asked(log);
    if (!log->is_closing) {
        guard_flush_writes(&log->guard);
        catch_up(log);
        peer_listener_poll(&log->listener);
        raftlog_epoch_switch_poll(log);
        raftlog_submission_confirm(log);
        raftlog_epoch_close_poll(log);
        raftlog_leader_transfer_poll(log);
        raftlog_submission_check(log);
        raftlog_read_index_poll(log);
        entry_cache_poll(&log->entry_cache, &log->raft, log->fsm.all_bytes);
    }
}

/* Runs after the timers, before the loop blocks. */
static void on_prepare(uv_prepare_t *prepare)
{
    struct raftlog *log = prepare->data;
    if (!log->is_closing) {
        raftlog_leader_transfer_poll(log);
        raftlog_submission_prepare(log);
    }
}

static void on_second(uv_timer_t *timer)
{
    struct raftlog *log = timer->data;
    raftlog_libraft_log_fallback(log);
    raftlog_descriptors_tick(log);
    raftlog_disk_space_tick(log);
    raftlog_disk_stall_tick(log);
    raftlog_mtu_probe_tick(log);
    raftlog_leader_transfer_tick(log); /* acts on what the monitors above have found */
    raftlog_clocks_tick(log);
    raftlog_peer_exchange_tick(log);
    raftlog_network_tick(log);
    raftlog_members_serve_learners(log);
    raftlog_epoch_close_tick(log);
    raftlog_entry_read_tick(log);
    raftlog_replay_check_tick(log);
    log->entry_cache.is_due = true;
}

static void start_handles(struct raftlog *log)
{
    ensure(uv_check_init(log->loop, &log->check) == 0);
    ensure(uv_prepare_init(log->loop, &log->prepare) == 0);
    ensure(uv_idle_init(log->loop, &log->busy_poll) == 0);
    ensure(uv_timer_init(log->loop, &log->seconds) == 0);
    ensure(uv_timer_init(log->loop, &log->votes_release) == 0);
    raftlog_submission_open(log);
    log->check.data = log;
    log->prepare.data = log;
    log->busy_poll.data = log;
    log->seconds.data = log;
    log->votes_release.data = log;
    log->open_parts += HANDLES_COUNT;
    uv_check_start(&log->check, on_check);
    uv_prepare_start(&log->prepare, on_prepare);
    uv_timer_start(&log->seconds, on_second, 0, SECOND_MS);
}

/* ---- Closing ---- */

/* One of the log's parts has closed (open_parts). */
static void release_ref(void *ctx)
{
    struct raftlog *log = ctx;
    ensure(log->open_parts > 0);
    log->open_parts--;
    if (log->open_parts > 0) {
        return;
    }
    void (*closed)(void *) = log->closed;
    void *closed_ctx = log->report.ctx;
    raftlog_leader_transfer_close(log);
    proposal_queue_close(&log->submission.queue);
    buf_close(&log->submission.scratch);
    buf_close(&log->initial_snapshot);
    hard_state_close(&log->hard_state);
    truncation_close(&log->truncation);
    sector_file_close(&log->fsm.replay_check.file);
    fsm_close(&log->fsm);
    entry_cache_close(&log->entry_cache);
    peers_close(&log->peers);
    peers_close(&log->learners);
    buf_close(&log->record);
    raft_configuration_close(&log->initial_voters);
    free(log);
    if (closed != NULL) {
        closed(closed_ctx);
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    release_ref(handle->data);
}

static void begin_close(struct raftlog *log, void (*closed)(void *ctx))
{
    log->is_closing = true;
    log->guard.is_closing = true;
    log->closed = closed;
    log->open_parts++; /* for this function, so that nothing is freed before it ends */
    bool has_handles = log->check.data != NULL; /* raftlog_open() may have failed before that */
    if (has_handles) {
        uv_close((uv_handle_t *)&log->check, on_handle_closed);
        uv_close((uv_handle_t *)&log->prepare, on_handle_closed);
        uv_close((uv_handle_t *)&log->busy_poll, on_handle_closed);
        uv_close((uv_handle_t *)&log->seconds, on_handle_closed);
        uv_close((uv_handle_t *)&log->votes_release, on_handle_closed);
        uv_close((uv_handle_t *)&log->submission.gatherer, on_handle_closed);
        uv_close((uv_handle_t *)&log->submission.linger, on_handle_closed);
    }
    raftlog_replay_check_close(log, release_ref);
    raftlog_entry_read_close(log, release_ref);
    raftlog_network_close(log, release_ref);
    if (log->has_library) {
        raftlog_libraft_close(log, release_ref);
    }
    release_ref(log);
}

static void close_if_asked(struct raftlog *log)
{
    if (!log->is_close_asked || log->is_closing) {
        return;
    }
    /* During a rewrite, libraft would free memory that the thread pool still uses. */
    if (!guard_is_rewriting(&log->guard)) {
        begin_close(log, log->closed);
    }
}

void raftlog_close(struct raftlog *log, void (*closed)(void *ctx))
{
    log->is_close_asked = true;
    log->closed = closed;
    uv_timer_start(&log->seconds, on_second, 0, SECOND_MS); /* wakes the loop */
}

/* ---- Opening ---- */

static struct raftlog *new_log(const struct raftlog_options *options,
                               const struct raftlog_events *events,
                               void *ctx)
{
    struct raftlog *log = memory_new(sizeof *log);
    log->options = *options;
    log->report = (struct report){.events = events, .ctx = ctx};
    log->loop = options->loop;
    ensure(getrandom(&log->boot_id, sizeof log->boot_id, 0) == sizeof log->boot_id);
    raftlog_voters_from_options(log);
    log->hard_state.file.fd = -1;
    log->truncation.note.fd = -1;
    log->fsm.replay_check.file.fd = -1;
    log->fsm.library = &log->raft;
    log->fsm.guard = &log->guard;
    log->fsm.report = &log->report;
    log->fsm.node_id = options->node_id;
    log->fsm.apply_closing = raftlog_epoch_switch_apply;
    log->fsm.closing_ctx = log;
    log->fsm.threshold_bytes = options->snapshot_threshold_bytes;
    log->fsm.trailing_bytes = options->snapshot_trailing_bytes;
    fsm_init(&log->fsm);
    return log;
}

static bool open_parts(struct raftlog *log, char *message, size_t len)
{
    if (!raftlog_recover(log, message, len)) {
        return false;
    }
    if (!raftlog_replay_check_open(log, message, len)) {
        return false;
    }
    if (!raftlog_libraft_open(log, message, len)) {
        return false;
    }

    /* Each of these wraps the I/O functions that it finds, so libraft calls the last one first. The
     * guard thus shortens a message before its evicted entries are read back. */
    raftlog_network_attach(log);
    raftlog_entry_read_attach(log);
    raftlog_snapshot_install_attach(log);
    guard_attach(&log->guard, &log->raft, &log->io, GUARD_ALL, /* is_rejoining */ false,
                 &raftlog_leadership_events, log);
    log->guard.initial_voters = &log->initial_voters;
    if (log->epoch.number > 0) {
        guard_epoch_begin(&log->guard, &log->epoch, log->disk);
    }
    start_handles(log);
    return raftlog_network_open(log, message, len);
}

static bool open_and_start(struct raftlog *log, char *message, size_t len)
{
    const struct raftlog_options *options = &log->options;
    const char *hint = raftlog_recovery_hint(log->epoch.count);
    if (!data_dir_open(&log->data, options->dir, options->cluster_id, options->node_id, hint,
                       message, len)) {
        log->startup.is_mismatched = log->data.is_foreign;
        return false;
    }
    if (!raftlog_preload(log, open_parts, message, len)) {
        return false;
    }
    return raftlog_start_advance(log, message, len);
}

enum raftlog_error raftlog_open(struct raftlog **out,
                                const struct raftlog_options *options,
                                const struct raftlog_events *events,
                                void *ctx,
                                char *message,
                                size_t message_len)
{
    *out = NULL;
    const char *error = options_check(options);
    if (error != NULL) {
        snprintf(message, message_len, "%s", error);
        return RAFTLOG_OPEN_FAILED;
    }
    signal(SIGPIPE, SIG_IGN); /* libuv writes to sockets whose peer may be gone */
    struct raftlog *log = new_log(options, events, ctx);
    *out = log; /* the owner's callbacks may need it before this function returns */
    raftlog_clocks_init(log);
    raftlog_network_init(log);
    bool ok = open_and_start(log, message, message_len);
    raftlog_preload_close(log);
    if (!ok) {
        bool is_mismatched = log->startup.is_mismatched;
        *out = NULL;
        begin_close(log, NULL);
        return is_mismatched ? RAFTLOG_MISMATCH : RAFTLOG_OPEN_FAILED;
    }
    return RAFTLOG_OK;
}

void raftlog_stats(const struct raftlog *log, struct raftlog_stats *stats)
{
    bool is_member = raftlog_members_has_self(log);
    *stats =
        (struct raftlog_stats){.term = raftlog_libraft_term(log),
                               .leader_id = log->guard.leader_id,
                               .applied_index = log->fsm.index,
                               .log_bytes = log->fsm.log_bytes,
                               .batches_submitted = log->submission.batches,
                               .proposals_submitted = log->submission.proposals,
                               .snapshots_taken = log->fsm.snapshots_taken,
                               .snapshots_installed = log->fsm.snapshots_installed,
                               .elections_won = log->elections_won,
                               .peers_rejected = log->peers_rejected,
                               .is_disk_low = log->is_disk_low,
                               .is_disk_stalled = log->disk_stall.is_active,
                               .disk_stalls = log->disk_stalls,
                               .is_clock_suspect = log->is_clock_suspect || log->has_clock_jumped,
                               .free_bytes = log->is_disk_known ? (int64_t)log->free_bytes : -1,
                               .times = &log->times,
                               .queue_bytes = proposal_queue_bytes(&log->submission.queue),
                               .rejoining = is_member && log->startup.join_state == HELLO_REJOINING,
                               .config_epoch = log->epoch.number,
                               .members = log->epoch.count,
                               .is_member = is_member};
}
