/* Events only put a link into the queue of those that are due. All work is done from there. */
#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "rpc/frame.h"
#include "server/gateway/upstream/link_state.h"
#include "server/system/disposal.h"

static void serve_some(uv_idle_t *idle);

static void make_due(void *ctx)
{
    struct link *link = ctx;
    if (!link->is_due && link->phase != LINK_OVER) {
        link->is_due = true;
        TAILQ_INSERT_TAIL(&link->links->due, link, in_due);
        ensure(uv_idle_start(&link->links->idle, serve_some) == 0);
    }
}

/* ---- Time ---- */

static void on_timer(uv_timer_t *timer)
{
    struct link *link = timer->data;
    link->is_late = true;
    make_due(link);
}

static void allow_time(struct link *link, int64_t ms)
{
    link->is_late = false;
    ensure(uv_timer_start(&link->timer, on_timer, (uint64_t)ms, 0) == 0);
}

static void time_first_request(struct link *link)
{
    const struct link_request *first = TAILQ_FIRST(&link->requests);
    link->is_late = false;
    uv_timer_stop(&link->timer);
    if (first != NULL) {
        allow_time(link, first->reply.timeout_ms > 0 ? first->reply.timeout_ms
                                                     : link->links->config->gateway_request_ms);
    }
}

/* ---- The socket ---- */

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct link *link = poll->data;
    (void)events;
    if (status < 0) { /* libuv has stopped watching; the next call on the socket tells why */
        link->events = 0;
    }
    make_due(link);
}

static void watch(struct link *link, int events)
{
    if (events != link->events) {
        link->events = events;
        ensure(uv_poll_start(link->poll, events, on_poll) == 0);
    }
}

static void free_poll(uv_handle_t *poll)
{
    free(poll);
}

static void hang_up(struct link *link)
{
    if (link->socket >= 0) {
        uv_close((uv_handle_t *)link->poll, free_poll);
        close(link->socket);
        link->socket = -1;
        link->events = 0;
    }
}

void link_fail(struct link *link, enum trouble trouble, const char *detail)
{
    struct links *links = link->links;
    if (trouble != TROUBLE_CLOSED) {
        trouble_log(&links->hints, (int64_t)uv_now(links->loop), trouble, &link->broker, detail);
    }
    lookup_cancel(&link->lookup);
    hang_up(link);
    link->phase = LINK_FAILED;
    link->trouble = trouble;
    make_due(link);
}

/* ---- Connecting ---- */

static void on_resolved(struct lookup *lookup)
{
    struct link *link = (struct link *)lookup;
    link->phase = LINK_DIALING;
    make_due(link);
    if (lookup->count == 0) {
        link_fail(link, TROUBLE_NAME, lookup->failure);
    }
}

static void give_up_address(struct link *link, int error)
{
    hang_up(link);
    link->phase = LINK_DIALING;
    make_due(link);
    if (link->tried == link->lookup.count) {
        link_fail(link, TROUBLE_CONNECT, strerror(error));
    }
}

