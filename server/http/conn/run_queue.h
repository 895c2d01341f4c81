/* The order in which a port serves its runnable connections.
 *
 * 1. Resumed connections go first, so that all long polls get a response before new requests are
 *    read. They cannot starve the others, because each of their requests waited in this queue.
 * 2. Connections that have logged in share the time with those that have not (limits.h). So no
 *    flood without credentials delays heartbeats, and no flood with them delays logins and probes.
 * 3. Within each of these classes, clients take turns. A client is one user at one source network.
 *    A turn is a time and not a number of steps, because a client chooses what its steps cost.
 *
 * The connections of one client are served round-robin. */
#ifndef SERVER_HTTP_CONN_RUN_QUEUE_H
#define SERVER_HTTP_CONN_RUN_QUEUE_H

#include <stdint.h>
#include <sys/queue.h>

#include "server/system/tasks/fair_queue.h"

enum run_class {
    RUN_NONE, /* not queued */
    RUN_RESUMED,
    RUN_LOGGED_IN,
    RUN_ANONYMOUS
};

/* Embedded in the connection. A zeroed entry is not queued. */
struct run_entry {
    enum run_class class;
    TAILQ_ENTRY(run_entry) in_resumed;
    struct fair_queue_entry in_clients;
};

struct run_queue {
    TAILQ_HEAD(, run_entry) resumed;
    struct fair_queue logged_in, anonymous;
    enum run_class running; /* of the entry that run_queue_pop() has returned last */
    /* How far the anonymous class is ahead of its share, in the time of the other class. It counts
     * only while both have work. */
    int64_t anonymous_lead_us;
};

void run_queue_init(struct run_queue *queue);
/* It must be empty. */
void run_queue_close(struct run_queue *queue);
bool run_queue_is_empty(const struct run_queue *queue);

/* Does nothing if [entry] is queued already. [client] is a key as for fair_queue_push(). */
void run_queue_push(struct run_queue *queue,
                    struct run_entry *entry,
                    enum run_class class,
                    const uint8_t client[PRINCIPAL_ADDRESS_BYTES]);
/* Does nothing if [entry] is not queued. */
void run_queue_remove(struct run_queue *queue, struct run_entry *entry);

/* Removes and returns the entry to run next. The queue must not be empty. */
struct run_entry *run_queue_pop(struct run_queue *queue);
/* Charges the time that this entry has then run to its client and its class. */
void run_queue_charge(struct run_queue *queue, int64_t used_us);

#endif
