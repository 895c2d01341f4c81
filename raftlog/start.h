/* Starts the raft library as soon as the rules of startup.h allow it, step by step: a new cluster
 * is bootstrapped, a node that has lost its log takes a term. */
#ifndef RAFTLOG_START_H
#define RAFTLOG_START_H

#include <stdbool.h>
#include <stddef.h>

struct raftlog;

/* Takes all steps that are possible now. To be called again when a peer has said something. False:
 * this node cannot start, and [message] says why. To wait for other nodes is no failure. */
bool raftlog_start_advance(struct raftlog *log, char *message, size_t len);

/* The same for a log that is open: a failure ends the process. */
void raftlog_start_if_possible(struct raftlog *log);

#endif
