/* Proposals that wait for the next submission, in order, already in the form of a batch's body.
 * Pure: no clock, no I/O. */
#ifndef RAFTLOG_PROPOSAL_QUEUE_H
#define RAFTLOG_PROPOSAL_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/buf.h"

/* Every node applies a batch in one turn, so its proposals may take only so long together. */
enum { PROPOSAL_QUEUE_EFFORT_US_MAX = 2000 };

struct proposal_queue {
    size_t (*effort_us)(struct span data); /* NULL: none counts */
    struct buf bytes;
    size_t taken; /* bytes at the front, which earlier batches have taken */
    size_t count; /* proposals that wait */
};

void proposal_queue_close(struct proposal_queue *queue);

/* The bytes that wait, with the heads of the proposals. */
size_t proposal_queue_bytes(const struct proposal_queue *queue);

/* How many of these bytes a proposal takes. Limits in bytes count them so. */
size_t proposal_queue_cost(struct span data);

void proposal_queue_push(struct proposal_queue *queue, uint64_t number, struct span data);

/* Takes as many proposals as have at most [bytes_max] and PROPOSAL_QUEUE_EFFORT_US_MAX together,
 * but at least one. [*count]: how many; 0: none waits. The result borrows from the queue until the
 * next call. */
struct span proposal_queue_take(struct proposal_queue *queue, size_t bytes_max, uint32_t *count);

void proposal_queue_clear(struct proposal_queue *queue);

#endif
