/* Limits concurrent requests (admin.max.requests). A request occupies a slot from the start of its
 * handler until its response is sent.
 *
 * A slot is charged to the user or, without authentication, to the source network
 * (rpc/base/network.h). No client can take all slots (limits.h). */
#ifndef SERVER_HTTP_INFLIGHT_H
#define SERVER_HTTP_INFLIGHT_H

#include <stddef.h>

struct exchange;

/* Returns false if no slot is available. May close a connection that does not read its response. */
bool inflight_acquire(struct exchange *exchange);
/* Releases the exchange's slot, if it has one. */
void inflight_release(struct exchange *exchange);
/* The number of slots that the client of this exchange occupies. */
size_t inflight_count(const struct exchange *exchange);

#endif
