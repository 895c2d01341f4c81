/* Charges each connection's memory to the shared budget (memory_budget.h). */
#ifndef SERVER_NET_CONN_MEMORY_H
#define SERVER_NET_CONN_MEMORY_H

#include "server/net/conn_state.h"

/* Add or subtract bytes. */
void conn_memory_add(struct conn *conn, size_t bytes);
void conn_memory_subtract(struct conn *conn, size_t bytes);
/* Charges the connection for what the request has grown by, for example when it was decoded. The
 * bytes are given back when the request gets a response. */
void conn_memory_charge(struct conn_request *request);
/* The outbox has sent or dropped so many bytes. They count for the budget until their buffer is
 * freed, or a client could keep much memory by not reading the end of a large response. */
void conn_memory_sent(struct conn *conn, size_t bytes);

#endif
