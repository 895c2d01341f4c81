/* Recovers the data directory before libraft opens it: completes interrupted operations, checks for
 * corruption, and determines the node's join state (startup.h). */
#ifndef RAFTLOG_STARTUP_RECOVER_H
#define RAFTLOG_STARTUP_RECOVER_H

#include <stddef.h>

struct raftlog;

/* Call this after data_dir_open(). False: the node must not start; [message] says why, and what to
 * do. */
bool raftlog_recover(struct raftlog *log, char *message, size_t len);

#endif
