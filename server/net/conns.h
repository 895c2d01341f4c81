/* All client connections of a node.
 *
 *   listener (listener.h) --> conn (conn.h) --> events.request --> dispatch
 *                                                                     |
 *   socket <-- conns_end_iteration() <-- conn_response() <---------------'
 *
 * A loop iteration does only a limited amount of work for connections (loop_budget.h), however many
 * sockets are ready at once, so that timers and the log get their time. The reads, requests and
 * responses that are left wait for later iterations. In each of these three queues clients take
 * turns, so that one with thousands of busy connections does not delay the others. A client is a
 * user at one source network, or that network's connections without a user (conn_user.h).
 * Connections that have yet to log in count as a few clients together (conn_unauth.h). */
#ifndef SERVER_CONNS_H
#define SERVER_CONNS_H

#include "server/net/conn_state.h"

void conns_init(struct conns *conns,
                uv_loop_t *loop,
                const struct conns_limits *limits,
                const struct conns_events *events,
                void *events_ctx);
/* All connections must be closed and all requests completed. The loop must run once more
 * afterwards. */
void conns_close(struct conns *conns);

/* Binds all Kafka endpoints and starts conns->listener, which the owner must stop. On failure,
 * returns false and fills [message]. [config] must outlive the connections. */
bool conns_listen(struct conns *conns,
                  const struct config *config,
                  char *message,
                  size_t message_len);

/* Continues with the connections that are ready, then sends responses. Call this after all events
 * of a loop iteration have been handled, and after the timers. */
void conns_end_iteration(struct conns *conns);
/* Begins an iteration, and serves the connections that have waited for it. Call this when the loop
 * is about to wait for events. */
void conns_begin_iteration(struct conns *conns);

/* Sends held responses now, and holds none from now on. */
void conns_stop_holding(struct conns *conns);
/* Reads no further request, and closes each connection after its responses have left. Requests that
 * are running must have received a response. */
void conns_finish(struct conns *conns);
/* Does the same for connections that have carried no call of a group's member. */
void conns_finish_others(struct conns *conns);
/* Closes all connections at once. */
void conns_close_all(struct conns *conns);

#endif
