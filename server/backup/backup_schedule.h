/* Writes a backup to backup.dir every backup.interval.ms, on every node. A node that is not ready
 * skips it, so that stale backups do not displace good ones. */
#ifndef SERVER_BACKUP_BACKUP_SCHEDULE_H
#define SERVER_BACKUP_BACKUP_SCHEDULE_H

#include <limits.h>

#include "server/backup/backup_dir.h"
#include "server/backup/backup_status.h"
#include "server/config/config.h"
#include "server/driver/driver.h"
#include "server/system/s3.h"
#include "server/system/stop_phase.h"

struct backup_schedule {
    /* The owner sets these before backup_schedule_open(). */
    const struct config *config;
    struct driver *driver;
    struct backup_status *status;
    const enum stop_phase *stop_phase;

    struct alarm alarm;
    uv_work_t work;

    /* The backup in progress. Owned by the pool thread while it runs. */
    struct backup_dir dir;
    int64_t at_ms; /* wall clock */
    struct buf file;
    size_t bytes;
    char path[PATH_MAX];
    bool is_written;
    char write_error[S3_ERROR_BYTES];
    int prune_error;
};

/* Does nothing without backup.dir. [schedule] must live until the loop has ended. */
void backup_schedule_open(struct backup_schedule *schedule);

#endif
