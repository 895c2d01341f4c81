#include "server/http/conn/run_queue.h"

#include "server/core/containers/deadline.h"
#include "server/http/limits.h"

void run_queue_init(struct run_queue *queue)
{
    *queue = (struct run_queue){0};
    TAILQ_INIT(&queue->resumed);
    fair_queue_init(&queue->logged_in);
    fair_queue_init(&queue->anonymous);
}

void run_queue_close(struct run_queue *queue)
{
    fair_queue_close(&queue->logged_in);
    fair_queue_close(&queue->anonymous);
}

bool run_queue_is_empty(const struct run_queue *queue)
{
    return TAILQ_EMPTY(&queue->resumed) && fair_queue_is_empty(&queue->logged_in) &&
           fair_queue_is_empty(&queue->anonymous);
}

static struct fair_queue *clients_of(struct run_queue *queue, enum run_class class)
{
    return class == RUN_LOGGED_IN ? &queue->logged_in : &queue->anonymous;
}

void run_queue_push(struct run_queue *queue,
                    struct run_entry *entry,
                    enum run_class class,
                    const uint8_t client[PRINCIPAL_ADDRESS_BYTES])
{
    if (entry->class != RUN_NONE) {
        return;
    }
    entry->class = class;
    if (class == RUN_RESUMED) {
        TAILQ_INSERT_TAIL(&queue->resumed, entry, in_resumed);
    } else {
        fair_queue_push(clients_of(queue, class), client, &entry->in_clients);
    }
}

void run_queue_remove(struct run_queue *queue, struct run_entry *entry)
{
    if (entry->class == RUN_RESUMED) {
        TAILQ_REMOVE(&queue->resumed, entry, in_resumed);
    } else if (entry->class != RUN_NONE) {
        fair_queue_remove(clients_of(queue, entry->class), &entry->in_clients);
    }
    entry->class = RUN_NONE;
}

static enum run_class choose_class(struct run_queue *queue)
{
    if (!TAILQ_EMPTY(&queue->resumed)) {
        return RUN_RESUMED;
    }
    bool has_logged_in = !fair_queue_is_empty(&queue->logged_in);
    bool has_anonymous = !fair_queue_is_empty(&queue->anonymous);
    if (has_logged_in && has_anonymous) {
        return queue->anonymous_lead_us >= 0 ? RUN_LOGGED_IN : RUN_ANONYMOUS;
    }

    /* A class that runs alone owes the other one nothing for that time. */
    queue->anonymous_lead_us = 0;
    return has_logged_in ? RUN_LOGGED_IN : RUN_ANONYMOUS;
}

struct run_entry *run_queue_pop(struct run_queue *queue)
{
    queue->running = choose_class(queue);
    struct run_entry *entry;
    if (queue->running == RUN_RESUMED) {
        entry = TAILQ_FIRST(&queue->resumed);
        TAILQ_REMOVE(&queue->resumed, entry, in_resumed);
    } else {
        struct fair_queue_entry *next = fair_queue_take(clients_of(queue, queue->running));
        entry = container_of(next, struct run_entry, in_clients);
    }
    entry->class = RUN_NONE;
    return entry;
}

void run_queue_charge(struct run_queue *queue, int64_t used_us)
{
    if (queue->running == RUN_RESUMED) {
        return;
    }
    fair_queue_charge(clients_of(queue, queue->running), used_us, HTTP_TURN_US);
    if (queue->running == RUN_LOGGED_IN) {
        queue->anonymous_lead_us -= used_us;
    } else {
        queue->anonymous_lead_us += used_us * HTTP_LOGGED_IN_WEIGHT;
    }
}
