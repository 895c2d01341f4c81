#include "server/net/tls/tls_store.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"

struct loader {
    struct tls_store *store;
    const char *kind; /* "keystore" or "truststore", as in the keys */
    const char *type;
    const char *password;
    const char *path; /* "": the bytes are a value of the configuration */
    struct buf bytes;
    char *message;
    size_t message_len;
};

__attribute__((format(printf, 2, 3))) static bool fail(struct loader *r, const char *format, ...)
{
    char text[700];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *origin = r->store->origin;
    snprintf(r->message, r->message_len, "%s%s%s", origin, origin[0] == '\0' ? "" : ": ", text);
    return false;
}

/* ---- Bytes ---- */

static void forget_bytes(struct loader *r)
{
    OPENSSL_cleanse(r->bytes.data, r->bytes.len);
    buf_close(&r->bytes);
}

static bool reject_jks(struct loader *r)
{
    return fail(
        r,
        "JKS is not supported; convert it with: keytool -importkeystore -srckeystore %.200s "
        "-destkeystore %s.p12 -deststoretype PKCS12, and set ssl.%s.type=PKCS12",
        r->path[0] == '\0' ? "FILE" : r->path, r->kind, r->kind);
}

static bool read_open_file(struct loader *r, int fd)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode)) {
        return fail(r, "not a regular file");
    }
    if (status.st_size > TLS_STORE_BYTES_MAX) {
        return fail(r, "the file is longer than %d bytes", TLS_STORE_BYTES_MAX);
    }
    size_t len = (size_t)status.st_size;
    uint8_t *room = buf_reserve(&r->bytes, len);
    for (ssize_t got = 1; got > 0 && r->bytes.len < len; r->bytes.len += (size_t)got) {
        got = read(fd, room + r->bytes.len, len - r->bytes.len);
        if (got < 0) {
            return fail(r, "cannot read the file: %s", strerror(errno));
        }
    }
    bool is_jks = r->bytes.len >= 4 && (memcmp(room, "\xfe\xed\xfe\xed", 4) == 0 ||
                                        memcmp(room, "\xce\xce\xce\xce", 4) == 0);
    return !is_jks || reject_jks(r);
}

static bool read_file(struct loader *r, const char *key, const char *path)
{
    forget_bytes(r);
    r->path = path;
    snprintf(r->store->origin, sizeof r->store->origin, "%s=%.250s", key, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* A pipe must not hold the thread. */
    if (fd < 0) {
        return fail(r, "cannot open the file: %s", strerror(errno));
    }
    bool is_read = read_open_file(r, fd);
    close(fd);
    return is_read;
}

/* A value is one line. This gives PEM its lines back, whether they were joined by nothing, by
 * blanks, or by a backslash and an n. */
static bool read_value(struct loader *r, const char *key, const char *value)
{
    forget_bytes(r);
    r->path = "";
    snprintf(r->store->origin, sizeof r->store->origin, "%s", key);
    buf_reserve(&r->bytes, 2 * strlen(value)); /* It never moves, so no copy of a key stays. */
    while (*value != '\0') {
        const char *end = strncmp(value, "-----", 5) == 0 ? strstr(value + 5, "-----") : NULL;
        if (end != NULL) {
            bool is_in_line = r->bytes.len > 0 && r->bytes.data[r->bytes.len - 1] != '\n';
            buf_append(&r->bytes, "\n", is_in_line ? 1 : 0);
            buf_append(&r->bytes, value, (size_t)(end + 5 - value));
            buf_put_u8(&r->bytes, '\n');
            value = end + 5;
        } else if (strncmp(value, "\\n", 2) == 0) {
            value += 2;
        } else {
            buf_append(&r->bytes, value, strchr(" \t\r\n", *value) == NULL ? 1 : 0);
            value++;
        }
    }
    return true;
}

static BIO *open_bytes(const struct loader *r)
{
    BIO *bio = BIO_new_mem_buf(r->bytes.data, (int)r->bytes.len);
    ensure(bio != NULL);
    return bio;
}

/* ---- Formats ---- */

struct password {
    const char *text;
    bool is_needed;
};

/* Without this function OpenSSL would ask at the terminal. */
static int give_password(char *room, int size, int is_writing, void *ctx)
{
    struct password *password = ctx;
    size_t len = strlen(password->text);
    (void)is_writing;
    password->is_needed = true;
    if (len == 0 || len > (size_t)size) {
        return -1;
    }
    memcpy(room, password->text, len);
    return (int)len;
}

static bool parse_pem_certificates(struct loader *r)
{
    struct password none = {"", false};
    BIO *bio = open_bytes(r);
    ERR_clear_error();
    for (X509 *next; (next = PEM_read_bio_X509_AUX(bio, NULL, give_password, &none)) != NULL;) {
        ensure(sk_X509_push(r->store->certificates, next) > 0);
    }
    BIO_free(bio);
    int count = sk_X509_num(r->store->certificates);
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
        return fail(r, "certificate %d is damaged or truncated", count + 1);
    }
    if (count == 0 && r->bytes.len > 0 && r->bytes.data[0] == 0x30) {
        return fail(r, "not in PEM format; if it is PKCS#12, set ssl.%s.type=PKCS12", r->kind);
    }
    return count > 0 || fail(r, "no -----BEGIN CERTIFICATE----- found");
}

static bool parse_pem_key(struct loader *r, const char *text)
{
    struct password password = {text, false};
    BIO *bio = open_bytes(r);
    r->store->key = PEM_read_bio_PrivateKey(bio, NULL, give_password, &password);
    BIO_free(bio);
    if (r->store->key == NULL && password.is_needed) {
        return fail(r, "the private key is encrypted, and ssl.key.password is %s",
                    text[0] == '\0' ? "not set" : "incorrect");
    }
    return r->store->key != NULL ||
           fail(r, "no complete private key found; add the key, or set ssl.key.location");
}

