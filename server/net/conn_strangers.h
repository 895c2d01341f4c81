/* A stranger is a connection that has not finished its TLS handshake or its login. Anybody can open
 * such connections, so their number and their time are limited, and they must never be the reason
 * why a newcomer is refused. This file keeps the lists; conns_sweep.h closes the connections.
 *
 * Who must go is the oldest stranger of the network (rpc/network.h) that has most. So one network
 * can use up the limit only while nobody else needs it. */
#ifndef SERVER_CONN_STRANGERS_H
#define SERVER_CONN_STRANGERS_H

#include "server/net/conn_state.h"

enum { CONN_STRANGERS_CROWD = 16 }; /* more strangers of one network are a crowd */

void conn_strangers_enter(struct conn *conn);
/* The client has authenticated, or is gone. Does nothing if the connection is no stranger. */
void conn_strangers_leave(struct conn *conn);

bool conn_strangers_is_in_crowd(const struct conn *conn);
/* The oldest stranger of the address of [conn], or NULL. */
struct conn *conn_strangers_neighbour(const struct conn *conn);
/* The oldest stranger of the network that has most, or NULL. */
struct conn *conn_strangers_worst(struct conns *conns);

#endif
