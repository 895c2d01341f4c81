#include "server/ctl/work/loop.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "server/ctl/work/kin.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"
#include "server/system/log.h"

/* How soon the loop looks again while output or killed processes keep it waiting. */
enum { AGAIN_MS = 10 };

/* One wish to stop may arrive as several signals: timeout(1) signals its child and then the process
 * group, and a terminal that is closed sends SIGHUP twice. */
enum { SIGNAL_ECHO_MS = 1000 };

static const int signal_numbers[WORKER_SIGNALS] = {SIGTERM, SIGINT, SIGHUP};

/* A node has a tenth of the session for an answer, within these limits. */
enum { PATIENCE_MIN_MS = 250, PATIENCE_MAX_MS = 2000 };

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* ---- Tasks ---- */

static int64_t turn_tasks(struct worker *worker, int64_t now_ms)
{
    int64_t due_ms = INT64_MAX;
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        due_ms = earlier(due_ms, task_turn(task, now_ms));
    }
    return due_ms;
}

/* ---- The lease ---- */

static void note_lost_contact(struct worker *worker, int64_t now_ms)
{
    if (!worker->is_out_of_touch && worker->member.has_joined &&
        worker->member.state == MEMBER_BEATING && !lease_is_good(&worker->lease, now_ms)) {
        worker->is_out_of_touch = true;
        log_event(LOG_LEVEL_WARN, "contact_lost group=%s effect=\"the commands are stopped\"",
                  worker->options.group);
    }
}

/* ---- Orphans ---- */

static bool is_ours(void *ctx, pid_t pid)
{
    const struct worker *worker = ctx;
    for (const struct task *task = worker->tasks; task != NULL; task = task->next) {
        if (task->command != NULL && command_guard_pid(task->command) == pid) {
            return true;
        }
    }
    return worker->keeper.process != NULL && worker->keeper.process->pid == pid;
}

/* Kills the processes that a guard has left because it was killed itself. */
static int64_t end_orphans(struct worker *worker, int64_t now_ms)
{
    bool is_any = false;
    for (const struct task *task = worker->tasks; task != NULL; task = task->next) {
        is_any |= task->command != NULL && command_is_orphaned(task->command);
    }
    if (!is_any) {
        return INT64_MAX;
    }
    if (kin_kill(is_ours, worker) > 0) {
        return now_ms + AGAIN_MS;
    }
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        if (task->command != NULL && command_is_orphaned(task->command)) {
            log_event(LOG_LEVEL_ERROR, "guard_died shard=%s effect=\"its command was killed\"",
                      task->shard);
            command_is_cleared(task->command);
        }
    }
    return now_ms;
}

/* ---- Output ---- */

static int64_t turn_output(struct worker *worker, int64_t now_ms)
{
    bool is_written = true;
    bool reads = true;
    for (size_t i = 0; i < WORKER_OUTPUTS; i++) {
        is_written &= output_flush(&worker->outputs[i]);
        reads &= !output_is_full(&worker->outputs[i]);
    }
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        if (task->command != NULL) {
            command_set_reading(task->command, reads || task->state == TASK_STOPPING);
        }
    }
    return is_written ? INT64_MAX : now_ms + AGAIN_MS;
}

/* ---- The end ---- */

static void on_signal(uv_signal_t *handle, int number)
{
    struct worker *worker = handle->data;
    int64_t now_ms = clock_boottime_ms();
    if (worker->signalled_at_ms == 0) {
        worker->signalled_at_ms = now_ms;
        worker_end(worker, EXIT_SUCCESS,
                   number == SIGTERM  ? "SIGTERM"
                   : number == SIGINT ? "SIGINT"
                                      : "SIGHUP");
    } else if (number != SIGHUP && now_ms - worker->signalled_at_ms >= SIGNAL_ECHO_MS) {
        log_event(LOG_LEVEL_WARN, "ends_at_once reason=\"second signal\"");
        _exit(WORK_UNFINISHED); /* the guards kill the commands */
    }
}

/* Returns the time when the loop ends even if something is left. */
static int64_t turn_end(struct worker *worker, int64_t now_ms)
{
    if (!worker->is_ending) {
        return INT64_MAX;
    }
    if (now_ms >= worker->ending_by_ms) {
        log_event(LOG_LEVEL_ERROR, "not_handed_back group=%s effect=\"%s\"", worker->options.group,
                  "other members get the rest when our session ends");
        _exit(WORK_UNFINISHED); /* the guards kill what is left, and the keeper goes on trying */
    }
    return worker->ending_by_ms;
}

