/* Builds a backup of this node's state in memory. The event loop takes a copy-on-write view, which
 * libuv's thread pool encodes. */
#ifndef SERVER_BACKUP_BACKUP_JOB_H
#define SERVER_BACKUP_BACKUP_JOB_H

#include "server/backup/backup_encode.h"
#include "server/config/config.h"
#include "server/driver/driver.h"

/* The callback owns [file] (system/backup_file.h). It is empty unless [result] is BACKUP_OK, which
 * only a job with the log's tail can miss. The log is still open. */
typedef void backup_job_done(void *ctx, enum backup_result result, struct buf file);

/* [with_tail] includes the unapplied log entries, and requires raftlog_tail_end() to be true. Must
 * not be called during shutdown. A later shutdown waits for [done]. */
void backup_job_start(const struct config *config,
                      struct driver *driver,
                      bool with_tail,
                      backup_job_done *done,
                      void *ctx);

#endif
