/* One TLS connection, as server or client, without I/O. The owner passes in the received bytes and
 * sends the produced ones:
 *
 * - When bytes arrive, call tls_session_read() and check the state.
 * - When stepped() reports a finished handshake step, do the same with no bytes.
 * - After either, call tls_session_write() if the session has output.
 *
 * A client starts with an empty tls_session_read(). The handshake runs in the thread pool, and all
 * else on the caller's thread. The session never buffers plaintext, which polling would miss. Input
 * that is not TLS gets no alert, because a Java client would read it as a frame length of 336
 * MB. */
#ifndef SERVER_NET_TLS_TLS_SESSION_H
#define SERVER_NET_TLS_TLS_SESSION_H

#include <openssl/types.h>

#include "rpc/base/buf.h"
#include "server/system/tasks/thread_pool.h"

enum {
    /* Give a session at most this much at once: so many bytes may be 900 records, and each costs a
     * microsecond. */
    TLS_READ_BYTES = 20480,
    TLS_STEPS_MAX = 32,       /* of one handshake */
    TLS_IDLE_RECORDS_MAX = 16 /* without data, in one read; a new key costs 20 microseconds */
};

enum tls_state {
    TLS_HANDSHAKING,
    TLS_OPEN,
    TLS_SHUT,   /* the other side sends no more (close_notify); this side may still write */
    TLS_FAILED, /* send the output, which may be an alert, then close the connection */
    TLS_NOT_TLS /* the other side does not speak TLS; close the connection */
};

struct tls_session;

/* Takes [ssl], which has had SSL_set_accept_state() or SSL_set_connect_state(). Its callbacks run
 * in the threads. stepped() is called on the loop, and may free the session. */
struct tls_session *tls_session_new(SSL *ssl,
                                    struct thread_pool *threads,
                                    void (*stepped)(void *ctx),
                                    void *ctx);
/* Call this before the first read if the client's address has many handshakes under way. The
 * session's steps then wait behind those of others. */
void tls_session_set_low_priority(struct tls_session *session);
/* May be called at any time, also while a thread works. stepped() is not called any more. */
void tls_session_free(struct tls_session *session);

/* Takes all of [cipher], and appends to [plain] whatever can be decrypted by now. What it appends
 * is good, whatever the state is afterwards. */
void tls_session_read(struct tls_session *session, struct span cipher, struct buf *plain);
/* Appends to [cipher] the output that waits, then [plain], encrypted. [plain] must be empty during
 * the handshake, and is dropped after a failure. */
void tls_session_write(struct tls_session *session, struct span plain, struct buf *cipher);
/* Makes close_notify the last output, if the session is open. Write no data afterwards. */
void tls_session_shut(struct tls_session *session);

enum tls_state tls_session_state(const struct tls_session *session);
/* Whether TLS has bytes of its own to send. */
bool tls_session_has_output(const struct tls_session *session);
/* Whether a step waits for a thread or runs. If the other side closes meanwhile, wait for
 * stepped(): its last requests may have come with the end of its handshake. */
bool tls_session_is_busy(const struct tls_session *session);
/* Whether this side has made its first bytes. If not, no request can have come yet. */
bool tls_session_has_sent(const struct tls_session *session);
/* Whether so many bytes wait for a thread that the owner must read no more until stepped(). */
bool tls_session_is_full(const struct tls_session *session);
/* The memory for bytes that have arrived and cannot be decrypted yet. */
size_t tls_session_buffered(const struct tls_session *session);

/* The reason of the failure, for the log. It may contain client-controlled bytes. */
const char *tls_session_failure(const struct tls_session *session);
/* After the handshake: the name that the context's rules give to the other side's certificate.
 * Null if it has shown none. */
struct span tls_session_user(const struct tls_session *session);
/* Use it only while the session is not busy. */
SSL *tls_session_ssl(const struct tls_session *session);

#endif
