/* Connects OpenSSL with bytes in memory. Its own memory BIOs would copy each byte once more, and
 * keep their largest buffer as long as the connection lives. */
#ifndef SERVER_TLS_PIPE_H
#define SERVER_TLS_PIPE_H

#include <openssl/types.h>

#include "rpc/buf.h"

struct tls_pipe {
    struct span in;  /* what OpenSSL has still to read */
    struct buf *out; /* where it appends what it writes */
};

/* [pipe] must outlive [ssl]. */
void tls_pipe_attach(struct tls_pipe *pipe, SSL *ssl);

#endif
