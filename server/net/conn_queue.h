/* Queues of connections with deferred work.
 *
 * A function must not close a connection or start its next request while its callers still use it.
 * It queues the connection instead, and conns.c does the work at the end of the loop iteration.
 * Adding and removing are idempotent. */
#ifndef SERVER_CONN_QUEUE_H
#define SERVER_CONN_QUEUE_H

#include "server/net/conn_state.h"

/* The connection may be able to continue: conn_resume() will be called. */
void conn_queue_add_ready(struct conn *conn);
void conn_queue_remove_ready(struct conn *conn);
/* The connection has responses to send, or must be closed: conn_flush() will be called. */
void conn_queue_add_dirty(struct conn *conn);
void conn_queue_remove_dirty(struct conn *conn);
bool conn_queue_has_dirty(const struct conns *conns);
/* Removes and returns the dirty connection to flush next. There must be one. */
struct conn *conn_queue_pop_dirty(struct conns *conns);
/* Call this between two iterations. If dirty connections are left, clients take turns until all
 * have been flushed. */
void conn_queue_carry_dirty_over(struct conns *conns);
/* This iteration has no time for the connection's next request: it waits for a later iteration. */
void conn_queue_add_waiting(struct conn *conn);
void conn_queue_remove_waiting(struct conn *conn);
/* Removes and returns a waiting connection of the client whose turn it is. There must be one. The
 * caller reports its cost with fair_queue_charge(). */
struct conn *conn_queue_take_waiting(struct conns *conns);

#endif
