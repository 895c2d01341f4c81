/* Makes the installation of a leader's snapshot survive a crash: L17 (torn installation).
 *
 * libraft closes its open segments, writes the snapshot, and then removes all segments, the oldest
 * first. After a crash between these steps it would take the remaining segments for the log that
 * belongs to the snapshot. They may end before the snapshot, contradict it, or begin after a gap.
 *
 * A gap can also mean that a file was lost, and then nothing may be removed. So an empty file
 * "installing-INDEX" exists in libraft's directory for as long as an installation lasts. Nothing is
 * appended during that time, so the segments hold only entries that the snapshot replaces.
 *
 * [path] is libraft's directory, and [index] the snapshot's last index. */
#ifndef RAFTLOG_INSTALLATION_H
#define RAFTLOG_INSTALLATION_H

#include <stdint.h>

/* Durably records that an installation is about to begin. 0, or a negative errno. */
int installation_begin(const char *path, uint64_t index);

/* Durably removes that record. Call it after the removal of the segments is durable, and before
 * anything is appended. 0, or a negative errno. */
int installation_end(const char *path, uint64_t index);

/* Finishes an interrupted installation if its snapshot was written, and otherwise abandons it. Also
 * removes any other log that ends before its snapshot, since libraft would take new entries for its
 * continuation. Call it before raft_dir_inspect(). Returns the number of removed segments, or a
 * negative errno. */
int installation_recover(const char *path);

#endif
