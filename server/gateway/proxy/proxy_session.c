#include "server/gateway/proxy/proxy_session.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <stdarg.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/gateway/proxy/proxy_thread.h"
#include "server/gateway/proxy/request_path.h"
#include "server/gateway/proxy/response_path.h"
#include "server/net/tls/tls_context.h"

static int64_t clock_ms(const struct proxy_session *session)
{
    return (int64_t)uv_now(&session->thread->context.loop);
}

static void post_to_main(struct proxy_session *session, enum message_kind kind, struct span bytes)
{
    struct message message = {
        .kind = kind, .target = session->config.downstream, .number = (int)session->end};
    buf_append(&message.bytes, bytes.data, bytes.len);
    mailbox_post(&session->thread->all->main, message);
}

void proxy_session_intercept(struct proxy_session *session,
                             enum message_kind kind,
                             struct span frame)
{
    session->intercept = SESSION_INTERCEPT_AT_MAIN;
    session->intercepted_ms = clock_ms(session);
    session->intercepted_bytes = frame.len;
    post_to_main(session, kind, frame);
}

/* ---- Closing ---- */

/* Drops the requests that have not reached the broker. After an ordinary close, the kernel would
 * still deliver them when a broken route heals. The client has by then repeated them through
 * another node, so they could fail a producer or rewind a group. */
static void abandon_broker(struct proxy_session *session)
{
    if (session->broker.fd >= 0) {
        proxy_socket_reset(&session->broker);
    }
}

void proxy_session_end(struct proxy_session *session,
                       enum proxy_session_end end,
                       const char *format,
                       ...)
{
    if (session->phase == SESSION_ENDED) {
        return;
    }
    char text[300];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    buf_append(&session->why, text, strlen(text) + 1);

    /* A client whose broker is dead gets a reset; proxy_session.h says why. So does each client
     * of a node that was frozen, since its session may also have had no response yet. */
    bool lacks_broker = session->phase == SESSION_CONNECTING;
    session->end = end;
    session->phase = SESSION_ENDED;
    proxy_socket_flush(&session->client);
    if (lacks_broker || end == SESSION_END_PAUSE) {
        proxy_socket_reset(&session->client);
    } else {
        proxy_socket_close(&session->client);
    }
    bool is_overdue = end == SESSION_END_PAUSE || end == SESSION_END_TIMEOUT;
    if (is_overdue) {
        abandon_broker(session);
    } else if (session->broker.fd >= 0) {
        proxy_socket_flush(&session->broker);
        proxy_socket_close(&session->broker);
    }
    alarm_close(&session->alarm);
    LIST_REMOVE(session, link);
    proxy_thread_charge(session, 0);
}

static void end_after_broker(struct proxy_session *session)
{
    const struct proxy_socket *broker = &session->broker;
    if (proxy_socket_failure(broker) != NULL) {
        proxy_session_end(session, SESSION_END_BROKER_TLS, "%s", proxy_socket_failure(broker));
        return;
    }
    /* If the client's half-close was passed on, the broker has only followed it. */
    proxy_session_end(session, SESSION_END_NORMAL, "the %s closed the connection",
                      broker->is_shut ? "client" : "broker");
}

static bool is_drained(const struct proxy_session *session)
{
    if (!session->is_draining) {
        return false;
    }
    return session->request_left == 0 && response_path_is_idle(session);
}

static void end_if_done(struct proxy_session *session)
{
    struct proxy_socket *client = &session->client;
    struct proxy_socket *broker = &session->broker;
    if (proxy_socket_failure(client) != NULL) {
        proxy_session_end(session, SESSION_END_CLIENT_TLS, "%s", proxy_socket_failure(client));
        return;
    }
    if (client->has_write_failed) {
        proxy_session_end(session, SESSION_END_NORMAL, "the client disconnected");
        return;
    }

    /* The client still gets all that the broker has sent, including a response that the main loop
     * is rewriting. */
    bool is_flushed =
        !proxy_socket_has_backlog(client) && session->intercept != SESSION_INTERCEPT_AT_MAIN;
    if (broker->has_ended && is_flushed) {
        end_after_broker(session);
        return;
    }

    /* Likewise, the broker gets all that was forwarded to it. */
    if (proxy_socket_has_backlog(broker)) {
        return;
    }
    bool has_forwarded_all = !session->is_stalled && session->intercept == SESSION_INTERCEPT_NONE;
    if (is_flushed && is_drained(session)) {
        proxy_session_end(session, SESSION_END_NORMAL, "the node is shutting down");
    } else if (client->has_ended && has_forwarded_all) {
        proxy_socket_shutdown(broker);
    }
}

/* ---- Connecting ---- */

