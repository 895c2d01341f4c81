#include "server/backup/backup_schedule.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/backup/backup_job.h"
#include "server/system/clock.h"
#include "server/system/log/audit_log.h"

enum { NOT_READY_MS = 1000, RETRY_MS = 60000 };

/* Caps the delay at the interval, in case the wall clock has jumped. */
static void wait_for(struct backup_schedule *schedule, int64_t ms)
{
    ms = min(ms, schedule->config->backup_interval_ms);
    if (*schedule->stop_phase == STOP_RUNNING) {
        alarm_schedule(&schedule->alarm, (int64_t)uv_now(schedule->driver->loop) + max(ms, 0));
    }
}

static void schedule_next(struct backup_schedule *schedule)
{
    schedule->status->last_ms = schedule->at_ms;
    wait_for(schedule, schedule->at_ms + schedule->config->backup_interval_ms - clock_wall_ms());
}

static void begin_io(struct backup_schedule *schedule, uv_work_cb run, uv_after_work_cb done)
{
    /* A copy for the thread. A node with an empty disk has no identity at its first scan, so it
     * finds no backup, and writes one as soon as it has joined. */
    schedule->dir = (struct backup_dir){schedule->config, schedule->driver->cluster_identity};
    ensure(uv_queue_work(schedule->driver->loop, &schedule->work, run, done) == 0);
}

static void write_in_thread(uv_work_t *work)
{
    struct backup_schedule *schedule = work->data;
    schedule->is_written =
        backup_dir_add(&schedule->dir, schedule->at_ms, buf_span(&schedule->file), schedule->path,
                       schedule->write_error);
    /* An old backup is deleted only once a new one exists. */
    schedule->prune_error = 0;
    if (schedule->is_written) {
        schedule->prune_error = backup_dir_prune(&schedule->dir, schedule->at_ms);
    }
    schedule->bytes = schedule->file.len;
    buf_close(&schedule->file);
}

static void on_written(uv_work_t *work, int status)
{
    struct backup_schedule *schedule = work->data;
    ensure(status == 0);
    audit_log_node("backup_written", "file", schedule->path,
                   schedule->is_written ? NULL : schedule->write_error);
    if (!schedule->is_written) {
        struct log_sentence reason;
        schedule->status->failures++;
        log_event(
            LOG_LEVEL_ERROR,
            "backup_failed file=%s bytes=%zu reason=\"%s\" effect=\"the older backups are kept\"",
            schedule->path, schedule->bytes,
            log_sentence(&reason, span_from_cstr(schedule->write_error)));
        wait_for(schedule, RETRY_MS);
        return;
    }
    if (schedule->prune_error != 0) {
        log_event(LOG_LEVEL_WARN, "backup_not_pruned dir=%s reason=\"%s\"",
                  schedule->config->backup_dir, strerror(schedule->prune_error));
    }
    log_event(LOG_LEVEL_INFO, "backup_written file=%s bytes=%zu", schedule->path, schedule->bytes);
    schedule->status->bytes = schedule->bytes;
    schedule_next(schedule);
}

static void on_copied(void *ctx, enum backup_result result, struct buf file)
{
    struct backup_schedule *schedule = ctx;
    ensure(result == BACKUP_OK); /* it has no tail */
    if (*schedule->stop_phase == STOP_CLOSING) {
        buf_close(&file);
        return;
    }
    schedule->file = file;
    begin_io(schedule, write_in_thread, on_written);
}

static bool is_ready(const struct backup_schedule *schedule)
{
    if (*schedule->stop_phase != STOP_RUNNING) {
        return false;
    }
    return driver_leader_id(schedule->driver) != 0 && driver_has_caught_up(schedule->driver);
}

static void on_due(void *ctx)
{
    struct backup_schedule *schedule = ctx;
    if (!is_ready(schedule)) {
        wait_for(schedule, NOT_READY_MS);
        return;
    }
    schedule->at_ms = clock_wall_ms();
    backup_job_start(schedule->config, schedule->driver, /* with_tail */ false, on_copied,
                     schedule);
}

static void scan_in_thread(uv_work_t *work)
{
    struct backup_schedule *schedule = work->data;
    schedule->at_ms = backup_dir_newest_ms(&schedule->dir);
}

static void on_scanned(uv_work_t *work, int status)
{
    ensure(status == 0);
    schedule_next(work->data);
}

void backup_schedule_open(struct backup_schedule *schedule)
{
    if (schedule->config->backup_dir[0] == '\0') {
        return;
    }
    schedule->work.data = schedule;
    alarm_init(&schedule->alarm, schedule->driver->loop, on_due, schedule);
    schedule->status->alarm = &schedule->alarm;
    begin_io(schedule, scan_in_thread, on_scanned);
}
