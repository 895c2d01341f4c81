/* Forwards requests from the client to the broker. A request is either streamed through, or
 * buffered and intercepted by the main loop. An intercepted request waits for all earlier responses
 * and blocks later requests, which is the order in which a broker serves a connection. */
#ifndef SERVER_GATEWAY_PROXY_REQUEST_PATH_H
#define SERVER_GATEWAY_PROXY_REQUEST_PATH_H

#include "server/gateway/proxy/proxy_session.h"

/* Reads at most once and forwards what it can. Returns the bytes read. May end the session. */
size_t request_path_forward(struct proxy_session *session);
bool request_path_may_read(const struct proxy_session *session);
/* Sends an intercepted request, which the main loop has parsed, to the broker. Its response is
 * neither intercepted nor subject to gateway.request.timeout.ms: a JoinGroup may take minutes. */
void request_path_pass(struct proxy_session *session, struct span frame);

#endif
