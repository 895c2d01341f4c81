/* Manages this node's files in backup.dir, named CLUSTER-IDENTITY-nodeN-20261225T053000Z.backup.
 * Other files are ignored. Among them are those of a lost cluster with the same cluster.id, which
 * may be its only copy. A bucket is only written to, never listed or pruned. The functions block:
 * do not call them on the event loop. */
#ifndef SERVER_BACKUP_BACKUP_DIR_H
#define SERVER_BACKUP_BACKUP_DIR_H

#include <limits.h>

#include "server/config/config.h"
#include "server/driver/driver.h"
#include "server/system/s3.h"

/* Whose backups a function reads or writes. */
struct backup_dir {
    const struct config *config;
    struct cluster_identity identity;
};

/* For --check-config: checks that the directory is usable or can be created. Returns 0 or an
 * errno. */
int backup_dir_check(const struct config *config);

/* Returns the Unix time of the newest backup, or 0 if there is none. */
int64_t backup_dir_newest_ms(const struct backup_dir *dir);

/* Writes a backup and stores its name in [path]. Also fails if less than twice
 * disk.free.min.bytes would remain on the disk of data.dir. */
bool backup_dir_add(const struct backup_dir *dir,
                    int64_t at_ms,
                    struct span file,
                    char path[PATH_MAX],
                    char error[S3_ERROR_BYTES]);

/* Deletes the oldest backups beyond backup.keep, except the one at [spared_ms], which may look old
 * after a clock change. Returns 0 or an errno. */
int backup_dir_prune(const struct backup_dir *dir, int64_t spared_ms);

#endif
