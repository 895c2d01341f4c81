/* What a start does with the data directory before the raft library opens it: it finishes what a
 * crash has interrupted, looks for damage, and finds out how this node stands (startup.h). */
#ifndef RAFTLOG_RECOVER_H
#define RAFTLOG_RECOVER_H

#include <stdbool.h>
#include <stddef.h>

struct raftlog;

/* Call this after data_dir_open(). False: the node must not start; [message] says why, and what to
 * do. */
bool raftlog_recover(struct raftlog *log, char *message, size_t len);

#endif
