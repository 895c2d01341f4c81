/* The leader's side of a membership change: R23 (configuration epochs). The leader rejects new
 * proposals and waits for the pending ones to be applied. Its last entry becomes the base of the
 * next epoch. Once a majority of the next epoch's nodes has responded and has the base on disk, it
 * submits the closing entry. So the next epoch never depends on a node outside it.
 *
 * If that takes longer than an election timeout, the leader aborts and resumes serving. */
#ifndef RAFTLOG_MEMBERSHIP_EPOCH_CLOSE_H
#define RAFTLOG_MEMBERSHIP_EPOCH_CLOSE_H

#include "raftlog/config_epoch.h"

/* Backoff after a failed attempt, in election timeouts. */
enum { EPOCH_CLOSE_BACKOFF_TIMEOUTS = 5 };

struct raftlog;

struct epoch_close {
    bool is_active; /* until this node is deposed, or gives up */
    bool is_submitted;
    struct config_epoch next;
    uint64_t began_ms;
    uint64_t due_ms; /* deadline for the majority; 0: proposals are still pending */
    uint64_t backoff_until_ms;
};

/* Whether this is the active leader, with no leadership transfer or epoch close in progress. */
bool raftlog_epoch_close_may_begin(const struct raftlog *log);

/* Starts closing the epoch, if allowed. Uses only the node ids of [next]. Invokes no callbacks. */
void raftlog_epoch_close_begin(struct raftlog *log, const struct config_epoch *next);

/* Call in each loop iteration. */
void raftlog_epoch_close_poll(struct raftlog *log);

/* Call once a second. If a member has another disk than the epoch lists, the leader ends the epoch,
 * and the next one gives that disk the vote: R18 (lost disks). */
void raftlog_epoch_close_tick(struct raftlog *log);

#endif
