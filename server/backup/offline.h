/* rosterd --backup-to FILE --before-index N: makes a backup from the data directory of a stopped
 * node, without the entries from Raft's index N on. It is the way out if entry N crashes every node
 * that applies it (docs/operations/runbook.md).
 *
 * The result is an ordinary backup of an earlier moment. So a restore fences what the omitted
 * entries have granted, as it does with all that follows any backup (state/restore_fence.h). */
#ifndef SERVER_BACKUP_OFFLINE_H
#define SERVER_BACKUP_OFFLINE_H

#include <stdint.h>

#include "server/system/start_result.h"

/* Writes the new file [path], and describes it on standard output. Does not change [data_dir].
 * After a failure, says why on standard error. START_MISMATCH: the log needs another release. */
enum start_result backup_offline(const char *data_dir, uint64_t before_index, const char *path);

#endif