/* Tries the next of the broker's addresses. */
static void connect_next(struct proxy_session *session)
{
    while (session->tried < session->config.addresses) {
        const union dns_lookup_address *to = &session->config.address[session->tried++];
        socklen_t len = to->any.sa_family == AF_INET ? sizeof to->v4 : sizeof to->v6;
        int fd = socket(to->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0) {
            session->connect_errno = errno;
            continue;
        }
        int result = connect(fd, &to->any, len);
        if (result == 0 || errno == EINPROGRESS) {
            proxy_socket_open(&session->broker, fd);
            session->open_sockets++;
            session->connect_began_ms = clock_ms(session);
            return;
        }
        session->connect_errno = errno;
        close(fd);
    }

    char text[100];
    bool is_ours = session->connect_errno == EMFILE || session->connect_errno == ENFILE;
    proxy_session_end(session, is_ours ? SESSION_END_FILES : SESSION_END_CONNECT, "%s",
                      strerror_r(session->connect_errno, text, sizeof text));
}

/* on_closed() then tries the next address. */
static void skip_address(struct proxy_session *session, int connect_errno)
{
    session->connect_errno = connect_errno;
    session->connect_began_ms = clock_ms(session);
    proxy_socket_close(&session->broker);
}

/* Advances a TLS handshake, and returns whether it is complete. A failure ends the session. */
static bool step_handshake(struct proxy_session *session,
                           struct proxy_socket *sock,
                           enum proxy_session_end failure)
{
    if (proxy_socket_is_handshaking(sock)) {
        proxy_socket_receive(sock);
    }
    proxy_socket_flush(sock);

    /* A handshake step that runs on another thread may still complete it. */
    bool needs_input = proxy_socket_is_handshaking(sock) && !tls_session_is_busy(sock->tls);
    if (proxy_socket_failure(sock) != NULL) {
        proxy_session_end(session, failure, "%s", proxy_socket_failure(sock));
    } else if (needs_input && sock->has_ended) {
        bool is_probe = sock == &session->client && !tls_session_has_sent(sock->tls);
        proxy_session_end(session, is_probe ? SESSION_END_NORMAL : failure,
                          "the other side closed the connection");
    }
    return session->phase != SESSION_ENDED && !proxy_socket_is_handshaking(sock);
}

static void accept_tls(struct proxy_session *session)
{
    if (!step_handshake(session, &session->client, SESSION_END_CLIENT_TLS)) {
        return;
    }
    if (session->client.tls != NULL) {
        post_to_main(session, MESSAGE_TLS_DONE, tls_session_user(session->client.tls));
    }
    session->has_login_timeout = session->config.needs_login;
    session->phase = SESSION_CONNECTING;
    connect_next(session);
}

static void await_broker(struct proxy_session *session)
{
    struct proxy_socket *broker = &session->broker;
    proxy_socket_flush(&session->client);
    if (broker->fd < 0) {
        return; /* between two addresses */
    }

    if (broker->tls == NULL) {
        /* The socket becomes writable when connect() has succeeded or failed. */
        if (!broker->is_writable) {
            return;
        }
        int connect_errno = 0;
        getsockopt(broker->fd, SOL_SOCKET, SO_ERROR, &connect_errno,
                   &(socklen_t){sizeof connect_errno});
        if (connect_errno != 0) {
            skip_address(session, connect_errno);
            return;
        }
        if (session->config.broker_tls != NULL) {
            const struct proxy_session_config *config = &session->config;
            SSL *ssl = tls_context_connect(config->broker_tls, config->host, config->checks_host);
            proxy_socket_start_tls(broker, ssl, /* is_crowded */ false);
        }
    }

    if (step_handshake(session, broker, SESSION_END_BROKER_TLS)) {
        session->phase = SESSION_OPEN;
    }
}

/* ---- Timeouts ---- */

/* The connect timeout is split between the addresses, so that one cannot use it all. */
static int64_t connect_due_ms(const struct proxy_session *session)
{
    if (session->phase != SESSION_CONNECTING) {
        return INT64_MAX;
    }
    int shares = session->broker.tls == NULL ? session->config.addresses : 1;
    return session->connect_began_ms + session->config.connect_ms / shares;
}

static int64_t unauthenticated_due_ms(const struct proxy_session *session)
{
    return session->has_login_timeout ? session->opened_ms + session->config.login_ms : INT64_MAX;
}

/* The main loop reserves memory while an intercepted request is at the broker, and other clients
 * may be waiting for that memory. */
static int64_t response_due_ms(const struct proxy_session *session)
{
    if (session->intercept != SESSION_INTERCEPT_AT_BROKER) {
        return INT64_MAX;
    }
    return session->forwarded_ms + session->config.request_ms;
}

