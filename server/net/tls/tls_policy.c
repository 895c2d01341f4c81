#include "server/net/tls/tls_policy.h"

#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/system/clock.h"

/* For TLS 1.2. All suites of TLS 1.3 are as good. */
#define STRONG_SUITES "ECDHE+AESGCM:ECDHE+CHACHA20"

struct versions {
    bool has_12, has_13;
};

static bool read_versions(const char *text, struct versions *versions)
{
    struct span list = span_from_cstr(text);
    struct span item;
    *versions = (struct versions){false, false};
    while (endpoint_next_item(&list, &item)) {
        if (span_equal(item, SPAN_LITERAL("TLSv1.2"))) {
            versions->has_12 = true;
        } else if (span_equal(item, SPAN_LITERAL("TLSv1.3"))) {
            versions->has_13 = true;
        } else {
            return false;
        }
    }
    return versions->has_12 || versions->has_13;
}

static const SSL_CIPHER *find_suite(const SSL_CTX *context, struct span name)
{
    STACK_OF(SSL_CIPHER) *known = SSL_CTX_get_ciphers(context);
    for (int i = 0; i < sk_SSL_CIPHER_num(known); i++) {
        const SSL_CIPHER *suite = sk_SSL_CIPHER_value(known, i);
        const char *standard_name = SSL_CIPHER_standard_name(suite);
        bool has_openssl_name = span_equal(name, span_from_cstr(SSL_CIPHER_get_name(suite)));
        bool has_standard_name =
            standard_name != NULL && span_equal(name, span_from_cstr(standard_name));
        if (has_openssl_name || has_standard_name) {
            return suite;
        }
    }
    return NULL;
}

/* Appends "NAME:" for each suite of [text] to the list of its version. OpenSSL would silently skip
 * a name that it does not know, so this returns the first such name, or null. */
static struct span sort_suites(SSL_CTX *context,
                               const char *text,
                               struct buf *list_12,
                               struct buf *list_13)
{
    struct span list = span_from_cstr(text);
    struct span item;
    while (endpoint_next_item(&list, &item)) {
        const SSL_CIPHER *suite = find_suite(context, item);
        if (suite == NULL) {
            return item;
        }
        /* Only the suites of TLS 1.3 leave the key exchange open. */
        struct buf *to = SSL_CIPHER_get_kx_nid(suite) == NID_kx_any ? list_13 : list_12;
        const char *name = SSL_CIPHER_get_name(suite);
        buf_append(to, name, strlen(name));
        buf_put_u8(to, ':');
    }
    return SPAN_NULL;
}

/* Returns false if the list is empty, or OpenSSL rejects it. */
static bool set_suites(SSL_CTX *context, int (*set)(SSL_CTX *, const char *), struct buf *list)
{
    if (list->len == 0) {
        return false;
    }
    list->data[list->len - 1] = '\0'; /* replaces the last colon */
    return set(context, (const char *)list->data) == 1;
}

/* Enables only the suites of [text]. Returns a name that is unknown or weak, or null. */
static struct span choose_suites(SSL_CTX *context, const char *text, struct versions *versions)
{
    /* Names are looked up in the context, so it first gets all suites that may be chosen. */
    ensure(SSL_CTX_set_cipher_list(context, "HIGH:!aNULL:!eNULL:!PSK:!SRP"));
    struct buf list_12 = BUF_EMPTY;
    struct buf list_13 = BUF_EMPTY;
    struct span invalid = sort_suites(context, text, &list_12, &list_13);

    /* As in Java, a version of which no suite is named is off. */
    if (versions->has_12) {
        versions->has_12 = set_suites(context, SSL_CTX_set_cipher_list, &list_12);
    }
    if (versions->has_13) {
        versions->has_13 = set_suites(context, SSL_CTX_set_ciphersuites, &list_13);
    }
    buf_close(&list_12);
    buf_close(&list_13);
    return invalid;
}

/* A ticket of TLS 1.2 holds the keys of its connection, under a key that lives as long as the
 * context. One of TLS 1.3 does not. */
static int is_not_resumable(SSL *ssl, int is_forward_secure)
{
    (void)is_forward_secure;
    return SSL_version(ssl) < TLS1_3_VERSION;
}

/* Each resumption brings a new ticket, and nobody looks at the certificates again. So tickets carry
 * the earliest date of expiry in the client's chain. Only a full handshake has a chain; a resumed
 * session keeps what its ticket has. */
