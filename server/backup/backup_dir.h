/* This node's files in backup.dir, which are named CLUSTER-nodeN-20261225T053000Z.backup. It
 * touches no others. The functions wait for the disk, so they run in the pool of threads. */
#ifndef SERVER_BACKUP_BACKUP_DIR_H
#define SERVER_BACKUP_BACKUP_DIR_H

#include <limits.h>

#include "server/config/config.h"

/* For --check-config: whether this user may create the directory, or list it and write there. It
 * changes nothing. Returns 0 or an errno. */
int backup_dir_try(const struct config *config);

/* The time in the name of the newest one; 0: there is none. */
int64_t backup_dir_newest_ms(const struct config *config);

/* Writes a backup, and tells its [path]. It leaves twice disk.free.min.bytes on the disk of
 * data.dir. Returns 0 or an errno. */
int backup_dir_add(const struct config *config,
                   int64_t at_ms,
                   struct span file,
                   char path[PATH_MAX]);

/* Deletes the oldest ones beyond backup.keep, but not that of [spared_ms], which may seem old if
 * the clock was set back. Those from before data.dir was made are kept and not counted: they may be
 * all that is left of a lost cluster. Returns 0 or an errno. */
int backup_dir_prune(const struct config *config, int64_t spared_ms);

#endif
