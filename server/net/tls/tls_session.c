#include "server/net/tls/tls_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/types.h>
#include <pthread.h>
#include <string.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/net/tls/tls_context.h"
#include "server/net/tls/tls_record.h"

/* An OpenSSL BIO over the caller's buffers. OpenSSL's memory BIOs would copy each byte once more,
 * and keep their largest buffer for the life of the connection. */
struct tls_bio {
    struct span in;  /* what OpenSSL has still to read */
    struct buf *out; /* where it appends what it writes */
};

static int read_bytes(BIO *bio, char *to, size_t room, size_t *got)
{
    struct tls_bio *buffers = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    *got = min(room, buffers->in.len);
    if (*got == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(to, buffers->in.data, *got);
    buffers->in = span_of(buffers->in.data + *got, buffers->in.len - *got);
    return 1;
}

static int write_bytes(BIO *bio, const char *from, size_t len, size_t *taken)
{
    struct tls_bio *buffers = BIO_get_data(bio);
    buf_append(buffers->out, from, len);
    *taken = len;
    return 1;
}

static long control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

static void make_method(void)
{
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "pipe");
    ensure(method != NULL);
    ensure(BIO_meth_set_read_ex(method, read_bytes));
    ensure(BIO_meth_set_write_ex(method, write_bytes));
    ensure(BIO_meth_set_ctrl(method, control));
}

/* [buffers] must outlive [ssl]. */
static void tls_bio_attach(struct tls_bio *buffers, SSL *ssl)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_method);
    BIO *bio = BIO_new(method);
    ensure(bio != NULL);
    BIO_set_data(bio, buffers);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl, bio, bio);
}

/* An open session produces output of its own only if the peer misbehaves. */
enum { OUTPUT_BYTES_MAX = 16384 };

/* While the session is busy, this belongs to a thread, together with the SSL and its buffers. */
struct step {
    struct buf in, out;
    enum tls_state state;
    struct buf text; /* the user's name if the state is TLS_OPEN, or the text of the failure */
};

struct tls_session {
    struct thread_pool_job job;
    struct thread_pool *threads;
    void (*stepped)(void *ctx); /* NULL: tls_session_free() was called */
    void *ctx;
    SSL *ssl;
    struct tls_bio buffers;
    struct step step;

    enum tls_state state;
    struct buf kept;   /* what has arrived. OpenSSL gets only whole records, and so keeps none. */
    struct buf output; /* what TLS itself has to send */
    int steps;
    bool is_server, is_busy, has_received, has_sent;
};

/* ---- Failures ---- */

static enum tls_state fail(struct step *step, const char *reason, struct span detail)
{
    struct buf text = BUF_EMPTY; /* [detail] may borrow from step->text */
    buf_append(&text, reason, strlen(reason));
    if (detail.len > 0) {
        buf_append(&text, ": ", 2);
        buf_append(&text, detail.data, detail.len);
    }
    buf_put_u8(&text, '\0');
    buf_close(&step->text);
    step->text = text;
    return TLS_FAILED;
}

static enum tls_state fail_with_openssl_error(struct tls_session *session)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    long verified = SSL_get_verify_result(session->ssl);
    ERR_clear_error();

    if (reason == NULL) {
        reason = "the other side closed the TLS session";
    }
    struct span detail = SPAN_EMPTY;
    if (verified != X509_V_OK) {
        detail = span_from_cstr(X509_verify_cert_error_string(verified));
    }
    return fail(&session->step, reason, detail);
}

/* ---- The handshake ---- */

static enum tls_state shake(struct tls_session *session)
{
    struct step *step = &session->step;
    ERR_clear_error();
    int result = SSL_do_handshake(session->ssl);
    if (result == 1) {
        if (tls_context_user(session->ssl, &step->text)) {
            return TLS_OPEN;
        }
        return fail(step, "ssl.principal.mapping.rules yield no user name for this subject",
                    buf_span(&step->text));
    }
    if (SSL_get_error(session->ssl, result) != SSL_ERROR_WANT_READ) {
        return fail_with_openssl_error(session);
    }
    /* OpenSSL would hold 170 KB for a hello that only claims to be that long. */
    if (SSL_get_state(session->ssl) == TLS_ST_SR_CLNT_HELLO) {
        return fail(step, "the client's hello is longer than its record", SPAN_EMPTY);
    }
    return TLS_HANDSHAKING;
}

static void run_step(struct thread_pool_job *job)
{
    struct tls_session *session = (struct tls_session *)job;
    session->step.state = shake(session);
}

static void destroy(struct tls_session *session)
{
    SSL_free(session->ssl);
    buf_close(&session->step.in);
    buf_close(&session->step.out);
    buf_close(&session->step.text);
    buf_close(&session->kept);
    buf_close(&session->output);
    free(session);
}

/* Makes [first] and [second] all that is kept. They may lie in what was kept before. */
static void keep(struct tls_session *session, struct span first, struct span second)
{
    struct buf kept = BUF_EMPTY;
    if (first.len + second.len > 0) {
        buf_append(&kept, first.data, first.len);
        buf_append(&kept, second.data, second.len);
    }
    buf_close(&session->kept);
    session->kept = kept;
}