static int stamp_ticket(SSL *ssl, void *ctx)
{
    (void)ctx;
    STACK_OF(X509) *chain = SSL_get0_verified_chain(ssl);
    if (chain == NULL) {
        return 1;
    }

    time_t end_s = 0;
    for (int i = 0; i < sk_X509_num(chain); i++) {
        struct tm fields;
        if (!ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(chain, i)), &fields)) {
            return 0;
        }
        time_t expires_s = timegm(&fields);
        if (i == 0 || expires_s < end_s) {
            end_s = expires_s;
        }
    }
    return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), &end_s, sizeof end_s);
}

static SSL_TICKET_RETURN check_ticket(SSL *ssl,
                                      SSL_SESSION *session,
                                      const unsigned char *key_name,
                                      size_t key_name_len,
                                      SSL_TICKET_STATUS status,
                                      void *ctx)
{
    (void)ssl;
    (void)key_name;
    (void)key_name_len;
    (void)ctx;
    if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) {
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    }

    /* Ignoring the ticket forces a full handshake, which checks the certificates again. */
    void *stamp;
    size_t len;
    time_t end_s = 0;
    if (SSL_SESSION_get0_ticket_appdata(session, &stamp, &len) && len == sizeof end_s) {
        memcpy(&end_s, stamp, len);
    }
    bool has_expired = SSL_SESSION_get0_peer(session) != NULL && end_s <= clock_wall_ms() / 1000;
    return has_expired ? SSL_TICKET_RETURN_IGNORE_RENEW : SSL_TICKET_RETURN_USE_RENEW;
}

/* Clients keep their sessions, in tickets that only this context can read. */
static void allow_resumption(SSL_CTX *context)
{
    static const unsigned char id[] = "roster";
    /* Without an id, OpenSSL rejects each client with a certificate that resumes, as Java does. */
    ensure(SSL_CTX_set_session_id_context(context, id, sizeof id));
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    ensure(SSL_CTX_set_num_tickets(context, 1));
    SSL_CTX_set_not_resumable_session_callback(context, is_not_resumable);
    ensure(SSL_CTX_set_session_ticket_cb(context, stamp_ticket, check_ticket, NULL));
}

bool tls_policy_set(SSL_CTX *context,
                    const struct config_listener *listener,
                    char *message,
                    size_t message_len)
{
    struct versions versions;
    if (!read_versions(listener->ssl_protocols, &versions)) {
        snprintf(message, message_len,
                 "ssl.enabled.protocols=%.100s: must be TLSv1.2, TLSv1.3 or both; older versions "
                 "are insecure",
                 listener->ssl_protocols);
        return false;
    }

    struct span invalid = SPAN_NULL;
    if (listener->ssl_cipher_suites[0] == '\0') {
        ensure(SSL_CTX_set_cipher_list(context, STRONG_SUITES));
    } else {
        invalid = choose_suites(context, listener->ssl_cipher_suites, &versions);
    }
    if (!span_is_null(invalid)) {
        snprintf(message, message_len,
                 "ssl.cipher.suites: \"%.*s\" is unknown or weak; openssl ciphers -stdname HIGH "
                 "lists the names",
                 (int)min(invalid.len, 100), (const char *)invalid.data);
        return false;
    }
    if (!versions.has_12 && !versions.has_13) {
        snprintf(message, message_len, "ssl.cipher.suites: no suite matches ssl.enabled.protocols");
        return false;
    }

    /* The versions are final only now, since choose_suites() may have turned one off. */
    SSL_CTX_set_min_proto_version(context, versions.has_12 ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_max_proto_version(context, versions.has_13 ? TLS1_3_VERSION : TLS1_2_VERSION);
    /* Our order decides, unless a client prefers ChaCha20, as those without AES hardware do. */
    SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    /* Send only the key store's chain. OpenSSL would otherwise complete it from the trust store. */
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
    /* For the DHE suites of TLS 1.2, if ssl.cipher.suites names any. Our key decides the size. */
    SSL_CTX_set_dh_auto(context, 1);
    SSL_CTX_set_max_cert_list(context, TLS_CHAIN_BYTES_MAX);

    /* Clients choose among these. With finite-field groups, any client could request the expensive
     * 8,192-bit one. */
    if (!SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384:P-521")) {
        ensure(SSL_CTX_set1_groups_list(context, "P-256:P-384:P-521")); /* FIPS */
    }
    allow_resumption(context);
    return true;
}
