/* Detects that this process has run out of file descriptors. Its connections to the peers still
 * work then, so it would keep leading, although no client can connect to it. */
#ifndef RAFTLOG_DESCRIPTORS_H
#define RAFTLOG_DESCRIPTORS_H

struct raftlog;

/* A shortage counts from this many checks in a row, since a burst of connections ends by itself. */
enum { DESCRIPTORS_FAILED_CHECKS = 2 };

/* Call once a second. Logs when descriptors run out, and when they are available again. */
void raftlog_descriptors_tick(struct raftlog *log);

bool raftlog_descriptors_are_exhausted(const struct raftlog *log);

#endif
