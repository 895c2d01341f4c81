/* Executes the steps that startup.h decides on, until libraft is running. */
#ifndef RAFTLOG_STARTUP_START_H
#define RAFTLOG_STARTUP_START_H

#include <stddef.h>

struct raftlog;

/* Runs all steps that are possible now. Call again after each hello or status. Returns false and
 * sets [message] on failure; waiting for peers is not a failure. */
bool raftlog_start_advance(struct raftlog *log, char *message, size_t len);

/* The same for a log that is open: a failure exits the process. */
void raftlog_start_if_possible(struct raftlog *log);

#endif
