/* The cluster's voters: those of the configuration, and those that the log names. They must be the
 * same for ever, since no node is ever added or removed. */
#ifndef RAFTLOG_VOTERS_H
#define RAFTLOG_VOTERS_H

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>

struct raftlog;

/* All nodes of the configuration. Fills in [to], which is initialised. 0, or an error of the
 * library. */
int raftlog_voters_list(const struct raftlog *log, struct raft_configuration *to);

/* The same as the library encodes it, without the padding that follows; in log->configuration. */
void raftlog_voters_encode(struct raftlog *log);

/* Whether the log that the library has loaded names the same voters as the configuration, or none
 * yet. If not, this node must not run, and [message] says what to do. A node that is added only to
 * the configuration would run but get no entries, so only the old nodes would store what the
 * cluster acknowledges. */
bool raftlog_voters_fit(const struct raftlog *log, char *message, size_t len);

#endif
