/* Keeps web pages of other sites out. Any page can make an operator's browser send requests to this
 * port, and the browser adds the password or the certificate that it has for the port. So these
 * checks hold with and without a login, and come before it. */
#ifndef SERVER_HTTP_SENDER_H
#define SERVER_HTTP_SENDER_H

#include <stdbool.h>

struct exchange;

/* Both functions return true if they have answered the exchange. */

/* For every request but a probe. Answers 421 if the Host header has a foreign name (host.h). */
bool sender_names_other_host(struct exchange *exchange);

/* For a request that changes something. If a browser has sent it for a page of another site,
 * answers 403. If a body that must be JSON has another type, answers 415: a browser sends other
 * types to any site without asking that site first. */
bool sender_is_refused(struct exchange *exchange);

#endif
