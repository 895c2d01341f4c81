/* Tracks Kafka connections that have not finished their TLS handshake or SASL authentication.
 * Anybody can open them, so their number, lifetime and memory are limited, and they are evicted
 * before a new connection is rejected. conns_reaper.h does the closing.
 *
 * The victim is the oldest one from the source network (rpc/base/network.h) that has the most. One
 * network can therefore fill the limit only while no other needs it. */
#ifndef SERVER_NET_CONN_UNAUTH_H
#define SERVER_NET_CONN_UNAUTH_H

#include "server/net/conn_state.h"

enum {
    CONN_UNAUTH_FLOOD = 16,       /* with more, a network's handshakes get low priority */
    CONN_UNAUTH_LOGIN_STEPS = 32, /* a handshake and a login take fewer reads and requests */
    /* However many networks they come from, they take turns as only so many clients (conns.h).
     * Otherwise they would outnumber the members that share one user and address. */
    CONN_UNAUTH_CLIENTS = 16,
    /* Beyond the allowance of each, together they may hold this part of queued.max.bytes. So they
     * cannot fill it, which would pause and close the large requests of members. */
    CONN_UNAUTH_BUDGET_PERCENT = 25
};

void conn_unauth_add(struct conn *conn);
/* The client has authenticated or disconnected. Does nothing if [conn] is not tracked. */
void conn_unauth_remove(struct conn *conn);

/* These count a read or a request, and the end of a connection, so that the log can name a flood
 * (sources_count_flood_step()). After a failover, thousands of clients may log in from one address,
 * so the first CONN_UNAUTH_LOGIN_STEPS do not count. Neither does anything if [conn] is not
 * tracked. */
void conn_unauth_count_step(struct conn *conn);
void conn_unauth_count_close(struct conn *conn);

/* Records how much memory [conn] holds beyond MEMORY_BUDGET_ALLOWANCE_BYTES, if it is tracked. */
void conn_unauth_update_bytes(struct conn *conn);
bool conn_unauth_is_over_budget(const struct conns *conns);

bool conn_unauth_is_flood(const struct conn *conn);
/* The oldest unauthenticated connection from the address of [conn], or NULL. */
struct conn *conn_unauth_oldest_of_address(const struct conn *conn);
/* The oldest unauthenticated connection of the network that has the most, or NULL. */
struct conn *conn_unauth_victim(struct conns *conns);

#endif