static bool parse_pkcs12(struct loader *r)
{
    struct tls_store *store = r->store;
    BIO *bio = open_bytes(r);
    PKCS12 *bundle = d2i_PKCS12_bio(bio, NULL);
    BIO_free(bio);
    if (bundle == NULL) {
        return fail(r, "not in PKCS#12 format, or truncated; if it is PEM, set ssl.%s.type=PEM",
                    r->kind);
    }
    X509 *own = NULL;
    ERR_clear_error();
    bool is_open = PKCS12_parse(bundle, r->password, &store->key, &own, &store->certificates);
    PKCS12_free(bundle);
    if (!is_open && ERR_GET_REASON(ERR_peek_last_error()) == PKCS12_R_MAC_VERIFY_FAILURE) {
        return fail(r, "ssl.%s.password is incorrect", r->kind);
    }
    if (!is_open) {
        return fail(r,
                    "its key has another password, or its cipher is too old; convert it to PEM "
                    "with: openssl pkcs12 -legacy -nodes -in %.200s",
                    r->path);
    }
    ensure(own == NULL || sk_X509_unshift(store->certificates, own) > 0);
    return sk_X509_num(store->certificates) > 0 || fail(r, "no certificate found");
}

static bool is_pem(const struct loader *r)
{
    return strcasecmp(r->type, "PEM") == 0;
}

static bool begin(struct loader *r)
{
    *r->store = (struct tls_store){.certificates = sk_X509_new_null()};
    ensure(r->store->certificates != NULL);
    if (strcasecmp(r->type, "JKS") == 0) {
        return reject_jks(r);
    }
    if (!is_pem(r) && strcasecmp(r->type, "PKCS12") != 0) {
        return fail(r, "ssl.%s.type=%.60s: must be PEM or PKCS12", r->kind, r->type);
    }
    return true;
}

/* Call this when the bytes are read: for JKS or PKCS#12 without its type, that is the mistake. */
static bool parse_certificates(struct loader *r)
{
    if (!is_pem(r) && r->path[0] != '\0') {
        return parse_pkcs12(r);
    }
    return parse_pem_certificates(r) &&
           (r->password[0] == '\0' ||
            fail(r,
                 "ssl.%s.password does not apply to PEM; use ssl.key.password for an encrypted key",
                 r->kind));
}

/* ---- The two stores ---- */

static bool read_own(struct loader *r, const struct config_listener *listener)
{
    bool has_file = listener->ssl_keystore_location[0] != '\0';
    bool has_key_file = listener->ssl_key_location[0] != '\0';
    bool has_key = listener->ssl_keystore_key[0] != '\0';
    if (has_file == (listener->ssl_keystore_chain[0] != '\0')) {
        return fail(r, has_file ? "set only one of ssl.keystore.location and "
                                  "ssl.keystore.certificate.chain"
                                : "set ssl.keystore.location to a file with the node's private "
                                  "key and certificate");
    }
    if (has_key && has_key_file) {
        return fail(r, "set only one of ssl.keystore.key and ssl.key.location");
    }
    if (!(has_file
              ? read_file(r, "ssl.keystore.location", listener->ssl_keystore_location)
              : read_value(r, "ssl.keystore.certificate.chain", listener->ssl_keystore_chain)) ||
        !parse_certificates(r)) {
        return false;
    }
    if (r->store->key != NULL) {
        return true;
    }
    char origin[sizeof r->store->origin];
    memcpy(origin, r->store->origin, sizeof origin);
    bool has = (!has_key_file || read_file(r, "ssl.key.location", listener->ssl_key_location)) &&
               (!has_key || read_value(r, "ssl.keystore.key", listener->ssl_keystore_key)) &&
               parse_pem_key(r, listener->ssl_key_password);
    memcpy(r->store->origin, origin, sizeof origin);
    return has;
}

static bool read_trusted(struct loader *r, const struct config_listener *listener)
{
    const char *value = listener->ssl_truststore_certificates;
    if (r->path[0] != '\0' && value[0] != '\0') {
        return fail(r, "set only one of ssl.truststore.location and ssl.truststore.certificates");
    }
    if (r->path[0] != '\0') {
        return read_file(r, "ssl.truststore.location", r->path) && parse_certificates(r);
    }
    return value[0] == '\0' ||
           (read_value(r, "ssl.truststore.certificates", value) && parse_certificates(r));
}

bool tls_store_read_keystore(struct tls_store *store,
                             const struct config_listener *listener,
                             char *message,
                             size_t message_len)
{
    struct loader r = {store,
                       "keystore",
                       listener->ssl_keystore_type,
                       listener->ssl_keystore_password,
                       listener->ssl_keystore_location,
                       BUF_EMPTY,
                       message,
                       message_len};
    bool is_read = begin(&r) && read_own(&r, listener);
    forget_bytes(&r);
    return is_read;
}

bool tls_store_read_truststore(struct tls_store *store,
                               const struct config_listener *listener,
                               char *message,
                               size_t message_len)
{
    struct loader r = {store,
                       "truststore",
                       listener->ssl_truststore_type,
                       listener->ssl_truststore_password,
                       listener->ssl_truststore_location,
                       BUF_EMPTY,
                       message,
                       message_len};
    bool is_read = begin(&r) && read_trusted(&r, listener);
    forget_bytes(&r);
    return is_read;
}

void tls_store_close(struct tls_store *store)
{
    EVP_PKEY_free(store->key);
    sk_X509_pop_free(store->certificates, X509_free);
}
