/* Limits the connections of one address (workers.max.connections.per.ip).
 *
 * A connection beyond the limit is "excess": it is kept only to receive status 429. An address with
 * too many of these (HTTP_EXCESS_PERCENT) gets no further connection.
 *
 * A stranger may share its address with workers, as behind a load balancer. So on a port that
 * requires a login, connections without one cannot use up the limit:
 *
 * - When a connection logs in, only those that have logged in decide whether it is excess. It
 *   takes the place of one without a login if necessary.
 * - An excess connection still gets the response to one health probe.
 * - If the address can get no further connection, the one without a login that has waited longest
 *   is closed for the new one. */
#ifndef SERVER_HTTP_CONN_ADDRESS_LIMIT_H
#define SERVER_HTTP_CONN_ADDRESS_LIMIT_H

#include "server/net/addresses.h"

struct http_conn;
struct port;

/* Returns whether the port can keep another connection of [address]. It may close one for that. */
bool address_limit_make_room(struct port *port, struct address address);

/* Called when a connection has got its source, before it gets its first user, and before it loses
 * its source. The first two set conn->is_excess. */
void address_limit_add(struct http_conn *conn);
void address_limit_log_in(struct http_conn *conn);
void address_limit_remove(struct http_conn *conn);

/* Only a connection whose timeout runs can be closed, so these are called when that starts and
 * stops. Neither affects a connection that has logged in. */
void address_limit_allow_eviction(struct http_conn *conn);
void address_limit_prevent_eviction(struct http_conn *conn);

#endif
