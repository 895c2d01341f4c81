/* Counts the connections of each user, on all ports of the node together: those that the user has
 * (max.connections.per.user), and new ones (max.connection.creation.rate.per.user).
 *
 * A connection counts only after its login. So a client over a limit sees a closed connection and
 * tries again; a failed login would end some clients for good. */
#ifndef SERVER_CONN_USER_H
#define SERVER_CONN_USER_H

#include "server/net/conn_state.h"

/* A hash of the user, which takes the place of an address in tables (addresses.h). */
struct address conn_user_key(const struct principal *who);

/* Counts a connection of [who], also for the rate if it [is_new], and returns NULL. Or it logs the
 * limit that forbids this, and returns its key. ANONYMOUS has no limits. */
const char *conn_user_add(struct conns *conns, const struct principal *who, bool is_new);
/* A connection closes that conn_user_add() has let in. */
void conn_user_remove(struct conns *conns, const struct principal *who);

/* A client of Kafka's port has authenticated, and [conn] has its principal. If the user may not
 * have the connection, its next request closes it. Until then it stays a stranger
 * (conn_strangers.h), so silence does not keep it open. */
void conn_user_welcome(struct conn *conn);
/* The connection closes. */
void conn_user_forget(struct conn *conn);

#endif
