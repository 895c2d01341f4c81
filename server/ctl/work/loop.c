#include "server/ctl/work/loop.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/work/children.h"
#include "server/ctl/work/last_good.h"
#include "server/ctl/work/shim_program.h"
#include "server/ctl/work/signals.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

/* Polling interval while output is blocked or killed processes have not exited yet. */
enum { POLL_MS = 10 };

/* How long routine news may wait for a tick, at most. */
enum { ROUTINE_MS = 50 };

/* The request timeout is a tenth of the session timeout, within these bounds. */
enum { TIMEOUT_MIN_MS = 250, TIMEOUT_MAX_MS = 2000 };

/* ---- Tasks ---- */

static int64_t tick_tasks(struct worker *worker, int64_t now_ms)
{
    int64_t due_ms = INT64_MAX;
    for (struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        int64_t task_due_ms = task_tick(task, now_ms);
        due_ms = min(due_ms, task_due_ms);
    }
    return due_ms;
}

static void forward_signal(void *ctx, int number)
{
    struct worker *worker = ctx;
    size_t count = 0;
    for (struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        /* The signal would end the shell of --prepare, and so make the load fail. */
        if (task->command != NULL && task->kind == TASK_WORK) {
            command_signal(task->command, number);
            count++;
        }
    }
    if (worker->process.command != NULL) {
        command_signal(worker->process.command, number);
        count++;
    }
    log_event(LOG_LEVEL_INFO, "signal_forwarded group=%s signal=%s commands=%zu",
              worker->options.group, signals_name(number), count);
}

/* ---- The lease ---- */

static void check_lease(struct worker *worker, int64_t now_ms)
{
    bool is_member = worker->member.has_joined && worker->member.state == MEMBER_ACTIVE;
    bool has_lost_contact = is_member && !lease_is_valid(&worker->lease, now_ms);
    if (has_lost_contact && !worker->is_disconnected) {
        worker->is_disconnected = true;
        worker->stats.contact_losses++;
        log_event(LOG_LEVEL_WARN, "contact_lost group=%s effect=\"the commands are stopped\"",
                  worker->options.group);
    }
}

/* ---- Orphans ---- */

static bool has_shim(const struct work_command *command, pid_t pid)
{
    return command != NULL && command_shim_pid(command) == pid;
}

/* Whether the child is a shim or the watchdog. Any other child is an adopted orphan. */
static bool is_ours(void *ctx, pid_t pid)
{
    const struct worker *worker = ctx;
    for (const struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        if (has_shim(task->command, pid)) {
            return true;
        }
    }
    if (has_shim(worker->process.command, pid) || has_shim(worker->check.command, pid)) {
        return true;
    }
    return worker->watchdog.process != NULL && worker->watchdog.process->pid == pid;
}

static bool is_orphaned(const struct work_command *command)
{
    return command != NULL && command_is_orphaned(command);
}

static void end_if_orphaned(struct work_command *command, const char *shard)
{
    if (is_orphaned(command)) {
        log_event(LOG_LEVEL_ERROR, "shim_died shard=%s effect=\"its command was killed\"", shard);
        command_mark_reaped(command);
    }
}

/* Kills the processes that a shim has left because it was killed itself. */
static int64_t end_orphans(struct worker *worker, int64_t now_ms)
{
    bool is_any = is_orphaned(worker->process.command) || is_orphaned(worker->check.command);
    for (const struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        is_any |= is_orphaned(task->command);
    }
    if (!is_any) {
        return INT64_MAX;
    }
    if (children_kill(is_ours, worker) > 0) {
        return now_ms + POLL_MS;
    }

    for (struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        end_if_orphaned(task->command, task->shard);
    }
    end_if_orphaned(worker->process.command, "-");
    end_if_orphaned(worker->check.command, "-");
    return now_ms;
}

/* ---- Output ---- */

