#include "server/ctl/work/worker.h"

#include <unistd.h>

#include "server/system/clock.h"
#include "server/system/log/log.h"

struct command_spec worker_command_spec(const struct worker *worker, char **argv, char **env)
{
    return (struct command_spec){
        .argv = argv,
        .env = env,
        .files = &worker->files,
        .input_fd = worker->null_fd,
        .watchdog_fd = worker->watchdog.write_end,
        .shim_fd = worker->shim_fd,
    };
}

void worker_forward(struct worker *worker, int fd, const char *shard, struct span line)
{
    struct output *output = &worker->outputs[fd == STDOUT_FILENO ? WORKER_STDOUT : WORKER_STDERR];
    output_put(output, worker->options.omits_prefix ? NULL : shard, line);
    if (output_is_full(output)) {
        worker_note_news(worker, WORKER_NEWS_URGENT);
    }
}

void worker_renew(struct worker *worker, int64_t sent_ms, int64_t valid_ms)
{
    const struct options *options = &worker->options;
    int64_t grace_ms = options_has_handover_limit(options) ? options->stop_timeout_ms : INT64_MAX;
    worker->lease = lease_of(sent_ms, valid_ms, grace_ms);
    if (worker->is_disconnected && lease_is_valid(&worker->lease, clock_boottime_ms())) {
        worker->is_disconnected = false;
        log_event(LOG_LEVEL_INFO, "contact_restored group=%s", worker->options.group);
    }
}

bool worker_is_idle(const struct worker *worker)
{
    for (const struct work_task *task = worker->tasks; task != NULL; task = task->next) {
        if (!task_is_over(task)) {
            return false;
        }
    }
    return true;
}

bool worker_is_done(const struct worker *worker)
{
    return worker_is_idle(worker) && TAILQ_EMPTY(&worker->copies.all);
}
