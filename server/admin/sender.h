/* Keeps web pages from changing anything. A page of any site can make an operator's browser send
 * requests to this port, and the port asks for no password. */
#ifndef SERVER_ADMIN_SENDER_H
#define SERVER_ADMIN_SENDER_H

#include <stdbool.h>

struct exchange;

/* Looks at the headers of a request that changes something. If a browser has sent the request
 * for a page of another site, answers 403. If a ROUTE_WRITE has a body whose type is not JSON,
 * answers 415: a browser sends other types to any site without asking that site first. Returns true
 * if the exchange is answered. */
bool sender_is_refused(struct exchange *exchange);

#endif