static void end_step(struct thread_pool_job *job)
{
    struct tls_session *session = (struct tls_session *)job;
    struct step *step = &session->step;
    if (session->stepped == NULL) {
        destroy(session); /* it was freed while the thread had it */
        return;
    }

    session->is_busy = false;
    session->state = step->state;
    /* What the step has not read is older than what has arrived meanwhile. */
    keep(session, session->buffers.in, buf_span(&session->kept));
    if (step->out.len > 0) {
        session->has_sent = true;
        buf_append(&session->output, step->out.data, step->out.len);
    }
    buf_close(&step->in);
    buf_close(&step->out);
    session->stepped(session->ctx);
}

/* The length of the complete records at the start of [bytes]. */
static size_t whole_records(struct span bytes)
{
    size_t whole = 0;
    while (whole < bytes.len) {
        size_t len = tls_record_length(span_of(bytes.data + whole, bytes.len - whole));
        if (len == 0) {
            break;
        }
        whole += len;
    }
    return whole;
}

static bool may_be_tls(const struct tls_session *session, struct span first_bytes)
{
    if (first_bytes.len == 0 || tls_record_begins(first_bytes, TLS_RECORD_HANDSHAKE)) {
        return true;
    }
    /* A server may respond to our hello with an alert. */
    return !session->is_server && tls_record_begins(first_bytes, TLS_RECORD_ALERT);
}

static void begin_step(struct tls_session *session)
{
    struct span kept = buf_span(&session->kept);
    if (!session->has_received && !may_be_tls(session, kept)) {
        fail(&session->step, "the other side does not use TLS", SPAN_EMPTY);
        session->state = TLS_NOT_TLS;
        return;
    }

    /* Only the step that makes the client's hello needs no input. */
    size_t whole = whole_records(kept);
    bool makes_hello = !session->is_server && session->steps == 0;
    if (whole == 0 && !makes_hello) {
        return;
    }
    session->steps++;
    if (session->steps > TLS_STEPS_MAX) {
        session->state = fail(&session->step, "the handshake has too many steps", SPAN_EMPTY);
        return;
    }
    if (whole > 0) {
        session->has_received = true;
    }

    /* The thread takes the buffer. A partial record at its end is copied back, since the loop
     * appends to it meanwhile. */
    session->step.in = session->kept;
    session->kept = BUF_EMPTY;
    if (whole < kept.len) {
        buf_append(&session->kept, kept.data + whole, kept.len - whole);
    }
    session->buffers = (struct tls_bio){span_of(kept.data, whole), &session->step.out};

    /* A handshake that is under way does not wait behind new ones. */
    session->job.is_continuation = session->has_sent;
    session->is_busy = true;
    thread_pool_submit(session->threads, &session->job);
}

/* ---- Data ---- */

/* Returns whether the record had data. The room suffices for any, so none stays in OpenSSL. */
static bool decrypt_record(struct tls_session *session, struct span record, struct buf *plain)
{
    size_t got = 0;
    session->buffers = (struct tls_bio){record, &session->output};
    uint8_t *room = buf_reserve(plain, TLS_RECORD_PLAIN_BYTES);
    if (SSL_read_ex(session->ssl, room, TLS_RECORD_PLAIN_BYTES, &got)) {
        plain->len += got;
        return true;
    }

    /* SSL_get_error() would also report what other code has left in this thread's errors. */
    bool is_shut = (SSL_get_shutdown(session->ssl) & SSL_RECEIVED_SHUTDOWN) != 0;
    bool is_harmless = is_shut || SSL_want_read(session->ssl);
    if (SSL_in_init(session->ssl) || !is_harmless) {
        session->state = fail_with_openssl_error(session);
    } else if (is_shut) {
        session->state = TLS_SHUT;
    }
    return false;
}

/* Returns the bytes that are no whole record yet. */
static struct span decrypt(struct tls_session *session, struct span bytes, struct buf *plain)
{
    int idle = 0;
    while (session->state == TLS_OPEN) {
        size_t len = tls_record_length(bytes);
        if (len == 0) {
            return bytes;
        }
        bool has_data = decrypt_record(session, span_of(bytes.data, len), plain);
        bytes = span_of(bytes.data + len, bytes.len - len);

        /* Records without data, such as key updates, cost time that no limit on requests would
         * see. */
        if (!has_data) {
            idle++;
        }
        if (idle > TLS_IDLE_RECORDS_MAX || session->output.len > OUTPUT_BYTES_MAX) {
            session->state = fail(&session->step, "too many empty records", SPAN_EMPTY);
        }
    }
    return SPAN_EMPTY;
}

/* Decrypts the record whose beginning is kept, so that the rest of a long read need not be copied.
 * Returns that rest. */