static int64_t tick_output(struct worker *worker, int64_t now_ms)
{
    bool is_written = true;
    bool reads = true;
    for (size_t i = 0; i < WORKER_OUTPUTS; i++) {
        is_written &= output_flush(&worker->outputs[i]);
        reads &= !output_is_full(&worker->outputs[i]);
    }
    worker->is_output_blocked = !reads;
    /* A stopping command must get to its last offset before it is killed. */
    bool is_any_stopping = false;
    for (struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        is_any_stopping |= task->state == TASK_STOPPING;
        if (task->command != NULL) {
            command_set_reading(task->command, reads || task->state == TASK_STOPPING);
        }
    }
    if (worker->process.command != NULL) {
        command_set_reading(worker->process.command, reads || is_any_stopping);
    }
    return is_written ? INT64_MAX : now_ms + POLL_MS;
}

/* ---- The loop ---- */

static void on_stop_signal(void *ctx, int number)
{
    worker_note_news(ctx, WORKER_NEWS_URGENT);
    shutdown_handle_signal(ctx, number);
}

static void close_worker(struct worker *worker)
{
    member_close(worker);
    copies_close(&worker->copies);
    json_decref(worker->former_cluster);
    transport_free(worker->transport);
    probe_port_free(worker->probe_port);
    uv_close((uv_handle_t *)&worker->prepare, NULL);
    uv_close((uv_handle_t *)&worker->timer, NULL);
    signals_close();
}

static void on_timer(uv_timer_t *timer)
{
    (void)timer; /* only wakes the loop, which then calls tick() */
}

static int64_t tick_watchdog(struct worker *worker, int64_t now_ms)
{
    if (worker->member.state == MEMBER_LEFT) {
        watchdog_stop(&worker->watchdog);
        return INT64_MAX;
    }
    return watchdog_tick(&worker->watchdog, &worker->loop, &worker->options, worker->member.path,
                         now_ms);
}

/* The steps of an iteration. Each returns when it must run again, or INT64_MAX. */
typedef int64_t loop_step(struct worker *worker, int64_t now_ms);
static loop_step *const steps[] = {
    end_orphans,         /* may end a command, whose task then sees that */
    shutdown_tick_wait,  /* may stop or revoke the tasks */
    copies_tick,         /* may add tasks */
    tick_tasks,          /* before the heartbeat, which carries their reports */
    shared_process_tick, /* writes the events of the tasks */
    check_tick,          /* after the two steps that start and stop what it watches */
    tick_watchdog,       /* before the heartbeat with which its member joins */
    member_tick,         /* sends the heartbeat */
    tick_output,         /* after the tasks, since it depends on which of them are stopping */
    shutdown_tick_exit,
};

/* Returns when it must run again. */
static int64_t run_steps(struct worker *worker, int64_t now_ms)
{
    check_lease(worker, now_ms);
    int64_t due_ms = INT64_MAX;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        int64_t step_due_ms = steps[i](worker, now_ms);
        due_ms = min(due_ms, step_due_ms);
    }
    stats_warn_if_only_failed(worker);
    return due_ms;
}

static void tick(uv_prepare_t *prepare)
{
    struct worker *worker = prepare->data;
    bool has_command = worker->process.command != NULL || worker->check.command != NULL;
    if (worker->shutdown.state == SHUTDOWN_OVER && !has_command) {
        close_worker(worker);
        return;
    }
    int64_t now_ms = clock_boottime_ms();
    int64_t due_ms = worker->routine_tick_at_ms;
    bool may_wait = worker->news == WORKER_NEWS_ROUTINE && now_ms < due_ms;
    worker->news = WORKER_NEWS_UNKNOWN;
    if (!may_wait) {
        due_ms = run_steps(worker, now_ms);
        int64_t routine_ms = min(ROUTINE_MS, worker->options.commit_interval_ms);
        worker->routine_tick_at_ms = min(due_ms, now_ms + routine_ms);
    }

    if (due_ms == INT64_MAX) {
        uv_timer_stop(&worker->timer);
    } else {
        uv_update_time(&worker->loop);
        uv_timer_start(&worker->timer, on_timer, (uint64_t)max(due_ms - now_ms, 0), 0);
    }
}