static int64_t idle_due_ms(const struct proxy_session *session)
{
    const struct proxy_session_config *config = &session->config;
    if (session->client.has_hung_up || session->broker.has_hung_up) {
        return session->active_ms + config->request_ms;
    }
    int64_t response_wait_ms = response_path_is_idle(session) ? 0 : config->request_ms;
    return session->active_ms + config->idle_ms + response_wait_ms;
}

/* ---- Events ---- */

/* After a read of [got] bytes, returns whether more of the same frame can be read at once. */
static bool poll_rest_of_frame(struct proxy_socket *from, size_t got, size_t frame_left)
{
    if (got == 0 || frame_left == 0) {
        return false;
    }
    return proxy_socket_has_more(from);
}

static void count_bytes(_Atomic uint64_t *counter, size_t bytes)
{
    if (bytes > 0) {
        atomic_fetch_add_explicit(counter, bytes, memory_order_relaxed);
    }
}

/* Reads once in each direction. Returns true if it must be called again: more of a frame is
 * readable, and the last packet is corked until then. */
static bool forward(struct proxy_session *session, bool may_continue)
{
    size_t responded = response_path_forward(session);
    if (session->phase != SESSION_OPEN) {
        return false;
    }
    bool response_continues = false;
    if (may_continue) {
        response_continues =
            poll_rest_of_frame(&session->broker, responded, session->response_left);
    }
    size_t sent = proxy_socket_send(&session->client, response_continues);

    size_t requested = request_path_forward(session);
    if (session->phase != SESSION_OPEN) {
        return false;
    }
    bool request_continues = false;
    if (may_continue) {
        request_continues = poll_rest_of_frame(&session->client, requested, session->request_left);
    }
    sent += proxy_socket_send(&session->broker, request_continues);

    if (responded + sent + requested > 0) {
        session->active_ms = clock_ms(session);
    }
    count_bytes(&session->config.traffic->request_bytes, requested);
    count_bytes(&session->config.traffic->response_bytes, responded);

    end_if_done(session);
    if (session->phase != SESSION_OPEN) {
        return false;
    }
    return response_continues || request_continues;
}

/* The timeout flushes the bytes of a slow sender. It must be well below the idle timeout. */
static void coalesce(struct proxy_session *session)
{
    int64_t most_ms = session->config.idle_ms / 4;
    int64_t due_ms = session->active_ms + min(most_ms, PROXY_COALESCE_MS);
    bool has_time = clock_ms(session) < due_ms;
    proxy_socket_coalesce(&session->client, has_time ? session->request_left : 0);
    proxy_socket_coalesce(&session->broker, has_time ? session->response_left : 0);
    if (session->client.low_water > 0 || session->broker.low_water > 0) {
        alarm_schedule(&session->alarm, due_ms);
    }
}

static void watch_sockets(struct proxy_session *session)
{
    if (session->phase == SESSION_OPEN) {
        proxy_socket_watch(&session->client, request_path_may_read(session), /* writes */ false);
        proxy_socket_watch(&session->broker, response_path_may_read(session), /* writes */ false);
        return;
    }
    /* Until then only TLS handshakes are read. The end of connect() shows as writability. */
    bool is_client_handshaking = session->phase == SESSION_HANDSHAKING;
    bool is_broker_handshaking = session->broker.tls != NULL;
    proxy_socket_watch(&session->client, is_client_handshaking, /* writes */ false);
    proxy_socket_watch(&session->broker, is_broker_handshaking, !is_broker_handshaking);
}

/* Makes all possible progress, then updates the poll events and timeouts. */
static void process(void *ctx)
{
    struct proxy_session *session = ctx;
    proxy_thread_check_pause(session->thread);
    if (session->phase == SESSION_HANDSHAKING) {
        accept_tls(session);
    } else if (session->phase == SESSION_CONNECTING) {
        await_broker(session);
    }
    bool continues = session->phase == SESSION_OPEN;
    for (int reads = 1; continues; reads++) {
        continues = forward(session, reads < PROXY_READS_PER_ITERATION);
    }
    if (session->phase == SESSION_ENDED) {
        return;
    }

    coalesce(session);
    watch_sockets(session);
    /* The alarm keeps the earliest of these times. */
    alarm_schedule(&session->alarm, connect_due_ms(session));
    alarm_schedule(&session->alarm, unauthenticated_due_ms(session));
    alarm_schedule(&session->alarm, response_due_ms(session));
    alarm_schedule(&session->alarm, idle_due_ms(session));
    /* Last, since it may end this session. */
    proxy_thread_charge(session, proxy_socket_memory(&session->client) +
                                     proxy_socket_memory(&session->broker) +
                                     session->intercepted_bytes);
}

