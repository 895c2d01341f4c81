#include "raftlog/replication/proposal_queue.h"

#include <string.h>

#include "raftlog/batch.h"
#include "raftlog/bytes.h"

void proposal_queue_close(struct proposal_queue *queue)
{
    buf_close(&queue->bytes);
    *queue = (struct proposal_queue){.bytes = BUF_EMPTY};
}

size_t proposal_queue_bytes(const struct proposal_queue *queue)
{
    return queue->bytes.len - queue->taken;
}

size_t proposal_queue_cost(struct span data)
{
    return BATCH_ITEM_LEN + data.len;
}

static void drop_taken(struct proposal_queue *queue)
{
    size_t left = proposal_queue_bytes(queue);
    if (left > 0) {
        memmove(queue->bytes.data, queue->bytes.data + queue->taken, left);
    }
    queue->bytes.len = left;
    queue->taken = 0;
}

void proposal_queue_push(struct proposal_queue *queue, uint64_t number, struct span data)
{
    /* Compacts early, because faulting in new pages costs more than the move. */
    if (queue->taken >= proposal_queue_bytes(queue)) {
        drop_taken(queue);
    }
    batch_put(&queue->bytes, number, data);
    queue->count++;
}

struct span proposal_queue_take(struct proposal_queue *queue, size_t bytes_max, uint32_t *count)
{
    *count = 0;
    if (queue->count == 0) {
        return SPAN_NULL;
    }
    const uint8_t *start = queue->bytes.data + queue->taken;
    size_t len = 0;
    while (*count < queue->count && *count < PROPOSAL_QUEUE_BATCH_MAX) {
        const uint8_t *item = start + len;
        struct span data = span_of(item + BATCH_ITEM_LEN, bytes_be32(item + BATCH_ITEM_LEN_AT));
        size_t cost = proposal_queue_cost(data);
        if (*count > 0 && len + cost > bytes_max) {
            break;
        }
        len += cost;
        *count += 1;
    }
    queue->taken += len;
    queue->count -= *count;
    return span_of(start, len);
}

uint64_t proposal_queue_take_first(struct proposal_queue *queue)
{
    uint32_t count;
    struct span item = proposal_queue_take(queue, 0, &count);
    return bytes_be64(item.data);
}

void proposal_queue_clear(struct proposal_queue *queue)
{
    queue->bytes.len = 0;
    queue->taken = 0;
    queue->count = 0;
}
