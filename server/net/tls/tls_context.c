#include "server/net/tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdarg.h>
#include <string.h>
#include <strings.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/config/config.h"
#include "server/core/request/principal.h"
#include "server/net/tls/tls_mapping.h"
#include "server/net/tls/tls_policy.h"
#include "server/net/tls/tls_store.h"
#include "server/net/tls/tls_subject.h"
#include "server/system/clock.h"

/* ---- Users ---- */

/* Attached to the SSL_CTX as ex_data, and freed with it. */
struct user_mapping {
    struct tls_mapping *rules;
    bool is_optional;
};

static int mapping_index;

static void free_mapping(void *context, void *data, CRYPTO_EX_DATA *all, int i, long a, void *b)
{
    struct user_mapping *user_mapping = data;
    (void)context, (void)all, (void)i, (void)a, (void)b;
    if (user_mapping != NULL) {
        tls_mapping_free(user_mapping->rules);
        free(user_mapping);
    }
}

static void make_index(void)
{
    mapping_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_mapping);
    ensure(mapping_index >= 0);
}

static int index_of_mapping(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_index);
    return mapping_index;
}

/* The names of relayed logins are reserved. */
static bool map_subject(const struct user_mapping *mapping, struct span subject, struct buf *user)
{
    size_t prefix = strlen(PRINCIPAL_RELAYED);
    bool is_mapped = tls_mapping_apply(mapping->rules, subject, user);
    if (user->len >= prefix && memcmp(user->data, PRINCIPAL_RELAYED, prefix) == 0) {
        user->len = 0;
        return false;
    }
    return is_mapped;
}

bool tls_context_user(const SSL *ssl, struct buf *user)
{
    const struct user_mapping *user_mapping =
        SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), index_of_mapping());
    const X509 *peer = SSL_get0_peer_certificate(ssl);
    if (user_mapping == NULL || peer == NULL || !SSL_is_server(ssl)) {
        return true;
    }
    struct buf subject = BUF_EMPTY;
    bool is_good = (SSL_get_verify_result(ssl) == X509_V_OK &&
                    tls_subject_print(X509_get_subject_name(peer), &subject) &&
                    map_subject(user_mapping, buf_span(&subject), user)) ||
                   user_mapping->is_optional;
    if (!is_good) {
        buf_append(user, subject.data, subject.len);
    }
    buf_close(&subject);
    return is_good;
}

SSL *tls_context_connect(SSL_CTX *context, const char *host, bool checks_host)
{
    SSL *ssl = SSL_new(context);
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(host);
    ensure(ssl != NULL);
    SSL_set_connect_state(ssl);
    SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL);
    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    if (address == NULL) {
        char name[ENDPOINT_HOST_BYTES];
        snprintf(name, sizeof name, "%s", host);
        ensure(SSL_set_tlsext_host_name(ssl, name) && (!checks_host || SSL_set1_host(ssl, host)));
    } else if (checks_host) {
        ensure(X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host));
    }
    ASN1_OCTET_STRING_free(address);
    ERR_clear_error();
    return ssl;
}

/* ---- Certificates ---- */

struct builder {
    SSL_CTX *context;
    const struct config_listener *listener;
    struct tls_info *info;
    struct tls_store own, trusted;
    int64_t now_s;
    char *message;
};

__attribute__((format(printf, 2, 3))) static bool fail(struct builder *m, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(m->message, TLS_MESSAGE_BYTES, format, arguments);
    va_end(arguments);
    return false;
}

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm fields;
    return ASN1_TIME_to_tm(time, &fields) ? timegm(&fields) : 0;
}

const char *tls_context_date(int64_t seconds, char text[TLS_DATE_BYTES])
{
    time_t time = seconds;
    struct tm fields;
    text[0] = '\0';
    if (gmtime_r(&time, &fields) != NULL) {
        strftime(text, TLS_DATE_BYTES, "%Y-%m-%dT%H:%M:%SZ", &fields);
    }
    return text;
}

