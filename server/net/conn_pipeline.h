/* Begins the requests of a connection in the order of arrival.
 *
 * R12 (order on a connection): several OffsetCommits may run at the same time. Any other request
 * waits until all requests before it get a response. */
#ifndef SERVER_CONN_PIPELINE_H
#define SERVER_CONN_PIPELINE_H

#include "server/net/conn_state.h"

/* The most requests of one connection that start in one loop iteration, for fairness. */
enum { CONN_REQUESTS_PER_ITERATION = 32 };

/* Whether this iteration has time for another request of this connection. */
bool conn_pipeline_has_time(struct conn *conn);
/* Sends the responses that are due (conn_response.h), as far as this iteration has time. */
void conn_pipeline_send_due(struct conn *conn);
/* Begins all requests that may begin now. If the budget is far exceeded, it stops after one request
 * and marks the connection ready, so that conns.c makes room first. */
void conn_pipeline_run(struct conn *conn);

/* Blocks or unblocks later requests while the handler decodes or queues one. Otherwise a small
 * commit would overtake a large one. */
void conn_pipeline_hold(struct conn *conn, bool is_held);

/* KIP-219: no further request begins for [ms]. Unlike in Kafka the connection is still read, up to
 * its usual limits, so that its end is noticed. */
void conn_pipeline_mute(struct conn *conn, int32_t ms);

#endif