static void open_worker(struct worker *worker)
{
    uv_prepare_init(&worker->loop, &worker->prepare);
    uv_timer_init(&worker->loop, &worker->timer);
    worker->prepare.data = worker;
    uv_prepare_start(&worker->prepare, tick);
    signals_open(&worker->loop, &(struct signals_spec){
                                    .forwards_sighup = worker->options.forwards_sighup,
                                    .ctx = worker,
                                    .stop = on_stop_signal,
                                    .forward = forward_signal,
                                });
    worker->transport = transport_new(
        &worker->loop, &worker->options.nodes,
        max(TIMEOUT_MIN_MS, min(worker->options.session_timeout_ms / 10, TIMEOUT_MAX_MS)));
    worker->runner = worker->options.has_all_shards ? &shared_run_runner : &own_process_runner;
    watchdog_init(&worker->watchdog);
    copies_init(&worker->copies);
    member_init(worker);
    output_init(&worker->outputs[WORKER_STDOUT], STDOUT_FILENO);
    output_init(&worker->outputs[WORKER_STDERR], STDERR_FILENO);
}

/* We need three descriptors for each command. The commands get the old limit. */
static void raise_files_limit(struct worker *worker)
{
    getrlimit(RLIMIT_NOFILE, &worker->files);
    struct rlimit max = {worker->files.rlim_max, worker->files.rlim_max};
    setrlimit(RLIMIT_NOFILE, &max);
}

/* Our parent may have left it blocked. libuv would then never see a shim end. */
static void unblock_sigchld(void)
{
    sigset_t child;
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    sigprocmask(SIG_UNBLOCK, &child, NULL);
}

/* Returns false after an error, which it has printed. */
static bool keep_credentials(const struct nodes *nodes)
{
    bool uses_tls = false;
    for (size_t i = 0; i < nodes->count; i++) {
        uses_tls |= nodes_has_tls(nodes->urls[i]);
    }
    const char *empty_path = last_good_open(uses_tls);
    if (empty_path != NULL) {
        terminal_print_to(stderr, "rosterctl work: %s: the file is empty or cannot be read\n",
                          empty_path);
    }
    return empty_path == NULL;
}

int loop_run(struct worker *worker)
{
    if (!keep_credentials(&worker->options.nodes)) {
        return WORK_USAGE;
    }
    signal(SIGPIPE, SIG_IGN);
    unblock_sigchld();
    if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0) {
        terminal_print_to(
            stderr,
            "rosterctl work: cannot supervise commands: PR_SET_CHILD_SUBREAPER: %s. Under "
            "emulation, use the build for this machine's architecture.\n",
            strerror(errno));
        return WORK_REJECTED;
    }
    worker->null_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (worker->null_fd < 0) {
        terminal_print_to(stderr, "rosterctl work: /dev/null: %s\n", strerror(errno));
        return WORK_REJECTED;
    }
    raise_files_limit(worker);
    ensure(uv_loop_init(&worker->loop) == 0);
    worker->shim_fd = shim_program_open(&worker->loop);
    if (worker->shim_fd < 0) {
        return WORK_REJECTED;
    }
    if (worker->options.metrics_address.port != 0) {
        worker->probe_port = probe_port_new(worker);
        if (worker->probe_port == NULL) {
            return WORK_REJECTED;
        }
    }
    open_worker(worker);
    log_event(LOG_LEVEL_INFO, "working group=%s member=%s command=%s", worker->options.group,
              worker->member.id, worker->options.argv[0]);
    uv_run(&worker->loop, UV_RUN_DEFAULT);
    output_flush(&worker->outputs[WORKER_STDOUT]);
    output_flush(&worker->outputs[WORKER_STDERR]);
    output_close(&worker->outputs[WORKER_STDOUT]);
    output_close(&worker->outputs[WORKER_STDERR]);
    int error = uv_loop_close(&worker->loop);
    ensure(error == 0);
    int status = worker->shutdown.status;
    if (status == EXIT_SUCCESS && worker->has_lost_offset) {
        status = WORK_UNFINISHED;
    }
    log_event(LOG_LEVEL_INFO, "ended group=%s status=%d", worker->options.group, status);
    return status;
}
