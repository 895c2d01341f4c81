/* Who sends a request: it sets exchange->principal, before any byte of the body is taken.
 *
 *   the port has   the request has                          the user is
 *   no SASL        a certificate, or none                   its name, or ANONYMOUS
 *   SASL           Authorization: Basic or Bearer           whom that proves (login/, tokens.h)
 *   SASL           only a certificate that was "requested"  its name
 *
 * Each request logs in by itself, because a proxy may send those of many users over one connection.
 * Only the first one with a password or a signed token waits for a thread. */
#ifndef SERVER_HTTP_IDENTITY_H
#define SERVER_HTTP_IDENTITY_H

#include <stdbool.h>

struct exchange;
struct port;

/* Afterwards the exchange has its principal, or is answered, or is suspended. In the last case it
 * is resumed when one of the others holds. The answer is 401 for missing or wrong credentials, and
 * 503 if the node cannot tell now. */
void identity_find(struct exchange *exchange);

/* For a request that may have waited. If its user was deleted or its token has ended meanwhile,
 * answers 401 and returns true. */
bool identity_has_ended(struct exchange *exchange);

/* Answers all requests that wait for their login. */
void identity_end_waits(struct port *port);

#endif
