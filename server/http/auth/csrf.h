/* Protects against cross-site request forgery. Any web page can make an operator's browser send
 * requests to this port, with the browser's stored password or certificate. So these checks run
 * before authentication, and also on ports without it. */
#ifndef SERVER_HTTP_AUTH_CSRF_H
#define SERVER_HTTP_AUTH_CSRF_H

struct exchange;

/* Both functions return true if they have responded to the exchange. */

/* For every request but a probe. Responds with 421 if the Host header has a foreign name. */
bool csrf_reject_host(struct exchange *exchange);

/* For writes. Responds with 403 to a cross-site browser request. Responds with 415 if a JSON route
 * gets another content type, because browsers send those without a CORS preflight. */
bool csrf_reject_write(struct exchange *exchange);

#endif
