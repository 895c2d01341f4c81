#include "server/ctl/work/worker.h"

#include "server/system/clock.h"
#include "server/system/log.h"

void worker_renew(struct worker *worker, int64_t sent_ms, int64_t valid_ms)
{
    struct lease old = worker->lease;
    worker->lease = lease_of(sent_ms, valid_ms, worker->options.stop_timeout_ms);
    for (struct task *task = worker->tasks; task != NULL; task = task->next) {
        task_renew(task);
        /* If the order came too late, the guard has sent SIGTERM already. The command's end is then
         * an interruption, and a command that hangs in its shutdown must be killed. */
        int64_t now_ms = clock_boottime_ms();
        if (!lease_is_good(&old, now_ms)) {
            task_stop(task, now_ms);
        }
    }
    if (worker->is_out_of_touch && lease_is_good(&worker->lease, clock_boottime_ms())) {
        worker->is_out_of_touch = false;
        log_event(LOG_LEVEL_INFO, "contact_is_back group=%s", worker->options.group);
    }
}

void worker_end(struct worker *worker, int status, const char *reason)
{
    if (worker->is_ending) {
        return;
    }
    log_event(LOG_LEVEL_INFO, "ending group=%s reason=%s", worker->options.group, reason);
    worker->is_ending = true;
    worker->status = status;
    worker->ending_by_ms = clock_boottime_ms() + worker->options.stop_timeout_ms + WORKER_SPARE_MS;
    if (worker->options.back_ms == 0) {
        share_revoke(worker); /* each shard moves on as soon as its own command has ended */
    }
}
