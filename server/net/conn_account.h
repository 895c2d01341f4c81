/* What a connection holds of the budget that all share (budget.h). */
#ifndef SERVER_CONN_ACCOUNT_H
#define SERVER_CONN_ACCOUNT_H

#include "server/net/conn_state.h"

/* The connection holds this many bytes more or less of the budget. */
void conn_account_take(struct conn *conn, size_t bytes);
void conn_account_give(struct conn *conn, size_t bytes);
/* Charges the connection for what the request has grown by, for example when it was decoded. The
 * bytes are given back when the request is answered. */
void conn_account_charge(struct request *request);
/* The outbox has sent or dropped so many bytes. They count for the budget until their buffer is
 * freed, or a client could keep much memory by not reading the end of a large reply. */
void conn_account_sent(struct conn *conn, size_t bytes);

#endif
