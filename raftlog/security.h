/* Authentication and encryption settings for peer connections. raftlog has no TLS implementation;
 * the application supplies one as a table of functions. */
#ifndef RAFTLOG_SECURITY_H
#define RAFTLOG_SECURITY_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

enum { RAFTLOG_SECRETS_MAX = 4, RAFTLOG_KEY_LEN = 32 };

enum raftlog_protection {
    RAFTLOG_PLAIN,
    RAFTLOG_BY_SECRET,      /* TLS with a key that is derived from the secret */
    RAFTLOG_BY_CERTIFICATES /* TLS in which both sides show a certificate */
};
/* "none", "secret" or "certificates". */
const char *raftlog_protection_text(enum raftlog_protection protection);

/* These values are part of the wire format. */
enum raftlog_tls_mode {
    RAFTLOG_TLS_NEVER,  /* the node has no TLS */
    RAFTLOG_TLS_ACCEPT, /* it uses TLS if the other node asks for that */
    RAFTLOG_TLS_PREFER, /* it uses the best protection that both have */
    RAFTLOG_TLS_REQUIRE /* it rejects a node that lacks the best protection that it has itself */
};

enum raftlog_tls_step { RAFTLOG_TLS_MORE, RAFTLOG_TLS_DONE, RAFTLOG_TLS_FAILED };
/* [wire] is to be sent, also after a failure. It is borrowed during the call. */
typedef void (*raftlog_tls_stepped)(void *arg, enum raftlog_tls_step step, struct span wire);

/* A session is one end of a connection with TLS 1.3. It does no I/O. */
struct raftlog_tls {
    /* [host]: what a dialer has dialed; NULL: the session is an acceptor's. [key], of
     * RAFTLOG_KEY_LEN bytes, is known to both ends; NULL: they show certificates, and the
     * acceptor's must name [host]. */
    void *(*open)(void *ctx, const char *host, const uint8_t *key);
    /* Takes [wire], and carries the handshake on outside the loop. Calls [stepped] once, perhaps
     * from within this call. Until then the session may only be closed, which cancels that. */
    void (*shake)(void *session, struct span wire, raftlog_tls_stepped stepped, void *arg);
    /* Exports the channel binding, after the handshake. */
    void (*bind)(void *session, uint8_t binding[RAFTLOG_KEY_LEN]);
    /* Whether the other end's certificate names [host]. */
    bool (*names)(void *session, const char *host);
    /* Takes [wire], and appends all that can be decrypted by now. False: the session has failed. */
    bool (*decrypt)(void *session, struct span wire, struct buf *plain);
    /* Appends nothing if the session has failed. */
    void (*encrypt)(void *session, struct span plain, struct buf *wire);
    /* Why the session has failed. */
    const char *(*failure)(void *session);
    void (*close)(void *session);
    void *ctx;
};

/* All of it is borrowed. */
struct raftlog_security {
    /* A node dials with the first secret, and accepts a dialer that knows any (peer/hello.h). */
    struct span secrets[RAFTLOG_SECRETS_MAX];
    size_t secrets_count;
    enum raftlog_tls_mode mode;
    const struct raftlog_tls *tls; /* may be NULL with RAFTLOG_TLS_NEVER */
    bool has_certificate;
};

#endif
