/* Bootstraps a cluster from a backup. Every node's log starts with the same snapshot instead of the
 * first entry, so nodes that join later receive it through InstallSnapshot. */
#ifndef RAFTLOG_STARTUP_INITIAL_SNAPSHOT_H
#define RAFTLOG_STARTUP_INITIAL_SNAPSHOT_H

#include "raftlog/raftlog.h"

/* Replaces what raft_bootstrap() has written. False: [message] says why that failed. */
bool raftlog_initial_snapshot_write(struct raftlog *log, char *message, size_t len);

#endif