static void close_handle(uv_handle_t *handle, void *ctx)
{
    (void)ctx;
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

static void close_worker(struct worker *worker)
{
    member_close(worker);
    link_free(worker->link);
    uv_close((uv_handle_t *)&worker->prepare, NULL);
    uv_close((uv_handle_t *)&worker->timer, NULL);
    for (size_t i = 0; i < WORKER_SIGNALS; i++) {
        close_handle((uv_handle_t *)&worker->signals[i], NULL);
    }
}

/* ---- The loop ---- */

static void on_timer(uv_timer_t *timer)
{
    (void)timer; /* only wakes the loop, which then calls turn() */
}

static void turn(uv_prepare_t *prepare)
{
    struct worker *worker = prepare->data;
    if (worker->is_over) {
        close_worker(worker);
        return;
    }
    int64_t now_ms = clock_boottime_ms();
    note_lost_contact(worker, now_ms);
    int64_t due_ms = end_orphans(worker, now_ms);
    due_ms = earlier(due_ms, turn_tasks(worker, now_ms));
    due_ms = earlier(due_ms, keeper_turn(&worker->keeper, &worker->loop, &worker->options,
                                         worker->member.path, now_ms));
    due_ms = earlier(due_ms, member_turn(worker, now_ms));
    due_ms = earlier(due_ms, turn_output(worker, now_ms));
    due_ms = earlier(due_ms, turn_end(worker, now_ms));
    if (due_ms == INT64_MAX) {
        uv_timer_stop(&worker->timer);
    } else {
        uv_update_time(&worker->loop);
        uv_timer_start(&worker->timer, on_timer, due_ms > now_ms ? (uint64_t)(due_ms - now_ms) : 0,
                       0);
    }
}

static void open_worker(struct worker *worker)
{
    int error = uv_loop_init(&worker->loop);
    ensure(error == 0);
    uv_prepare_init(&worker->loop, &worker->prepare);
    uv_timer_init(&worker->loop, &worker->timer);
    worker->prepare.data = worker;
    uv_prepare_start(&worker->prepare, turn);
    for (size_t i = 0; i < WORKER_SIGNALS; i++) {
        uv_signal_init(&worker->loop, &worker->signals[i]);
        worker->signals[i].data = worker;
        uv_signal_start(&worker->signals[i], on_signal, signal_numbers[i]);
    }
    worker->link =
        link_new(&worker->loop, &worker->options.nodes,
                 MAX(PATIENCE_MIN_MS, MIN(worker->options.session_ms / 10, PATIENCE_MAX_MS)));
    keeper_init(&worker->keeper);
    member_init(worker);
    output_init(&worker->outputs[0], STDOUT_FILENO);
    output_init(&worker->outputs[1], STDERR_FILENO);
}

/* We need three descriptors for each command. The commands get the old limit. */
static void raise_files_limit(struct worker *worker)
{
    getrlimit(RLIMIT_NOFILE, &worker->files);
    struct rlimit most = {worker->files.rlim_max, worker->files.rlim_max};
    setrlimit(RLIMIT_NOFILE, &most);
}

int loop_run(struct worker *worker)
{
    signal(SIGPIPE, SIG_IGN);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    raise_files_limit(worker);
    open_worker(worker);
    log_event(LOG_LEVEL_INFO, "working group=%s member=%s command=%s", worker->options.group,
              worker->member.id, worker->options.argv[0]);
    uv_run(&worker->loop, UV_RUN_DEFAULT);
    output_flush(&worker->outputs[0]);
    output_flush(&worker->outputs[1]);
    output_close(&worker->outputs[0]);
    output_close(&worker->outputs[1]);
    int error = uv_loop_close(&worker->loop);
    ensure(error == 0);
    if (worker->status == EXIT_SUCCESS && worker->has_lost_progress) {
        worker->status = WORK_UNFINISHED;
    }
    log_event(LOG_LEVEL_INFO, "ended group=%s status=%d", worker->options.group, worker->status);
    return worker->status;
}
