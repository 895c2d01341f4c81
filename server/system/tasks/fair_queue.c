#include "server/system/tasks/fair_queue.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/network.h"
#include "server/core/containers/key_hash.h"

struct fair_queue_flow {
    TAILQ_ENTRY(fair_queue_flow) link;
    TAILQ_HEAD(, fair_queue_entry) entries; /* never empty */
    uint8_t address[PRINCIPAL_ADDRESS_BYTES];
    int64_t cost; /* of its current turn */
};

void fair_queue_init(struct fair_queue *queue)
{
    *queue = (struct fair_queue){0};
    TAILQ_INIT(&queue->flows);
    TAILQ_INIT(&queue->unused);
}

void fair_queue_close(struct fair_queue *queue)
{
    ensure(TAILQ_EMPTY(&queue->flows));
    table_close(&queue->by_address);
    while (!TAILQ_EMPTY(&queue->unused)) {
        struct fair_queue_flow *flow = TAILQ_FIRST(&queue->unused);
        TAILQ_REMOVE(&queue->unused, flow, link);
        free(flow);
    }
}

static uint64_t hash_of(const uint8_t *address)
{
    return key_hash(span_of(address, PRINCIPAL_ADDRESS_BYTES));
}

static bool has_address(const void *item, const void *key)
{
    const struct fair_queue_flow *flow = item;
    return memcmp(flow->address, key, PRINCIPAL_ADDRESS_BYTES) == 0;
}

static struct fair_queue_flow *new_flow(struct fair_queue *queue)
{
    struct fair_queue_flow *flow = TAILQ_FIRST(&queue->unused);
    if (flow == NULL) {
        return memory_new(sizeof *flow);
    }
    TAILQ_REMOVE(&queue->unused, flow, link);
    flow->cost = 0;
    return flow;
}

void fair_queue_push(struct fair_queue *queue,
                     const uint8_t address[PRINCIPAL_ADDRESS_BYTES],
                     struct fair_queue_entry *entry)
{
    uint8_t key[PRINCIPAL_ADDRESS_BYTES];
    memcpy(key, address, sizeof key);
    network_from_address(key);
    struct fair_queue_flow *flow = table_find(&queue->by_address, hash_of(key), has_address, key);
    if (flow == NULL) {
        flow = new_flow(queue);
        memcpy(flow->address, key, sizeof key);
        TAILQ_INIT(&flow->entries);
        TAILQ_INSERT_TAIL(&queue->flows, flow, link);
        table_put(&queue->by_address, hash_of(key), flow);
    }
    entry->flow = flow;
    TAILQ_INSERT_TAIL(&flow->entries, entry, link);
}

static void end_turn(struct fair_queue *queue, struct fair_queue_flow *flow)
{
    flow->cost = 0;
    TAILQ_REMOVE(&queue->flows, flow, link);
    TAILQ_INSERT_TAIL(&queue->flows, flow, link);
}

struct fair_queue_entry *fair_queue_pop(struct fair_queue *queue)
{
    struct fair_queue_flow *flow = TAILQ_FIRST(&queue->flows);
    if (flow == NULL) {
        return NULL;
    }
    struct fair_queue_entry *entry = TAILQ_FIRST(&flow->entries);
    /* The flow moves to the back first, because removing its last entry ends it. */
    end_turn(queue, flow);
    fair_queue_remove(queue, entry);
    return entry;
}

struct fair_queue_entry *fair_queue_take(struct fair_queue *queue)
{
    queue->taken_from = TAILQ_FIRST(&queue->flows);
    struct fair_queue_entry *entry = TAILQ_FIRST(&queue->taken_from->entries);
    fair_queue_remove(queue, entry);
    return entry;
}

void fair_queue_charge(struct fair_queue *queue, int64_t cost, int64_t quantum)
{
    struct fair_queue_flow *flow = queue->taken_from;
    if (flow == NULL) {
        return; /* its turn has ended with its last entry */
    }
    flow->cost += cost;
    if (flow->cost >= quantum) {
        end_turn(queue, flow);
    }
}

void fair_queue_remove(struct fair_queue *queue, struct fair_queue_entry *entry)
{
    struct fair_queue_flow *flow = entry->flow;
    if (flow == NULL) {
        return;
    }
    entry->flow = NULL;
    TAILQ_REMOVE(&flow->entries, entry, link);
    if (TAILQ_EMPTY(&flow->entries)) {
        if (queue->taken_from == flow) {
            queue->taken_from = NULL;
        }
        TAILQ_REMOVE(&queue->flows, flow, link);
        table_remove(&queue->by_address, hash_of(flow->address), flow);
        TAILQ_INSERT_HEAD(&queue->unused, flow, link);
    }
}
