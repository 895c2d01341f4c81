#include "server/net/conn_response.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/frame.h"
#include "server/net/conn_memory.h"
#include "server/net/conn_pending.h"
#include "server/net/conn_queue.h"

/* ---- Responses in order ---- */

static bool is_first_done(const struct conn *conn)
{
    return conn->first != NULL && conn->first->state == CONN_REQUEST_DONE;
}

bool conn_response_is_rejected(const struct conn *conn)
{
    return is_first_done(conn) && conn->first->is_rejected;
}

bool conn_response_is_due(const struct conn *conn)
{
    return is_first_done(conn) && !conn->first->is_rejected;
}

/* Has the outbox flushed at the end of the iteration, and any finished request dealt with. */
static void schedule_output(struct conn *conn)
{
    conn_queue_add_dirty(conn);
    if (is_first_done(conn)) {
        conn_queue_add_ready(conn);
    }
}

/* Moves up to [max] responses that waited for those before them to the outbox. */
static void send_done(struct conn *conn, int max)
{
    struct conns *conns = conn->conns;
    for (int i = 0; i < max && conn_response_is_due(conn); i++) {
        struct conn_request *request = conn_pending_take_first(conn);
        outbox_add(&conn->outbox, &conns->outbufs, request->response);
        request->response = NULL;
        conn_pending_release(conns, conn, request);
    }
    schedule_output(conn);
}

void conn_response_send_due(struct conn *conn)
{
    send_done(conn, CONN_RESPONSE_BATCH);
}

static void count(const struct conn_request *request, int16_t error)
{
    struct conns_responses *responses = &request->conns->responses[request->api->row];
    conn_response_count(request->conns, request->api, error);
    if (request->req.handler != NULL) {
        int64_t waited_ms = (int64_t)uv_now(request->conns->loop) - request->req.arrived_ms;
        durations_add(&responses->waits, waited_ms * 1000);
    }
}

/* Returns [response], or a copy with the throttle time, if the API has a field for it. */
static const void *with_throttle(const struct conn_request *request, const void *response)
{
    if (request->req.throttle_ms <= 0) {
        return response;
    }

    const struct kafka_schema *schema = request->api->response();
    for (unsigned i = 0; i < schema->field_count; i++) {
        if (strcmp(schema->fields[i].name, "throttle_time_ms") == 0) {
            uint8_t *copy = arena_alloc(request->req.arena, schema->size);
            memcpy(copy, response, schema->size);
            memcpy(copy + schema->fields[i].offset, &request->req.throttle_ms, sizeof(int32_t));
            return copy;
        }
    }
    return response;
}

static void encode(const struct conn_request *request,
                   const void *response,
                   struct buf *out,
                   struct yield *yield)
{
    size_t start =
        frame_begin_response(out, request->api, request->req.api_version, request->correlation_id);
    response = with_throttle(request, response);
    int16_t error = codec_encode_yielding(request->api->response(), request->req.api_version,
                                          response, out, yield);
    frame_end_response(out, start);
    count(request, error);
}

void conn_response_encode(struct conn_request *request, const void *response, struct yield *yield)
{
    encode(request, response, &request->encoded, yield);
}

/* Charges the connection for a response until the socket has taken it. */
static void add_unsent(struct conn *conn, size_t bytes)
{
    conn->unsent += bytes;
    conn_memory_add(conn, bytes);
}

/* Encodes the response into a buffer of its own, to be sent later. */
static void keep_response(struct conn_request *request, const void *response)
{
    request->response = outbox_pool_acquire(&request->conns->outbufs);
    if (request->encoded.len == 0) {
        encode(request, response, &request->response->bytes, NULL);
    } else {
        buf_close(&request->response->bytes);
        request->response->bytes = request->encoded;
        request->encoded = BUF_EMPTY;
    }
    add_unsent(request->conn, request->response->bytes.len);
}

/* The connection may be able to continue. That happens at the end of the iteration, since the
 * caller may still work on it. */
static void after_response(struct conn *conn)
{
    if (conn->is_beginning) {
        return; /* conn_pipeline_run() continues by itself */
    }
    if (conn->todo != NULL || !conn->is_reading) {
        conn_queue_add_ready(conn);
    }
}

