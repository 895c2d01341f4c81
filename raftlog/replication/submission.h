/* Group commit: proposals are queued and submitted as one batch, which becomes one log entry
 * (batch.h). Only one batch is in flight, because libraft can starve with more: L1 (starved
 * commits).
 *
 * The cost of a batch barely depends on its size. When one commits, half of the busy clients have a
 * proposal queued and the others are receiving responses. Submitting immediately would keep these
 * halves alternating. So submission waits while each loop iteration brings more proposals. A single
 * client waits for one iteration, which takes microseconds.
 *
 * While the queue holds only lingering proposals (raftlog_propose_lingering()), submission waits
 * until the first of them is due. While it holds only reads, a round (confirmation.h) takes the
 * place of the entry. A write does not wait for the round, but takes the reads into its entry. */
#ifndef RAFTLOG_REPLICATION_SUBMISSION_H
#define RAFTLOG_REPLICATION_SUBMISSION_H

#include <raft.h>
#include <uv.h>

#include "raftlog/replication/confirmation.h"
#include "raftlog/replication/proposal_queue.h"

struct raftlog;

/* A read gets an entry if the last one was submitted longer ago. It is the time by which the
 * default lease is shorter than its session: R37 (confirmed reads). */
constexpr uint64_t SUBMISSION_DISK_TEST_NS = 1'000'000'000;

struct submission {
    struct proposal_queue queue;
    size_t needing_entry; /* the length of the queue up to its last proposal that is no read */
    struct confirmation round;
    size_t reads_in_round; /* how many at the front of the queue were there when the round began */
    struct raft_apply request;
    bool is_in_flight;
    uint64_t submitted_ns; /* since when, by uv_hrtime() */
    struct buf scratch;
    uint64_t due_ms; /* the queue may linger until then, by the loop's clock */
    uv_timer_t linger;
    uv_idle_t gatherer; /* while active, the loop does not block */
    size_t gathered;    /* queue length at the last check; 0: not gathering */
    uint64_t gather_ms; /* when that began, by the loop's clock */
    uint64_t batches;   /* submitted so far */
    uint64_t proposals;
};

void raftlog_submission_open(struct raftlog *log);

/* Confirms the reads of a round that has its majority. Call it after the loop has waited for
 * events, and before whatever waits for an empty queue. */
void raftlog_submission_confirm(struct raftlog *log);

/* Call in each loop iteration, before it waits for events and after that. */
void raftlog_submission_prepare(struct raftlog *log);
void raftlog_submission_check(struct raftlog *log);

/* Submits the closing entry with [record]. Nothing may wait or be in flight. */
void raftlog_submission_close_epoch(struct raftlog *log, struct span record);

/* Forgets the proposals that wait, since this node does not lead any more. */
void raftlog_submission_drop(struct raftlog *log);

#endif
