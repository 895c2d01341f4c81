/* Reads a listener's key store and trust store: PEM from files or from values, and PKCS#12. */
#ifndef SERVER_NET_TLS_TLS_STORE_H
#define SERVER_NET_TLS_TLS_STORE_H

#include <openssl/x509.h>

#include "server/config/config_listener.h"

enum { TLS_STORE_BYTES_MAX = 1 << 20 }; /* of a file */

struct tls_store {
    EVP_PKEY *key;                 /* NULL in a trust store */
    STACK_OF(X509) * certificates; /* in a key store, that of the key is the first */
    char origin[300];              /* for messages: the key of the configuration, and its file */
};

/* Both return false if something is wrong; [message] then says what, and what to do. Close the
 * store in any case. A listener may have no trust store, which then has no certificates. */
bool tls_store_read_keystore(struct tls_store *store,
                             const struct config_listener *listener,
                             char *message,
                             size_t message_len);
bool tls_store_read_truststore(struct tls_store *store,
                               const struct config_listener *listener,
                               char *message,
                               size_t message_len);
void tls_store_close(struct tls_store *store);

#endif
