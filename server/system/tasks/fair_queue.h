/* An intrusive queue that serves source networks (rpc/base/network.h) round-robin, and the entries
 * of each network in FIFO order. A network's turn is one entry with fair_queue_pop(), and a total
 * cost with fair_queue_take(). */
#ifndef SERVER_SYSTEM_TASKS_FAIR_QUEUE_H
#define SERVER_SYSTEM_TASKS_FAIR_QUEUE_H

#include <sys/queue.h>

#include "server/core/containers/table.h"
#include "server/core/request/principal.h"

/* Embedded in the queued item. */
struct fair_queue_entry {
    TAILQ_ENTRY(fair_queue_entry) link;
    struct fair_queue_flow *flow; /* NULL: not queued */
};

struct fair_queue {
    struct table by_address;
    TAILQ_HEAD(, fair_queue_flow) flows;  /* one per network; the first is served next */
    TAILQ_HEAD(, fair_queue_flow) unused; /* kept, so that a heartbeat need not allocate one */
    struct fair_queue_flow *taken_from;   /* by the last fair_queue_take(); NULL: it is empty */
};

void fair_queue_init(struct fair_queue *queue);
void fair_queue_close(struct fair_queue *queue); /* It must be empty. */

static inline bool fair_queue_is_empty(const struct fair_queue *queue)
{
    return TAILQ_EMPTY(&queue->flows);
}

void fair_queue_push(struct fair_queue *queue,
                     const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                     struct fair_queue_entry *entry);
/* NULL: the queue is empty. */
struct fair_queue_entry *fair_queue_pop(struct fair_queue *queue);
/* Like fair_queue_pop(), but the network keeps its turn. The queue must not be empty. */
struct fair_queue_entry *fair_queue_take(struct fair_queue *queue);
/* Adds the [cost] of the entry that was taken last to its network's turn, and ends that turn if its
 * total has reached [quantum]. */
void fair_queue_charge(struct fair_queue *queue, int64_t cost, int64_t quantum);
/* Does nothing if [entry] is not queued. */
void fair_queue_remove(struct fair_queue *queue, struct fair_queue_entry *entry);

#endif
