/* Checks that a replay of the log leads to the state that this node had before it stopped:
 * R22 (divergence alarm). Records name groups by ids that apply draws from a counter, so a release
 * that applies one entry differently can give each later group the offsets of another.
 *
 * The node saves its batch index and state hash once a second, and when it closes
 * (disk/hash_file.h). The next start compares the hash when its replay reaches that index.
 *
 * A node is compared only with itself. If the leader's hash were in each entry instead, one faulty
 * leader could stop all other nodes for good. */
#ifndef RAFTLOG_REPLICATION_REPLAY_CHECK_H
#define RAFTLOG_REPLICATION_REPLAY_CHECK_H

#include <stdint.h>
#include <uv.h>

#include "raftlog/disk/sector_file.h"
#include "raftlog/raftlog.h"
#include "raftlog/report.h"

struct replay_check {
    const char *dir;     /* borrowed */
    const char *release; /* of this build; borrowed */
    /* What the file said at the start. Its index becomes 0 when the replay has reached it. */
    struct raftlog_saved_hash expected;

    struct sector_file file;
    uint64_t saved_index; /* of the last write that has succeeded */
    bool has_failed;      /* the last write; only the first failure in a row is logged */
    bool is_writing;      /* the thread pool owns the next three fields */
    uv_work_t work;
    struct raftlog_saved_hash writing;
    int result;
    void (*closed)(void *log); /* set once the log is closing */
};

/* Whether the replay has yet to reach the saved index. Until then the node must take no snapshot:
 * one of a wrong state would leave neither release able to run. */
bool replay_check_is_pending(const struct replay_check *check);

/* Whether it is pending, and the saved hash is another release's. */
bool replay_check_awaits_other_release(const struct replay_check *check);

/* Call whenever the state has advanced to the batch [index], by an entry or by a snapshot. Ends the
 * process if another release has saved a different hash for it. */
void replay_check_advance(struct replay_check *check, const struct report *report, uint64_t index);

/* Reads the file. Call it after raftlog_recover(), and before libraft starts.
 * False: [message] says why the file cannot be used. */
bool raftlog_replay_check_open(struct raftlog *log, char *message, size_t len);

/* Starts a write in the thread pool if the state has advanced. Call it once a second. */
void raftlog_replay_check_tick(struct raftlog *log);

/* Saves the last state. If that takes a write, it counts in open_parts until [closed] is called. */
void raftlog_replay_check_close(struct raftlog *log, void (*closed)(void *log));

#endif
