/* What a context offers and accepts: versions, cipher suites, and the resumption of sessions. */
#ifndef SERVER_TLS_POLICY_H
#define SERVER_TLS_POLICY_H

#include <openssl/types.h>
#include <stdbool.h>

#include "server/config/config_door.h"

enum { TLS_CHAIN_BYTES_MAX = 32768 }; /* of the certificates that the other side shows */

/* Returns false if a key of the door is wrong; [message] then says which, and what to do. */
bool tls_policy_set(SSL_CTX *context,
                    const struct config_door *door,
                    char *message,
                    size_t message_len);

#endif
