#include "server/ctl/work/worker.h"

#include <stdlib.h>

#include "server/system/clock.h"
#include "server/system/log/log.h"

void worker_renew(struct worker *worker, int64_t sent_ms, int64_t valid_ms)
{
    worker->lease = lease_of(sent_ms, valid_ms, worker->options.stop_timeout_ms);
    if (worker->is_disconnected && lease_is_valid(&worker->lease, clock_boottime_ms())) {
        worker->is_disconnected = false;
        log_event(LOG_LEVEL_INFO, "contact_restored group=%s", worker->options.group);
    }
}

void worker_drain(struct worker *worker, const char *reason)
{
    bool needs_drain = worker->options.drain_timeout_ms != 0 && worker->tasks != NULL;
    if (!needs_drain || worker->is_stopping) {
        worker_shutdown(worker, EXIT_SUCCESS, reason);
        return;
    }
    log_event(LOG_LEVEL_INFO, "draining group=%s reason=%s timeout_ms=%lld", worker->options.group,
              reason, (long long)worker->options.drain_timeout_ms);
    worker->drain_end_ms = clock_boottime_ms() + worker->options.drain_timeout_ms;
}

void worker_shutdown(struct worker *worker, int status, const char *reason)
{
    if (worker->is_stopping) {
        return;
    }
    log_event(LOG_LEVEL_INFO, "ending group=%s reason=%s", worker->options.group, reason);
    worker->is_stopping = true;
    worker->status = status;
    worker->stop_deadline_ms =
        clock_boottime_ms() + worker->options.stop_timeout_ms + WORKER_RELEASE_MS;
    if (worker->options.restart_timeout_ms == 0) {
        assignment_revoke(worker); /* each shard moves on as soon as its own command has ended */
    }
}