static bool check_dates(struct builder *m)
{
    m->info->chain_expires_s = INT64_MAX;
    for (int i = 0; i < sk_X509_num(m->own.certificates); i++) {
        const X509 *certificate = sk_X509_value(m->own.certificates, i);
        int64_t begins_s = seconds_of(X509_get0_notBefore(certificate));
        int64_t ends_s = seconds_of(X509_get0_notAfter(certificate));
        char date[TLS_DATE_BYTES];
        if (ends_s <= m->now_s) {
            return fail(m, "%s: certificate %d expired on %s; renew it", m->own.origin, i + 1,
                        tls_context_date(ends_s, date));
        }
        if (begins_s > m->now_s) {
            return fail(m, "%s: certificate %d is not valid before %s; check this machine's clock",
                        m->own.origin, i + 1, tls_context_date(begins_s, date));
        }
        if (ends_s < m->info->chain_expires_s) {
            m->info->chain_expires_s = ends_s;
        }
    }
    return true;
}

/* Clients look only at the alternative names, and for an address only at the addresses there. */
bool tls_context_matches_host(X509 *certificate, const char *host)
{
    int as_address = X509_check_ip_asc(certificate, host, 0);
    return as_address == 1 ||
           (as_address == -2 &&
            X509_check_host(certificate, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) == 1);
}

static void describe(struct builder *m, X509 *certificate)
{
    struct tls_info *info = m->info;
    struct buf subject = BUF_EMPTY;
    tls_subject_print(X509_get_subject_name(certificate), &subject);
    buf_put_u8(&subject, '\0');
    snprintf(info->subject, sizeof info->subject, "%.255s", (const char *)subject.data);
    buf_close(&subject);
    const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
    for (int i = 0; i < ASN1_STRING_length(serial) && 2 * i + 2 < (int)sizeof info->serial; i++) {
        snprintf(info->serial + 2 * i, 3, "%02X", ASN1_STRING_get0_data(serial)[i]);
    }
    info->lacks_host =
        m->listener->host != NULL && !tls_context_matches_host(certificate, m->listener->host);
}

static bool use_own(struct builder *m)
{
    X509 *first = sk_X509_value(m->own.certificates, 0);
    if (!X509_check_private_key(first, m->own.key)) {
        return fail(m, "%s: the private key does not match the first certificate", m->own.origin);
    }
    if (m->listener->index == CONFIG_LISTENER_KAFKA) {
        if ((X509_get_extended_key_usage(first) & XKU_SSL_CLIENT) == 0) {
            return fail(
                m, "%s: the certificate is not valid for clients; it needs the usage clientAuth",
                m->own.origin);
        }
    } else if ((X509_get_extended_key_usage(first) & XKU_SSL_SERVER) == 0) {
        return fail(m,
                    "%s: the certificate is not valid for servers; it needs the usage serverAuth",
                    m->own.origin);
    }
    if (m->listener->index == CONFIG_LISTENER_PEERS &&
        (X509_get_extended_key_usage(first) & XKU_SSL_CLIENT) == 0) {
        return fail(m,
                    "%s: nodes also connect to each other, so the certificate needs the usage "
                    "clientAuth",
                    m->own.origin);
    }
    ERR_clear_error();
    bool is_used = SSL_CTX_use_certificate(m->context, first) &&
                   SSL_CTX_use_PrivateKey(m->context, m->own.key);
    for (int i = 1; is_used && i < sk_X509_num(m->own.certificates); i++) {
        is_used = SSL_CTX_add1_chain_cert(m->context, sk_X509_value(m->own.certificates, i));
    }
    if (!is_used) {
        const char *reason = ERR_reason_error_string(ERR_peek_error());
        return fail(m, "%s: OpenSSL rejects the certificate: %s", m->own.origin,
                    reason == NULL ? "unknown error" : reason);
    }
    describe(m, first);
    return true;
}

