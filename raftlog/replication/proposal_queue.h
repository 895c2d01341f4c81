/* Proposals that wait for the next submission, in order, already in the form of a batch's body.
 * Pure: no clock, no I/O. */
#ifndef RAFTLOG_REPLICATION_PROPOSAL_QUEUE_H
#define RAFTLOG_REPLICATION_PROPOSAL_QUEUE_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/buf.h"

/* Proposals in one log entry. Every node applies an entry in a single loop iteration. */
enum { PROPOSAL_QUEUE_BATCH_MAX = 500 };

struct proposal_queue {
    struct buf bytes;
    size_t taken; /* bytes at the front, which earlier batches have taken */
    size_t count; /* proposals that wait */
};

void proposal_queue_close(struct proposal_queue *queue);

/* The bytes that wait, with the headers of the proposals. */
size_t proposal_queue_bytes(const struct proposal_queue *queue);

/* How many of these bytes a proposal takes. Limits in bytes count them so. */
size_t proposal_queue_cost(struct span data);

void proposal_queue_push(struct proposal_queue *queue, uint64_t number, struct span data);

/* Takes up to PROPOSAL_QUEUE_BATCH_MAX proposals of at most [bytes_max] in total, but at least one.
 * [*count]: how many; 0: none waits. The result borrows from the queue until the next call. */
struct span proposal_queue_take(struct proposal_queue *queue, size_t bytes_max, uint32_t *count);

/* Takes the first proposal, which must exist, and returns its number. */
uint64_t proposal_queue_take_first(struct proposal_queue *queue);

void proposal_queue_clear(struct proposal_queue *queue);

#endif
