/* The client side of PLAIN (RFC 4616), SCRAM (RFC 5802) and OAUTHBEARER (RFC 7628), for the
 * gateway's own login. Steps may read a file or derive keys, so they run on a thread pool. */
#ifndef SERVER_GATEWAY_CLIENT_SASL_CLIENT_H
#define SERVER_GATEWAY_CLIENT_SASL_CLIENT_H

#include "server/config/config.h"
#include "server/system/tasks/thread_pool.h"

enum sasl_client_state {
    SASL_CLIENT_CONTINUE, /* send the message, and pass the response to the next step */
    SASL_CLIENT_DONE,     /* the login is complete */
    SASL_CLIENT_FAILED
};

struct sasl_client;

/* stepped() runs on the main loop and may free the client. [text] is the message to send, or the
 * error after a failure. */
struct sasl_client *sasl_client_new(const struct config *config,
                                    struct thread_pool *threads,
                                    void (*stepped)(void *ctx,
                                                    enum sasl_client_state state,
                                                    struct span text),
                                    void *ctx);
/* May be called at any time. No further callback runs. */
void sasl_client_free(struct sasl_client *sasl);

/* Starts the next step with a copy of the broker's message, which is empty for the first. */
void sasl_client_step(struct sasl_client *sasl, struct span challenge);

#endif