/* The addresses share the time, so that one which swallows packets does not hide the others. */
static void dial(struct link *link)
{
    const union lookup_address *address = &link->lookup.address[link->tried++];
    int family = address->any.sa_family;
    link->socket = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (link->socket < 0) {
        give_up_address(link, errno);
        return;
    }
    link->poll = malloc(sizeof *link->poll);
    ensure(link->poll != NULL && uv_poll_init(link->links->loop, link->poll, link->socket) == 0);
    link->poll->data = link;
    setsockopt(link->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (connect(link->socket, &address->any,
                family == AF_INET ? sizeof address->v4 : sizeof address->v6) != 0 &&
        errno != EINPROGRESS) {
        give_up_address(link, errno);
        return;
    }
    link->phase = LINK_CONNECTING;
    allow_time(link, link->links->config->gateway_connect_ms / link->lookup.count);
    watch(link, UV_WRITABLE);
}

void link_open(struct link *link)
{
    link->phase = LINK_OPEN;
    link->has_connected = true;
    time_first_request(link);
}

static void end_connecting(struct link *link)
{
    struct links *links = link->links;
    union lookup_address peer;
    int error = 0;
    if (getpeername(link->socket, &peer.any, &(socklen_t){sizeof peer}) != 0) {
        getsockopt(link->socket, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
        if (error != 0 || link->is_late) {
            give_up_address(link, error != 0 ? error : ETIMEDOUT);
        }
    } else if (links->tls->context == NULL) {
        link_open(link);
    } else {
        SSL *ssl = tls_context_call(links->tls->context, link->broker.host,
                                    links->config->gateway.checks_host);
        link->tls = tls_session_new(ssl, links->tls->doors->threads, make_due, link);
        link->phase = LINK_SHAKING;
        allow_time(link, links->config->gateway_connect_ms);
    }
}

/* ---- Serving ---- */

static void flow(struct link *link)
{
    bool has_heard = link_flow_step(link);
    if (link->phase != LINK_SHAKING && link->phase != LINK_OPEN) {
        return;
    }
    if (link->is_late && has_heard) {
        make_due(link);
    } else if (link->is_late) {
        link_fail(link, link->has_connected ? TROUBLE_SILENT : TROUBLE_CONNECT,
                  link->has_connected ? "no reply has come in time"
                                      : "the TLS handshake has not ended in time");
        return;
    }
    watch(link, link_flow_events(link));
}

static void serve(struct link *link)
{
    if (link->phase == LINK_FAILED) {
        link->phase = LINK_OVER;
        link->owner->failed(link->ctx, link->trouble);
    } else if (link->phase == LINK_RESOLVING && link->is_late) {
        link_fail(link, TROUBLE_NAME, "no name server has answered in time");
    } else if (link->phase == LINK_DIALING) {
        dial(link);
    } else if (link->phase == LINK_CONNECTING) {
        end_connecting(link);
    }
    if (link->phase == LINK_SHAKING || link->phase == LINK_OPEN) {
        flow(link);
    }
}

static void take_from_due(struct link *link)
{
    if (link->is_due) {
        link->is_due = false;
        TAILQ_REMOVE(&link->links->due, link, in_due);
    }
}

static void serve_some(uv_idle_t *idle)
{
    struct links *links = idle->data;
    uint64_t end_ns = uv_hrtime() + LINK_TURN_US * UINT64_C(1000);
    for (int i = 0; i < LINK_TURN_PIECES && !TAILQ_EMPTY(&links->due); i++) {
        struct link *link = TAILQ_FIRST(&links->due);
        take_from_due(link);
        serve(link);
        if (uv_hrtime() >= end_ns) {
            break;
        }
    }
    if (TAILQ_EMPTY(&links->due)) {
        uv_idle_stop(idle);
    }
}

/* ---- Requests ---- */

void link_send_frame(struct link *link, struct buf *frame, struct link_reply reply)
{
    struct link_request *request = malloc(sizeof *request);
    ensure(request != NULL && frame->len >= FRAME_PREFIX_BYTES);
    *request = (struct link_request){.frame = *frame, .reply = reply};
    *frame = BUF_EMPTY;
    TAILQ_INSERT_TAIL(&link->requests, request, link);
    link->awaited += reply.bytes_max > 0;
    link->unsent = link->unsent != NULL ? link->unsent : request;
    if (link->phase == LINK_OPEN) {
        if (request == TAILQ_FIRST(&link->requests)) {
            time_first_request(link);
        }
        make_due(link);
    }
}

void link_send(struct link *link, struct span content, struct link_reply reply)
{
    struct buf frame = BUF_EMPTY;
    buf_put_be32(&frame, (uint32_t)content.len);
    buf_append(&frame, content.data, content.len);
    link_send_frame(link, &frame, reply);
}

void link_retire(struct link *link, struct link_request *request)
{
    bool was_first = request == TAILQ_FIRST(&link->requests);
    TAILQ_REMOVE(&link->requests, request, link);
    link->awaited -= request->reply.bytes_max > 0;
    disposal_buf(link->links->loop, &request->frame);
    free(request);
    if (was_first) {
        time_first_request(link);
    }
}

/* ---- Beginning, end, questions ---- */

struct link *link_new(struct links *links,
                      const struct endpoint *broker,
                      const struct link_owner *owner,
                      void *ctx)
{
    struct link *link = malloc(sizeof *link);
    ensure(link != NULL);
    *link =
        (struct link){.links = links, .broker = *broker, .owner = owner, .ctx = ctx, .socket = -1};
    TAILQ_INIT(&link->requests);
    ensure(uv_timer_init(links->loop, &link->timer) == 0);
    link->timer.data = link;
    links->count++;
    allow_time(link, links->config->gateway_connect_ms);
    if (lookup_begin(&link->lookup, &links->lookups, broker, on_resolved)) {
        on_resolved(&link->lookup);
    }
    return link;
}

static void free_link(uv_handle_t *timer)
{
    free(timer->data);
}

void link_free(struct link *link)
{
    link->phase = LINK_OVER;
    take_from_due(link);
    lookup_cancel(&link->lookup);
    hang_up(link);
    if (link->tls != NULL) {
        tls_session_free(link->tls);
    }
    while (!TAILQ_EMPTY(&link->requests)) {
        link_retire(link, TAILQ_FIRST(&link->requests));
    }
    link->links->count--;
    disposal_buf(link->links->loop, &link->reply);
    buf_close(&link->cipher);
    uv_close((uv_handle_t *)&link->timer, free_link);
}

void link_init_all(struct links *links, uv_loop_t *loop, struct tls_door *tls)
{
    *links = (struct links){.loop = loop, .config = tls->doors->config, .tls = tls};
    TAILQ_INIT(&links->due);
    lookup_init_all(&links->lookups, loop);
    ensure(uv_idle_init(loop, &links->idle) == 0);
    links->idle.data = links;
}

void link_close_all(struct links *links)
{
    ensure(links->count == 0);
    lookup_close_all(&links->lookups);
    uv_close((uv_handle_t *)&links->idle, NULL);
}

const struct endpoint *link_broker(const struct link *link)
{
    return &link->broker;
}

bool link_has_connected(const struct link *link)
{
    return link->has_connected;
}

size_t link_awaited(const struct link *link)
{
    return link->awaited;
}
