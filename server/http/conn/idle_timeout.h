/* Closes HTTP connections that have timed out.
 *
 * Idle connections must not lock out health probes. So while a port is full, connections without a
 * complete request get a much shorter timeout (limits.h). */
#ifndef SERVER_HTTP_CONN_IDLE_TIMEOUT_H
#define SERVER_HTTP_CONN_IDLE_TIMEOUT_H

#include <stddef.h>
#include <stdint.h>

struct port;

/* The minimum idle time before an eviction from a full port. */
int64_t idle_timeout_min_ms(const struct port *port);
/* Closes a bounded number of connections. Returns the milliseconds until more may be due. */
int64_t idle_timeout_expire(struct port *port);
/* Frees an in-flight slot (inflight.h) for a client that has [own] slots, by closing a connection
 * that does not read its response. The victim must be idle, or its client must have two more slots.
 * Returns false if there is none. */
bool idle_timeout_evict_slow_reader(struct port *port, size_t own);

#endif