/* Only the gateway, as Kafka's client, may do without a certificate. */
static bool load_own(struct builder *m)
{
    if (m->listener->index == CONFIG_LISTENER_KAFKA &&
        m->listener->ssl_keystore_location[0] == '\0') {
        m->info->chain_expires_s = INT64_C(253402300799); /* RFC 5280's date for "never" */
        return true;
    }
    return tls_store_read_keystore(&m->own, m->listener, m->message, TLS_MESSAGE_BYTES) &&
           check_dates(m) && use_own(m);
}

/* As in Java, each certificate of the store is trusted, whether it is a root or not. A store may
 * keep authorities that have expired. */
static bool use_trusted(struct builder *m)
{
    X509_STORE *store = SSL_CTX_get_cert_store(m->context);
    int64_t *earliest_s = &m->info->trust_expires_s;
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(m->context), X509_V_FLAG_PARTIAL_CHAIN);
    int count = sk_X509_num(m->trusted.certificates);
    if (count == 0 && m->listener->index == CONFIG_LISTENER_KAFKA) {
        ensure(SSL_CTX_set_default_verify_paths(m->context));
    }
    for (int i = 0; i < count; i++) {
        X509 *certificate = sk_X509_value(m->trusted.certificates, i);
        int64_t ends_s = seconds_of(X509_get0_notAfter(certificate));
        ensure(X509_STORE_add_cert(store, certificate));
        if (count <= TLS_CA_NAMES_MAX) {
            ensure(SSL_CTX_add_client_CA(m->context, certificate));
        }
        if (ends_s > m->now_s && (*earliest_s == 0 || ends_s < *earliest_s)) {
            *earliest_s = ends_s;
        }
    }
    return count == 0 || *earliest_s != 0 ||
           fail(m, "%s: all its certificates have expired", m->trusted.origin);
}

static bool set_client_auth(struct builder *m)
{
    const char *asks = m->listener->ssl_client_auth;
    bool is_required = m->info->requires_certificate = strcasecmp(asks, "required") == 0;
    m->info->asks_for_certificate = is_required || strcasecmp(asks, "requested") == 0;
    if (m->info->asks_for_certificate) {
        if (sk_X509_num(m->trusted.certificates) == 0) {
            return fail(m,
                        "ssl.client.auth=%s: set ssl.truststore.location to a file with the CAs "
                        "that sign client certificates",
                        asks);
        }
        SSL_CTX_set_verify(m->context,
                           SSL_VERIFY_PEER | (is_required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                           NULL);
    }
    char invalid[400];
    struct user_mapping *user_mapping = memory_new(sizeof *user_mapping);
    ensure(SSL_CTX_set_ex_data(m->context, index_of_mapping(), user_mapping));
    user_mapping->is_optional =
        m->listener->has_sasl || m->listener->index == CONFIG_LISTENER_PEERS;
    user_mapping->rules =
        tls_mapping_new(span_from_cstr(m->listener->ssl_mapping_rules), invalid, sizeof invalid);
    return user_mapping->rules != NULL || fail(m, "ssl.principal.mapping.rules: %s", invalid);
}

SSL_CTX *tls_context_new(const struct config_listener *listener,
                         struct tls_info *info,
                         char message[TLS_MESSAGE_BYTES])
{
    struct builder m = {.context = SSL_CTX_new(TLS_method()),
                        .listener = listener,
                        .info = info,
                        .now_s = clock_wall_ms() / 1000,
                        .message = message};
    *info = (struct tls_info){0};
    bool is_good =
        (m.context != NULL || fail(&m, "cannot initialize OpenSSL; check openssl.cnf")) &&
        tls_policy_set(m.context, listener, message, TLS_MESSAGE_BYTES) && load_own(&m) &&
        tls_store_read_truststore(&m.trusted, listener, message, TLS_MESSAGE_BYTES) &&
        use_trusted(&m) && set_client_auth(&m);
    tls_store_close(&m.own);
    tls_store_close(&m.trusted);
    ERR_clear_error();
    if (!is_good) {
        SSL_CTX_free(m.context);
        return NULL;
    }
    return m.context;
}
