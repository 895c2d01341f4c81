/* Authenticates an HTTP request and sets exchange->principal, before the body is read.
 *
 * - Without SASL, the user is that of the client certificate, or ANONYMOUS.
 * - With SASL, it comes from Basic (RFC 7617) or Bearer (RFC 6750) credentials. If there are none,
 *   a client certificate suffices where ssl.client.auth is "requested".
 *
 * Every request is authenticated, because a proxy may carry many users on one connection. Results
 * are cached, so only the first use of a password or signed token waits for a thread. */
#ifndef SERVER_HTTP_AUTH_AUTHN_H
#define SERVER_HTTP_AUTH_AUTHN_H

struct envelope;
struct exchange;
struct port;

/* Sets the principal, responds with an error, or suspends the exchange until one of these happens.
 * The error is 401 for missing or invalid credentials, and 503 if the node cannot check them
 * now. A browser gets it as a page (login_page.h). */
void authn_authenticate(struct exchange *exchange);

/* Whether the request has the user "logged-out" with an empty password, which counts as no
 * credentials. A page cannot make a browser forget a password, but it can replace it with these. */
bool authn_is_logged_out(const struct exchange *exchange);

/* How the user of a request that was not forwarded has logged in: "password", "token" or
 * "certificate". */
const char *authn_method(const struct exchange *exchange);

/* For a request that may have waited. If its user was deleted or its token has ended meanwhile,
 * responds with 401 and returns true. If its password has changed, it does so with 503. */
bool authn_reject_revoked(struct exchange *exchange);

/* Whether the response rejects a client whose user may come from its certificate. That is fixed for
 * a connection, so the connection must end. Otherwise a worker that has connected with a wrong
 * certificate, or withheld one from a CA that the node did not trust yet, would never recover. */
bool authn_needs_new_connection(const struct exchange *exchange);

/* Copy the client's identity into an envelope on the follower, and out of it on the leader. */
void authn_export(const struct exchange *exchange, struct envelope *envelope);
void authn_import(struct exchange *exchange, const struct envelope *envelope);
/* Returns true after responding with 401 if this port would not admit an anonymous client, or with
 * 503 if the follower's copy of the user differs, so that it may have accepted an old password. */
bool authn_reject_imported(struct exchange *exchange);

/* Responds to all requests that wait for their login. */
void authn_cancel_all(struct port *port);

#endif
