/* TLS for a link, as a client that verifies nothing and resumes no session. */
#ifndef TESTS_BENCHMARKS_LOADGEN_LINK_TLS_H
#define TESTS_BENCHMARKS_LOADGEN_LINK_TLS_H

#include <openssl/types.h>

#include "rpc/base/buf.h"

struct link_tls {
    SSL *ssl;           /* NULL: the link has no TLS */
    struct buf waiting; /* requests that wait for the end of the handshake */
};

void link_tls_init(struct link_tls *tls);
void link_tls_close(struct link_tls *tls);

/* Takes bytes that have arrived, and returns them decrypted. Null: the connection has ended. */
struct span link_tls_read(struct link_tls *tls, struct span cipher);
/* Takes bytes of requests, and returns what is to be sent now. Call it after each read, too. */
struct span link_tls_write(struct link_tls *tls, struct span plain);
/* Both results are valid until the same function is called again. */

#endif
