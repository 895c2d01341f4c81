/* PUT /v1/groups/{group}/members/{member}: a worker's heartbeat.
 *
 * It becomes a request to the coordinator, which delays its response until the worker has something
 * to learn (a long poll). If the client disconnects, the long poll is ended early. */
#include "rpc/kafka/errors.h"
#include "server/http/conn/http_conn.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/limits.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"
#include "server/workers/handlers.h"
#include "server/workers/heartbeat_encode.h"

/* A response with more shards is encoded in a task. */
enum { SHORT_RESPONSE_ITEMS = 8 };
/* A heartbeat with more offsets is subject to write backpressure (dispatch_write()). */
enum { SHORT_HEARTBEAT_ITEMS = 500 };

/* It lives in the exchange's arena, and is the exchange's context. */
struct heartbeat {
    struct request req; /* must be the first field: on_responded() */
    struct exchange *exchange;
    struct decoded_heartbeat decoded;
    const struct worker_heartbeat_response *response; /* NULL: there is none yet */
    bool is_too_large; /* the response exceeds workers.queued.max.bytes */
    /* A call to the coordinator is running or scheduled. It still needs this struct, so the
     * exchange must not finish before it has returned. */
    bool is_calling;
    bool has_ended_long_poll;
};

/* ---- The response ---- */

static void write_response(struct exchange *exchange, const void *unused)
{
    const struct heartbeat *heartbeat = exchange->context;
    (void)unused;
    json_writer_begin_object(&exchange->text);
    heartbeat_encode(exchange, &heartbeat->decoded, heartbeat->response);
    json_writer_end_object(&exchange->text);
    respond_written(exchange, HTTP_STATUS_OK, "application/json");
}

static struct span error_message(const struct heartbeat *heartbeat)
{
    if (!span_is_null(heartbeat->req.auth.denial)) {
        return heartbeat->req.auth.denial;
    }
    return heartbeat->response->error_message;
}

static bool has_short_response(const struct heartbeat *heartbeat)
{
    const struct worker_heartbeat_response *response = heartbeat->response;
    int32_t rejected = response->rejected_count + heartbeat->decoded.rejected_count;
    int32_t listed = response->shards_count + response->prepare_count + response->release_count;
    int32_t standby = response->standby_shards_count + response->standby_positions_count;
    return listed + standby + rejected <= SHORT_RESPONSE_ITEMS;
}

static void finish(struct heartbeat *heartbeat)
{
    struct exchange *exchange = heartbeat->exchange;
    int16_t error = heartbeat->response->error_code;
    exchange->on_disconnect = NULL;

    if (heartbeat->is_too_large) {
        reject_memory_limit(exchange);
    } else if (error != KAFKA_NONE) {
        heartbeat_encode_error(exchange, error, error_message(heartbeat));
    } else if (has_short_response(heartbeat)) {
        write_response(exchange, NULL);
    } else {
        exchange_run_task(exchange, write_response); /* the task resumes the exchange */
        return;
    }
    exchange_resume(exchange);
}

/* ---- The long poll ---- */

static void advance(struct exchange *exchange);

static void no_work(void *data, struct yield *yield)
{
    (void)data;
    (void)yield;
}

static void end_long_poll(void *data, bool is_whole)
{
    struct heartbeat *heartbeat = data;
    (void)is_whole;
    heartbeat->has_ended_long_poll = true;
    if (heartbeat->response == NULL) {
        driver_end_long_poll(&heartbeat->exchange->server->driver, &heartbeat->req);
    }
    heartbeat->is_calling = false;
    advance(heartbeat->exchange);
}

/* Runs after each event: a call to the coordinator has returned, the coordinator has responded, or
 * the client has disconnected. */
static void advance(struct exchange *exchange)
{
    static const struct task_kind ending = {.work = no_work, .done = end_long_poll};
    struct heartbeat *heartbeat = exchange->context;
    if (heartbeat->is_calling) {
        return;
    }
    if (heartbeat->response != NULL) {
        finish(heartbeat);
        return;
    }
    if (exchange->conn->has_hung_up && !heartbeat->has_ended_long_poll) {
        /* In a task, because thousands of clients may disconnect in one iteration of the loop. */
        heartbeat->is_calling = true;
        scheduler_add_for(&exchange->server->dispatch.scheduler, exchange->conn->client.bytes,
                          &ending, heartbeat);
    }
}

static void on_responded(struct request *req, const void *response)
{
    struct heartbeat *heartbeat = (struct heartbeat *)req;
    heartbeat->response = response;
    if (!exchange_charge(heartbeat->exchange)) {
        heartbeat->is_too_large = true;
    }
    advance(heartbeat->exchange);
}

/* ---- The request ---- */

/* The coordinator may respond before this returns. */
static void submit(struct heartbeat *heartbeat)
{
    static const struct worker_heartbeat_response stopped = {.error_code = KAFKA_NOT_COORDINATOR};
    struct server *server = heartbeat->exchange->server;
    struct worker_heartbeat_request *body = &heartbeat->decoded.req;
    heartbeat->req = exchange_new_call(heartbeat->exchange, WORKER_REQUEST_WorkerHeartbeat, body);
    heartbeat->req.responded = on_responded;

    if (server->stop_phase != STOP_RUNNING) {
        on_responded(&heartbeat->req, &stopped);
    } else if (body->offsets_count + body->finished_count > SHORT_HEARTBEAT_ITEMS) {
        dispatch_write(&server->dispatch, &heartbeat->req);
    } else {
        driver_request(&server->driver, &heartbeat->req);
    }
}

/* Responds with an error if the body is invalid. */
static void decode(struct exchange *exchange, const void *unused)
{
    (void)unused;
    struct heartbeat *heartbeat = arena_alloc(&exchange->arena, sizeof *heartbeat);
    heartbeat->exchange = exchange;
    exchange->context = heartbeat;
    heartbeat_decode(exchange, &heartbeat->decoded);
}

static void start(struct exchange *exchange)
{
    struct heartbeat *heartbeat = exchange->context;
    /* A long poll lasts for seconds, and needs only the decoded copy. */
    exchange_drop_body(exchange);
    exchange->is_suspended = true;
    exchange->on_disconnect = advance;

    heartbeat->is_calling = true;
    submit(heartbeat);
    heartbeat->is_calling = false;
    advance(exchange);
}

void heartbeat_begin(struct exchange *exchange)
{
    if (exchange->body.len > HTTP_SHORT_BODY_BYTES) {
        exchange_defer(exchange, decode, start);
        return;
    }
    decode(exchange, NULL);
    if (!exchange->has_responded) {
        start(exchange);
    }
}
