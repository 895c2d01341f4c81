#include "server/ctl/work/shutdown.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/base/minmax.h"
#include "server/ctl/work/signals.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

/* How long a leaving member keeps its shards while no leader asks for them. A release that the
 * leader has asked for shares one entry with the next owner's assignment. */
constexpr int64_t LEADER_WAIT_MS = 250;

/* Signals within this time count as one: timeout(1) signals its child and then the process group,
 * and a closed terminal sends SIGHUP twice. */
constexpr int64_t SIGNAL_DEBOUNCE_MS = 1000;

/* ---- Tasks ---- */

/* Unless they are to be reserved, each shard moves on as soon as its command has ended. */
static void give_up_shards(struct worker *worker)
{
    for (struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        task->is_revoked |= !worker->shutdown.reserves_shards;
    }
}

/* Whether a cron run may finish, and has not been told to stop. */
static bool has_awaited_run(const struct worker *worker)
{
    for (const struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        if (task->may_finish && task->has_run && task->state != TASK_STOPPING) {
            return true;
        }
    }
    return false;
}

/* Whether a shard is assigned on which nothing runs. */
static bool has_idle_job(const struct worker *worker)
{
    size_t running = 0;
    for (const struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        if (assignment_has(task) && !task_is_over(task)) {
            running++;
        }
    }
    return running < json_object_size(worker->assignment);
}

/* ---- Transitions ---- */

static void start_exit_timer(struct worker *worker)
{
    worker->shutdown.exit_by_ms =
        clock_boottime_ms() + worker->options.stop_timeout_ms + SHUTDOWN_RELEASE_MS;
}

static void enter_draining(struct worker *worker, const char *reason)
{
    const struct options *options = &worker->options;
    log_event(LOG_LEVEL_INFO, "draining group=%s reason=%s timeout_ms=%lld", options->group, reason,
              (long long)options->drain_timeout_ms);
    worker->shutdown.state = SHUTDOWN_DRAINING;
    worker->shutdown.has_drain = true;
    worker->shutdown.wait_until_ms = clock_boottime_ms() + options->drain_timeout_ms;
}

static void enter_awaiting_leader(struct worker *worker)
{
    worker->shutdown.state = SHUTDOWN_AWAITING_LEADER;
    worker->shutdown.wait_until_ms = clock_boottime_ms() + LEADER_WAIT_MS;
    start_exit_timer(worker);
}

static void enter_awaiting_runs(struct worker *worker)
{
    struct shutdown *shutdown = &worker->shutdown;
    const struct options *options = &worker->options;
    int64_t timeout_ms = options->run_timeout_ms; /* each run enforces that by itself */
    shutdown->state = SHUTDOWN_AWAITING_RUNS;
    shutdown->wait_until_ms = INT64_MAX;
    shutdown->reserve_until_ms = INT64_MAX;
    shutdown->exit_by_ms = INT64_MAX;
    if (options->has_stop_timeout) {
        timeout_ms = options->stop_timeout_ms;
        shutdown->wait_until_ms = clock_boottime_ms() + timeout_ms;
    } else {
        shutdown->reserve_until_ms = clock_boottime_ms() + options->stop_timeout_ms;
    }
    log_event(LOG_LEVEL_INFO, "awaiting_runs group=%s timeout_ms=%lld", options->group,
              (long long)timeout_ms);
    give_up_shards(worker);
}

static void enter_stopping(struct worker *worker)
{
    if (worker->shutdown.state != SHUTDOWN_AWAITING_LEADER) {
        start_exit_timer(worker);
    }
    worker->shutdown.state = SHUTDOWN_STOPPING;
    for (struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        task->may_finish = false;
    }
    give_up_shards(worker);
}

void shutdown_begin(struct worker *worker, int status, const char *reason)
{
    struct shutdown *shutdown = &worker->shutdown;
    const struct options *options = &worker->options;
    if (shutdown_has_begun(shutdown)) {
        return;
    }
    log_event(LOG_LEVEL_INFO, "ending group=%s reason=%s", options->group, reason);
    shutdown->status = status;
    shutdown->reserves_shards = options->restart_timeout_ms != 0;
    for (struct work_task *task = worker->tasks; task != nullptr; task = task->next) {
        if (!task->is_revoked) {
            task->may_finish = task->has_run;
        }
    }

    /* No leader asks for shards that are to be reserved, and a cron run ends by itself. */
    if (!shutdown->reserves_shards && options->schedule == nullptr) {
        enter_awaiting_leader(worker);
    } else if (has_awaited_run(worker)) {
        enter_awaiting_runs(worker);
    } else {
        enter_stopping(worker);
    }
}

static void handle_first_signal(struct worker *worker, int number)
{
    bool needs_drain = worker->options.drain_timeout_ms != 0 && worker->tasks != nullptr;
    if (needs_drain && worker->shutdown.state == SHUTDOWN_NONE) {
        enter_draining(worker, signals_name(number));
    } else {
        shutdown_begin(worker, EXIT_SUCCESS, signals_name(number));
    }
}

