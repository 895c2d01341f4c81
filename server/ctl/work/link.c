#include "server/ctl/work/link.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/ensure.h"
#include "rpc/frame.h"
#include "rpc/limits.h"

enum { READ_BYTES = 64 * 1024, RESPONSE_BYTES_MAX = RPC_FRAME_BYTES_DEFAULT };

struct link {
    uv_tcp_t tcp;
    uv_timer_t timer; /* the request's timeout; also reports immediate failures from the loop */
    uv_connect_t connect;
    struct buf input; /* the part of the response that has arrived */
    struct arena arena;
    const char *client_id;
    const struct api *api; /* of the unanswered request; NULL: there is none */
    struct link_request request;
    int32_t correlation_id;
    bool is_lost;
    bool is_closed;
    int closing; /* handles whose close callback has not come yet */
};

static char read_bytes[READ_BYTES];

static void on_closed(uv_handle_t *handle)
{
    struct link *link = handle->data;
    if (--link->closing == 0) {
        buf_close(&link->input);
        arena_close(&link->arena);
        free(link);
    }
}

void link_close(struct link *link)
{
    ensure(!link->is_closed);
    link->is_closed = true;
    link->closing = 2;
    uv_close((uv_handle_t *)&link->tcp, on_closed);
    uv_close((uv_handle_t *)&link->timer, on_closed);
}

/* done() may close the link or send the next request. */
static void end_request(struct link *link, enum link_end end, const void *response)
{
    link->is_lost |= end != LINK_REPLY;
    if (link->api != NULL && !link->is_closed) {
        link->api = NULL;
        uv_timer_stop(&link->timer);
        link->request.done(link->request.ctx, end, response);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct link *link = timer->data;
    end_request(link, link->is_lost ? LINK_LOST : LINK_TIMEOUT, NULL);
}

/* May be called inside link_send(). So the timer tells the owner, from the loop. */
static void lose(struct link *link)
{
    link->is_lost = true;
    if (link->api != NULL && !link->is_closed) {
        uv_timer_start(&link->timer, on_timer, 0, 0);
    }
}

/* ---- Responses ---- */

static void take_response(struct link *link, struct span content)
{
    struct reader reader = reader_of(content);
    const struct kafka_schema *schema = link->api->response();
    void *response = arena_alloc(&link->arena, schema->size);
    bool is_good =
        frame_read_response(&reader, link->api, link->request.version, link->correlation_id) ==
            CODEC_OK &&
        codec_decode(schema, link->request.version, &reader, &link->arena, response) == CODEC_OK;
    end_request(link, is_good ? LINK_REPLY : LINK_LOST, is_good ? response : NULL);
    arena_reset(&link->arena, READ_BYTES);
}

static void take_bytes(struct link *link)
{
    struct frame frame;
    enum frame_status status = frame_parse(buf_span(&link->input), RESPONSE_BYTES_MAX, &frame);
    if (status == FRAME_INCOMPLETE) {
        return;
    }
    /* There is one response to each request, so further bytes are an error. */
    if (status == FRAME_INVALID || link->api == NULL ||
        link->input.len != FRAME_PREFIX_BYTES + frame.size) {
        end_request(link, LINK_LOST, NULL);
        return;
    }
    struct buf content = link->input;
    link->input = BUF_EMPTY;
    take_response(link, span_of(content.data + FRAME_PREFIX_BYTES, frame.size));
    buf_close(&content);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)handle;
    (void)suggested;
    *buf = uv_buf_init(read_bytes, sizeof read_bytes);
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buf)
{
    struct link *link = stream->data;
    if (count < 0) {
        uv_read_stop(stream);
        end_request(link, LINK_LOST, NULL);
    } else if (count > 0 && !link->is_lost) {
        buf_append(&link->input, buf->base, (size_t)count);
        take_bytes(link);
    }
}

/* ---- Requests ---- */

/* The reply may come before libuv reports that the request was written, so the bytes have an owner
 * of their own. */
struct writing {
    uv_write_t write;
    struct link *link;
    struct buf bytes;
};

static void on_written(uv_write_t *write, int status)
{
    struct writing *writing = write->data;
    struct link *link = writing->link;
    buf_close(&writing->bytes);
    free(writing);
    if (status != 0 && status != UV_ECANCELED) {
        lose(link);
    }
}

/* Takes over [content]. */
static void write_bytes(struct link *link, struct buf content)
{
    struct writing *writing = calloc(1, sizeof *writing);
    ensure(writing != NULL);
    struct buf *bytes = &writing->bytes;
    *bytes = content;
    writing->write.data = writing;
    writing->link = link;
    uv_buf_t out = uv_buf_init((char *)bytes->data, (unsigned)bytes->len);
    if (uv_write(&writing->write, (uv_stream_t *)&link->tcp, &out, 1, on_written) != 0) {
        buf_close(bytes);
        free(writing);
        lose(link);
    }
}

static void write_request(struct link *link, const struct link_request *request)
{
    struct buf bytes = BUF_EMPTY;
    size_t start = frame_begin_request(&bytes, link->api, request->version, link->correlation_id,
                                       span_from_cstr(link->client_id));
    codec_encode(link->api->request(), request->version, request->body, &bytes);
    frame_end_response(&bytes, start);
    write_bytes(link, bytes);
}

void link_try_http(struct link *link)
{
    static const char request[] = "GET /livez HTTP/1.0\r\n\r\n";
    struct buf bytes = BUF_EMPTY;
    buf_append(&bytes, request, sizeof request - 1);
    write_bytes(link, bytes);
}

bool link_speaks_http(const struct link *link)
{
    struct span mark = SPAN_LITERAL("HTTP/");
    return link->input.len >= mark.len && span_equal(span_of(link->input.data, mark.len), mark);
}

void link_send(struct link *link, const struct link_request *request)
{
    ensure(link->api == NULL && !link->is_closed);
    link->request = *request;
    link->request.body = NULL;
    link->api = api_find(request->api_key);
    ensure(link->api != NULL);
    link->correlation_id++;
    uv_update_time(link->timer.loop);
    uv_timer_start(&link->timer, on_timer, (uint64_t)(link->is_lost ? 0 : request->timeout_ms), 0);
    if (link->is_lost) {
        return;
    }
    write_request(link, request);
}

static void on_connected(uv_connect_t *connect, int status)
{
    struct link *link = connect->data;
    if (status != 0 && status != UV_ECANCELED) {
        lose(link);
    } else if (status == 0 && uv_read_start((uv_stream_t *)&link->tcp, on_alloc, on_read) != 0) {
        lose(link);
    }
}

struct link *link_open(uv_loop_t *loop, const struct sockaddr *address, const char *client_id)
{
    struct link *link = calloc(1, sizeof *link);
    ensure(link != NULL);
    link->client_id = client_id;
    arena_init(&link->arena, RPC_CALL_ARENA_BYTES);
    uv_timer_init(loop, &link->timer);
    uv_tcp_init(loop, &link->tcp);
    link->timer.data = link;
    link->tcp.data = link;
    link->connect.data = link;
    if (uv_tcp_connect(&link->connect, &link->tcp, address, on_connected) != 0) {
        lose(link);
    } else {
        uv_tcp_nodelay(&link->tcp, 1);
    }
    return link;
}
