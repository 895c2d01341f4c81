/* Writes a backup into backup.dir every backup.interval.ms, on leader and followers alike. A node
 * that is not ready writes none: copies of its stale facts would push better ones out. */
#ifndef SERVER_BACKUP_SCHEDULE_H
#define SERVER_BACKUP_SCHEDULE_H

#include <limits.h>

#include "server/server.h"

struct schedule {
    struct server *server;
    struct alarm alarm;
    uv_work_t work;

    /* The backup at hand. These belong to the pool's thread while it works. */
    int64_t at_ms; /* wall clock */
    struct buf file;
    size_t bytes;
    char path[PATH_MAX];
    int write_error;
    int prune_error;
};

/* Does nothing without backup.dir. [schedule] must live until the loop has ended. */
void schedule_open(struct schedule *schedule, struct server *server);

#endif
