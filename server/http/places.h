/* The places of admin.max.requests. A request has one from its route until its answer has left.
 *
 * A place counts for the request's holder: its user, from whatever address, or without a login its
 * network (rpc/network.h). No holder can take all of them (limits.h). */
#ifndef SERVER_HTTP_PLACES_H
#define SERVER_HTTP_PLACES_H

#include <stdbool.h>
#include <stddef.h>

struct exchange;

/* Returns false if the exchange gets no place. It may close a connection that does not read. */
bool places_take(struct exchange *exchange);
/* The exchange ends. It need not have a place. */
void places_give_back(struct exchange *exchange);
/* How many places the holder of this exchange has. */
size_t places_count(const struct exchange *exchange);

#endif