void shutdown_handle_signal(struct worker *worker, int number)
{
    struct shutdown *shutdown = &worker->shutdown;
    int64_t now_ms = clock_boottime_ms();
    if (shutdown->signalled_at_ms == 0) {
        shutdown->signalled_at_ms = now_ms;
        handle_first_signal(worker, number);
        return;
    }
    if (number == SIGHUP || now_ms - shutdown->signalled_at_ms < SIGNAL_DEBOUNCE_MS) {
        return;
    }

    if (shutdown->state == SHUTDOWN_AWAITING_RUNS && has_awaited_run(worker)) {
        shutdown->signalled_at_ms = now_ms;
        enter_stopping(worker);
    } else {
        log_event(LOG_LEVEL_WARN, "forced_exit reason=\"second signal\"");
        _exit(WORK_UNFINISHED); /* the shims kill the commands */
    }
}

void shutdown_note_no_command(struct shutdown *shutdown, int64_t now_ms)
{
    shutdown->exit_by_ms = min(shutdown->exit_by_ms, now_ms + SHUTDOWN_RELEASE_MS);
}

/* ---- Waits ---- */

/* Ends a drain that cannot complete. */
static int64_t tick_draining(struct worker *worker, int64_t now_ms)
{
    if (worker->member.has_crashed || worker->member.awaits_process) {
        shutdown_begin(worker, EXIT_SUCCESS, "crashed");
    } else if (worker->member.state != MEMBER_ACTIVE) {
        shutdown_begin(worker, EXIT_SUCCESS, "fenced");
    } else if (now_ms >= worker->shutdown.wait_until_ms) {
        shutdown_begin(worker, EXIT_SUCCESS, "drain_timeout");
    } else if (now_ms >= worker->lease.kill_at_ms) {
        shutdown_begin(worker, EXIT_SUCCESS, "lease_expired");
    } else {
        return min(worker->shutdown.wait_until_ms, worker->lease.kill_at_ms);
    }
    return now_ms; /* the next state has a wait of its own */
}

static int64_t tick_awaiting_leader(struct worker *worker, int64_t now_ms)
{
    if (now_ms < worker->shutdown.wait_until_ms) {
        return worker->shutdown.wait_until_ms;
    }
    enter_stopping(worker);
    return INT64_MAX;
}

/* While a worker that reserves its shards waits for one cron run, its other jobs run nowhere. So a
 * long wait moves them after all. Returns when that is due. */
static int64_t check_reservation(struct worker *worker, int64_t now_ms)
{
    struct shutdown *shutdown = &worker->shutdown;
    if (!shutdown->reserves_shards) {
        return INT64_MAX;
    }
    if (now_ms < shutdown->reserve_until_ms) {
        return shutdown->reserve_until_ms;
    }
    if (has_idle_job(worker)) {
        log_event(LOG_LEVEL_INFO, "not_reserving group=%s reason=\"a run goes on\"",
                  worker->options.group);
        shutdown->reserves_shards = false;
        give_up_shards(worker);
    }
    return INT64_MAX;
}

static int64_t tick_awaiting_runs(struct worker *worker, int64_t now_ms)
{
    /* No run outlasts the lease, but one that has yet to start would wait for the next lease. */
    int64_t deadline_ms = min(worker->shutdown.wait_until_ms, worker->lease.kill_at_ms);
    if (!has_awaited_run(worker) || now_ms >= deadline_ms) {
        enter_stopping(worker);
        return INT64_MAX;
    }
    int64_t reservation_due_ms = check_reservation(worker, now_ms);
    return min(deadline_ms, reservation_due_ms);
}

int64_t shutdown_tick_wait(struct worker *worker, int64_t now_ms)
{
    switch (worker->shutdown.state) {
        case SHUTDOWN_DRAINING:
            return tick_draining(worker, now_ms);
        case SHUTDOWN_AWAITING_LEADER:
            return tick_awaiting_leader(worker, now_ms);
        case SHUTDOWN_AWAITING_RUNS:
            return tick_awaiting_runs(worker, now_ms);
        case SHUTDOWN_NONE:
        case SHUTDOWN_STOPPING:
        case SHUTDOWN_OVER:
            break;
    }
    return INT64_MAX;
}

int64_t shutdown_tick_exit(struct worker *worker, int64_t now_ms)
{
    struct shutdown *shutdown = &worker->shutdown;
    if (!shutdown_has_begun(shutdown)) {
        return INT64_MAX;
    }
    bool has_left = worker->member.state == MEMBER_LEFT;
    if (now_ms >= shutdown->exit_by_ms) {
        const char *effect = has_left
                                 ? "the remaining copies are not discarded"
                                 : "the remaining shards are reassigned when the session expires";
        log_event(LOG_LEVEL_ERROR, "shutdown_timeout group=%s effect=\"%s\"", worker->options.group,
                  effect);
        _exit(WORK_UNFINISHED); /* the shims kill what is left, and the watchdog goes on trying */
    }
    if (shutdown->state != SHUTDOWN_OVER && has_left && worker_is_done(worker)) {
        shutdown->state = SHUTDOWN_OVER;
        return now_ms;
    }
    return shutdown->exit_by_ms;
}
