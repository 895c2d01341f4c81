/* Monitors free disk space. A failed write is fatal (G6, fail-stop), so a leader rejects proposals
 * and transfers leadership (leader_transfer.h) while there is still space for pending writes. */
#ifndef RAFTLOG_DISK_SPACE_H
#define RAFTLOG_DISK_SPACE_H

struct raftlog;

/* Call once a second. */
void raftlog_disk_space_tick(struct raftlog *log);

#endif
