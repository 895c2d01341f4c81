/* Builds and validates an SSL_CTX from the ssl.* keys of a listener. A context is immutable and
 * serves both client and server roles. Each SSL references its context, so a reload does not affect
 * open connections. */
#ifndef SERVER_NET_TLS_TLS_CONTEXT_H
#define SERVER_NET_TLS_TLS_CONTEXT_H

#include <openssl/types.h>
#include <stdint.h>

#include "rpc/base/buf.h"
#include "server/config/config_listener.h"

enum {
    TLS_MESSAGE_BYTES = 1000,
    TLS_DATE_BYTES = 32,
    /* The server lists its trusted CAs so that clients can choose a certificate. With more CAs than
     * this it lists none, because Java rejects a handshake message above 32 KiB. */
    TLS_CA_NAMES_MAX = 64
};

/* Certificate details for logs and metrics. Times are Unix seconds. */
struct tls_info {
    char subject[256];
    char serial[48];           /* empty: the gateway shows Kafka no certificate */
    int64_t chain_expires_s;   /* the earliest of the own certificates */
    int64_t trust_expires_s;   /* the earliest of the trusted ones that are valid now; 0: none */
    bool lacks_host;           /* clients that check listener->host will reject the certificate */
    bool lacks_shared_host;    /* the same for listener->shared_host */
    bool asks_for_certificate; /* of clients */
    bool requires_certificate;
};

/* Blocks while it reads the files. On error, returns NULL and fills [message]. Free the result with
 * SSL_CTX_free(). */
SSL_CTX *tls_context_new(const struct config_listener *listener,
                         struct tls_info *info,
                         char message[TLS_MESSAGE_BYTES]);

/* After a server handshake, appends the user name to which the client certificate maps, if there is
 * a certificate and the context is from tls_context_new(). Returns false if no mapping rule
 * applies; [user] then has the subject. That is no error for peers or on a SASL listener, where
 * such a certificate names no user. */
bool tls_context_user(const SSL *ssl, struct buf *user);

/* For the listener CONFIG_LISTENER_KAFKA: the client's side of a new connection to [host], which
 * checks the other side's certificate. Any thread may call this. */
SSL *tls_context_connect(SSL_CTX *context, const char *host, bool checks_host);

/* Writes a time of struct tls_info as the log writes times, and returns [text]. */
const char *tls_context_date(int64_t seconds, char text[TLS_DATE_BYTES]);

/* Whether [host], a name or an address, is among the certificate's alternative names. */
bool tls_context_matches_host(X509 *certificate, const char *host);

#endif
