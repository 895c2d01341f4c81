/* Enforces max.connections.per.user and max.connection.creation.rate.per.user across all listeners
 * of the node.
 *
 * A connection counts only after authentication. A client over a limit therefore sees a disconnect
 * and retries, whereas an authentication error is fatal for some clients. */
#ifndef SERVER_CONN_USER_H
#define SERVER_CONN_USER_H

#include "server/net/conn_state.h"

/* A hash of the user, which takes the place of an address in tables (addresses.h). */
struct address conn_user_key(const struct principal *who);
/* A hash of the user and its source network, which takes the place of an address in a fair queue
 * (fair_queue.h). Neither a user's other machines nor its machine's other users then wait for it.
 * For ANONYMOUS, it is the address itself. */
struct address conn_user_client_key(const struct principal *who);

/* Counts a connection of [who], also for the rate if it [is_new], and returns NULL. Or it logs the
 * limit that forbids this, and returns its key. ANONYMOUS has no limits. */
const char *conn_user_add(struct conns *conns, const struct principal *who, bool is_new);
/* Undoes a successful conn_user_add(). */
void conn_user_remove(struct conns *conns, const struct principal *who);

/* Counts a Kafka connection that has just got its principal. If it exceeds a limit, its next
 * request closes it. Until then the authentication timeout still applies (conn_unauth.h). */
void conn_user_attach(struct conn *conn);
/* The connection closes. */
void conn_user_detach(struct conn *conn);

#endif
