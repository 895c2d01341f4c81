/* Keeps web pages from changing anything. A page of any site can make an operator's browser send
 * requests to this port, and the port asks for no password. */
#ifndef SERVER_HTTP_SENDER_H
#define SERVER_HTTP_SENDER_H

#include <stdbool.h>

struct exchange;

/* Looks at the headers of a request that changes something. If a browser has sent the request
 * for a page of another site, answers 403. If a body that must be JSON has another type,
 * answers 415: a browser sends other types to any site without asking that site first. Returns true
 * if the exchange is answered. */
bool sender_is_refused(struct exchange *exchange);

#endif
