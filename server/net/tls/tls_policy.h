/* Sets the protocol versions, cipher suites and session resumption of a TLS context. */
#ifndef SERVER_NET_TLS_TLS_POLICY_H
#define SERVER_NET_TLS_TLS_POLICY_H

#include <openssl/types.h>

#include "server/config/config_listener.h"

enum { TLS_CHAIN_BYTES_MAX = 32768 }; /* of the peer's certificate chain */

/* Returns false if a key of the listener is wrong; [message] then says which, and what to do.
 * The context may be partly changed by then, and must not be used. */
bool tls_policy_set(SSL_CTX *context,
                    const struct config_listener *listener,
                    char *message,
                    size_t message_len);

#endif
