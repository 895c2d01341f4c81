/* Closes connections for the benefit of others: idle ones, and those that hold most of an exceeded
 * budget. */
#ifndef SERVER_CONNS_SWEEP_H
#define SERVER_CONNS_SWEEP_H

#include "server/net/conn_state.h"

/* Begins to check all connections at regular intervals. */
void conns_sweep_begin(struct conns *conns);
/* If the budget is far exceeded, closes the largest holders until it is kept. Call this after each
 * piece of work for a connection. No function may still be working on any connection. */
void conns_sweep_shed(struct conns *conns);

/* If this connection exceeds a limit on connections, closes a stranger in its place, if one counts
 * for that limit (conn_strangers.h). */
void conns_sweep_make_room(struct conn *newcomer);
/* Makes a new connection a stranger, and closes another one if there are too many. */
void conns_sweep_watch(struct conn *stranger);

#endif