/* If the budget is far exceeded, drops a large response and gives its memory back at once. The
 * connection is closed at the end of the iteration, since callers may still work on it. */
static void drop_if_over_budget(struct conn *conn, size_t bytes)
{
    struct conns *conns = conn->conns;
    if (bytes > MEMORY_BUDGET_ALLOWANCE_BYTES && memory_budget_is_far_over(&conns->budget)) {
        size_t dropped = outbox_drop(&conn->outbox, &conns->outbufs);
        conn_memory_sent(conn, dropped);
        conn->is_out_of_memory = true;
    }
}

/* Appends the response to the outbox, and returns its length. */
static size_t put_response(struct conn *conn, struct conn_request *request, const void *response)
{
    size_t bytes = request->encoded.len;
    if (bytes > 0) {
        keep_response(request, response);
        outbox_add(&conn->outbox, &conn->conns->outbufs, request->response);
        request->response = NULL;
        return bytes;
    }

    /* A response that is not encoded yet is written straight into the outbox. */
    struct buf *out = outbox_buf(&conn->outbox, &conn->conns->outbufs);
    size_t before = out->len;
    encode(request, response, out, NULL);
    add_unsent(conn, out->len - before);
    return out->len - before;
}

void conn_response(struct conn_request *request, const void *response)
{
    struct conn *conn = request->conn;
    ensure(request->state == CONN_REQUEST_RUNNING);
    if (conn == NULL) {
        conn_pending_release(request->conns, NULL, request);
        return;
    }
    /* Responses leave in the order of their requests, so this one may have to wait. */
    if (conn->first != request) {
        keep_response(request, response);
        request->state = CONN_REQUEST_DONE;
        return;
    }

    size_t bytes = put_response(conn, request, response);
    conn_pending_take_first(conn);
    conn_pending_release(conn->conns, conn, request);
    drop_if_over_budget(conn, bytes);
    schedule_output(conn);
    after_response(conn);
}

void conn_response_frame(struct conn_request *request, struct buf *frame)
{
    ensure(frame->len > 0);
    buf_close(&request->encoded);
    request->encoded = *frame;
    *frame = BUF_EMPTY;
    conn_response(request, NULL);
}

void conn_response_reject(struct conn_request *request)
{
    struct conn *conn = request->conn;
    ensure(conn != NULL && request->state == CONN_REQUEST_RUNNING);
    request->state = CONN_REQUEST_DONE;
    request->is_rejected = true;
    conn->is_rejecting = true;
    schedule_output(conn); /* a rejected commit waits for the responses to earlier commits */
}

/* ---- Held responses ---- */

/* Thousands of idle consumers may have a held Fetch each. So a held request keeps only its
 * response. */
static void shrink(struct conn_request *request)
{
    struct buf *response = &request->response->bytes;
    if (response->len <= OUTBOX_CHUNK_BYTES) {
        struct buf exact = BUF_EMPTY;
        buf_append(&exact, response->data, response->len);
        buf_close(response);
        *response = exact;
    }
    conn_memory_subtract(request->conn, request->charged);
    request->charged = 0;
    conn_request_empty(&request->conns->requests, request);
}

void conn_respond_later(struct conn_request *request, const void *response, int32_t hold_ms)
{
    struct conn *conn = request->conn;
    struct conns *conns = request->conns;
    ensure(conn != NULL && conn->first == request);
    keep_response(request, response);
    request->state = CONN_REQUEST_HELD;
    deadline_set(&conns->holds, &request->hold, (int64_t)uv_now(conns->loop) + hold_ms);

    bool is_closing = conns->is_stopping || conn->is_shut;
    if (request->next != NULL || is_closing) {
        conn_response_release(request);
    } else {
        shrink(request);
    }
}

void conn_response_release(struct conn_request *request)
{
    struct conn *conn = request->conn;
    ensure(request->state == CONN_REQUEST_HELD && conn->first == request);
    deadline_clear(&conn->conns->holds, &request->hold);
    request->state = CONN_REQUEST_DONE;
    send_done(conn, 1);
    after_response(conn);
}
