#include "tests/benchmarks/loadgen/link_tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "rpc/base/ensure.h"

enum { RECORD_BYTES = 16384 };

void link_tls_init(struct link_tls *tls)
{
    static SSL_CTX *context;
    if (context == NULL) {
        context = SSL_CTX_new(TLS_client_method());
        ensure(context != NULL && SSL_CTX_set1_groups_list(context, "X25519"));
    }
    *tls = (struct link_tls){.ssl = SSL_new(context)};
    ensure(tls->ssl != NULL);
    SSL_set_bio(tls->ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(tls->ssl);
    SSL_do_handshake(tls->ssl);
}

void link_tls_close(struct link_tls *tls)
{
    SSL_free(tls->ssl);
    buf_close(&tls->waiting);
}

struct span link_tls_read(struct link_tls *tls, struct span cipher)
{
    static struct buf plain;
    int got = 1;
    plain.len = 0;
    BIO_write(SSL_get_rbio(tls->ssl), cipher.data, (int)cipher.len);
    while (got > 0 && BIO_ctrl_pending(SSL_get_rbio(tls->ssl)) > 0) {
        got = SSL_read(tls->ssl, buf_reserve(&plain, RECORD_BYTES), RECORD_BYTES);
        plain.len += got > 0 ? (size_t)got : 0;
    }
    if (got <= 0 && SSL_get_error(tls->ssl, got) != SSL_ERROR_WANT_READ) {
        ERR_clear_error();
        return plain.len > 0 ? buf_span(&plain) : SPAN_NULL; /* the socket's end follows */
    }
    return buf_span(&plain);
}

struct span link_tls_write(struct link_tls *tls, struct span plain)
{
    static struct buf cipher;
    buf_append(&tls->waiting, plain.data, plain.len);
    if (tls->waiting.len > 0 && SSL_is_init_finished(tls->ssl)) {
        SSL_write(tls->ssl, tls->waiting.data, (int)tls->waiting.len);
        tls->waiting.len = 0;
    }
    BIO *out = SSL_get_wbio(tls->ssl);
    cipher.len = 0;
    size_t len = BIO_ctrl_pending(out);
    BIO_read(out, buf_reserve(&cipher, len), (int)len);
    cipher.len = len;
    return buf_span(&cipher);
}