static struct span finish_record(struct tls_session *session, struct span cipher, struct buf *plain)
{
    static_assert(TLS_READ_BYTES >= TLS_RECORD_HEAD_BYTES + TLS_RECORD_BODY_BYTES_MAX, "it fits");
    buf_append(&session->kept, cipher.data, TLS_READ_BYTES);
    struct span partial = decrypt(session, buf_span(&session->kept), plain);
    size_t used = TLS_READ_BYTES - partial.len;
    buf_close(&session->kept);
    return span_of(cipher.data + used, cipher.len - used);
}

static void read_data(struct tls_session *session, struct span cipher, struct buf *plain)
{
    struct buf *kept = &session->kept;
    if (kept->len > 0 && cipher.len > TLS_READ_BYTES) {
        cipher = finish_record(session, cipher, plain);
    }

    /* Usually nothing is kept, and the records are decrypted where they are. */
    if (session->state == TLS_OPEN && kept->len == 0) {
        struct span partial = decrypt(session, cipher, plain);
        keep(session, partial, SPAN_EMPTY);
        return;
    }

    if (cipher.len > 0) {
        buf_append(kept, cipher.data, cipher.len);
    }
    if (session->state == TLS_OPEN && tls_record_length(buf_span(kept)) > 0) {
        struct span partial = decrypt(session, buf_span(kept), plain);
        keep(session, partial, SPAN_EMPTY);
    }
}

void tls_session_read(struct tls_session *session, struct span cipher, struct buf *plain)
{
    if (session->state == TLS_OPEN) {
        read_data(session, cipher, plain);
    } else if (session->state == TLS_HANDSHAKING) {
        if (cipher.len > 0) {
            buf_append(&session->kept, cipher.data, cipher.len);
        }
        if (!session->is_busy) {
            begin_step(session);
        }
    }
}

void tls_session_write(struct tls_session *session, struct span plain, struct buf *cipher)
{
    if (session->output.len > 0) {
        buf_append(cipher, session->output.data, session->output.len);
        buf_close(&session->output);
    }
    bool has_failed = session->state == TLS_FAILED || session->state == TLS_NOT_TLS;
    if (plain.len == 0 || has_failed) {
        return;
    }

    size_t taken;
    ensure(session->state != TLS_HANDSHAKING);
    session->buffers = (struct tls_bio){SPAN_EMPTY, cipher};
    if (!SSL_write_ex(session->ssl, plain.data, plain.len, &taken)) {
        session->state = fail_with_openssl_error(session);
    }
}

void tls_session_shut(struct tls_session *session)
{
    if (session->state == TLS_OPEN || session->state == TLS_SHUT) {
        session->buffers = (struct tls_bio){SPAN_EMPTY, &session->output};
        SSL_shutdown(session->ssl);
        ERR_clear_error();
    }
}

/* ---- Life cycle and accessors ---- */

struct tls_session *tls_session_new(SSL *ssl,
                                    struct thread_pool *threads,
                                    void (*stepped)(void *ctx),
                                    void *ctx)
{
    struct tls_session *session = memory_alloc(sizeof *session);
    *session = (struct tls_session){.job = {.run = run_step, .done = end_step},
                                    .threads = threads,
                                    .stepped = stepped,
                                    .ctx = ctx,
                                    .ssl = ssl,
                                    .is_server = SSL_is_server(ssl)};
    tls_bio_attach(&session->buffers, ssl);
    SSL_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS); /* 34 KB less for each idle connection */
    SSL_clear_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE);
    return session;
}

void tls_session_set_low_priority(struct tls_session *session)
{
    session->job.is_heavy_source = true;
}

void tls_session_free(struct tls_session *session)
{
    session->stepped = NULL;
    if (session->is_busy) {
        if (!thread_pool_cancel(session->threads, &session->job)) {
            return; /* a thread has the session, so end_step() destroys it */
        }
    }
    destroy(session);
}

enum tls_state tls_session_state(const struct tls_session *session)
{
    return session->state;
}

bool tls_session_has_output(const struct tls_session *session)
{
    return session->output.len > 0;
}

bool tls_session_is_busy(const struct tls_session *session)
{
    return session->is_busy;
}

bool tls_session_has_sent(const struct tls_session *session)
{
    return session->has_sent;
}

bool tls_session_is_full(const struct tls_session *session)
{
    return session->is_busy && session->kept.len >= TLS_READ_BYTES / 4;
}

size_t tls_session_buffered(const struct tls_session *session)
{
    return session->kept.cap;
}

const char *tls_session_failure(const struct tls_session *session)
{
    ensure(session->state == TLS_FAILED || session->state == TLS_NOT_TLS);
    return (const char *)session->step.text.data;
}

struct span tls_session_user(const struct tls_session *session)
{
    bool is_open = session->state == TLS_OPEN || session->state == TLS_SHUT;
    if (!is_open || session->step.text.len == 0) {
        return SPAN_NULL;
    }
    return buf_span(&session->step.text);
}

SSL *tls_session_ssl(const struct tls_session *session)
{
    ensure(!session->is_busy);
    return session->ssl;
}
