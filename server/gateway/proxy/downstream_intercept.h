/* Handles, on the main loop, the requests that a proxy session has intercepted. SASL requests are
 * observed (listener/sasl_observer.h) and forwarded. All others go to listener/intercept.h. */
#ifndef SERVER_GATEWAY_PROXY_DOWNSTREAM_INTERCEPT_H
#define SERVER_GATEWAY_PROXY_DOWNSTREAM_INTERCEPT_H

#include "server/gateway/proxy/downstream.h"

/* Handles MESSAGE_REQUEST or MESSAGE_RESPONSE. */
void downstream_intercept_on_message(struct downstream *downstream, struct message *message);
/* Cancels any request in progress when the connection has ended. */
void downstream_intercept_close(struct downstream *downstream);

#endif