static void on_alarm(void *ctx)
{
    struct proxy_session *session = ctx;
    int64_t now_ms = clock_ms(session);
    if (now_ms >= connect_due_ms(session) && session->broker.fd >= 0) {
        skip_address(session, ETIMEDOUT);
    } else if (now_ms >= unauthenticated_due_ms(session)) {
        proxy_session_end(session, SESSION_END_UNAUTHENTICATED,
                          "it has not authenticated within connections.max.unauthenticated.ms");
    } else if (now_ms >= response_due_ms(session)) {
        proxy_session_end(session, SESSION_END_TIMEOUT, "a client's request at an endpoint");
    } else if (now_ms >= idle_due_ms(session)) {
        proxy_session_end(session, SESSION_END_IDLE, "idle for %lld ms",
                          (long long)(now_ms - session->active_ms));
    }
    process(session);
}

/* The alarm closes in the same loop iteration, before MESSAGE_FREE can arrive. */
static void on_closed(void *ctx)
{
    struct proxy_session *session = ctx;
    session->open_sockets--;
    if (session->phase == SESSION_CONNECTING) {
        connect_next(session);
        process(session);
    } else if (session->open_sockets == 0) {
        post_to_main(session, MESSAGE_ENDED, buf_span(&session->why));
    }
}

static void open_session(struct proxy_session *session)
{
    struct proxy_socket_context *context = &session->thread->context;
    session->client = (struct proxy_socket){
        .context = context, .on_event = process, .closed = on_closed, .ctx = session, .fd = -1};
    session->broker = session->client;
    session->opened_ms = clock_ms(session);
    session->active_ms = session->opened_ms;
    session->has_login_timeout = true;
    session->is_authenticated = !session->config.needs_login;
    session->open_sockets = 1;
    LIST_INSERT_HEAD(&session->thread->sessions, session, link);
    alarm_init(&session->alarm, &context->loop, on_alarm, session);
    proxy_socket_open(&session->client, session->config.fd);
    if (session->config.client_tls != NULL) {
        SSL *ssl = SSL_new(session->config.client_tls);
        ensure(ssl != NULL);
        SSL_set_accept_state(ssl);
        proxy_socket_start_tls(&session->client, ssl, session->config.is_crowded);
    }
}

struct proxy_session *proxy_session_new(struct proxy_thread *thread,
                                        const struct proxy_session_config *config)
{
    struct proxy_session *session = memory_new(sizeof *session);
    session->config = *config;
    session->thread = thread;
    return session;
}

/* The main loop can stall while this thread runs. A commit that has waited there is as harmful as
 * one that has waited in a frozen node: proxy_thread_check_pause(). */
static void pass_unless_late(struct proxy_session *session, struct span frame)
{
    int64_t waited_ms = clock_ms(session) - session->intercepted_ms;
    if (waited_ms > session->thread->all->pause_max_ms) {
        proxy_session_end(
            session, SESSION_END_PAUSE,
            "a request has waited in the node for %lld ms, which exceeds gateway.pause.max.ms",
            (long long)waited_ms);
        return;
    }
    request_path_pass(session, frame);
}

void proxy_session_on_message(struct message *message)
{
    struct proxy_session *session = message->target;
    if (message->kind == MESSAGE_FREE) {
        SSL_CTX_free(session->config.client_tls);
        SSL_CTX_free(session->config.broker_tls);
        buf_close(&session->why);
        free(session);
        return;
    }
    /* The main loop posts messages until it has read MESSAGE_ENDED. */
    if (session->phase == SESSION_ENDED) {
        return;
    }

    if (message->kind == MESSAGE_OPEN) {
        open_session(session);
    } else if (message->kind == MESSAGE_FORWARD) {
        session->intercept = SESSION_INTERCEPT_AT_BROKER;
        session->forwarded_ms = clock_ms(session);
        session->intercepted_bytes = 0;
        proxy_socket_write(&session->broker, buf_span(&message->bytes));
    } else if (message->kind == MESSAGE_RESPOND) {
        session->intercept = SESSION_INTERCEPT_NONE;
        session->intercepted_bytes = 0;
        session->is_authenticated = message->number != 0;
        if (session->is_authenticated) {
            session->has_login_timeout = false;
        }
        proxy_socket_write(&session->client, buf_span(&message->bytes));
    } else if (message->kind == MESSAGE_PASS) {
        session->intercept = SESSION_INTERCEPT_NONE;
        session->intercepted_bytes = 0;
        pass_unless_late(session, buf_span(&message->bytes));
    } else if (message->kind == MESSAGE_DRAIN && session->phase == SESSION_OPEN) {
        session->is_draining = true;
    } else {
        /* MESSAGE_CLOSE, or MESSAGE_DRAIN before any request was read, with nothing to await. */
        abandon_broker(session);
        proxy_session_end(session, SESSION_END_NORMAL, "closed by the node");
    }
    process(session);
}
