/* PUT /v1/groups/{group}/members/{member} (one heartbeat) and PUT /v1/heartbeats (a batch).
 *
 * Each heartbeat becomes a long-polling coordinator request. Once one of a batch completes, or the
 * client disconnects, the others are expedited. Submitting or expediting one heartbeat is a step.
 * Each step after the first is a scheduler task, so a large batch does not block the event loop. */
#include "rpc/kafka/errors.h"
#include "server/http/conn/http_conn.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/limits.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/server.h"
#include "server/workers/handlers.h"
#include "server/workers/heartbeat_encode.h"
#include "server/workers/limits.h"

/* A response with more shards is encoded in a task. */
enum { SHORT_RESPONSE_ITEMS = 8 };
/* A heartbeat with more offsets is subject to write backpressure (dispatch_write()). */
enum { SHORT_HEARTBEAT_ITEMS = 500 };

struct heartbeat {
    struct request req; /* must be the first field: on_responded() */
    struct heartbeat_batch *batch;
    struct decoded_heartbeat request;
    const struct worker_heartbeat_response *response; /* NULL: there is none yet */
};

/* The heartbeats of one HTTP request. */
struct heartbeat_batch {
    struct exchange *exchange;
    bool is_list;
    bool is_too_large; /* the responses exceed workers.queued.max.bytes */
    bool is_stepping;  /* a step is running or scheduled */
    size_t count;
    size_t sent;
    size_t expedited;
    size_t completed;
    struct heartbeat heartbeats[];
};

/* ---- The response ---- */

static struct span message_of(const struct heartbeat *heartbeat)
{
    return span_is_null(heartbeat->req.denial) ? heartbeat->response->error_message
                                               : heartbeat->req.denial;
}

static void write_response(struct exchange *exchange, const void *unused)
{
    const struct heartbeat_batch *batch = exchange->context;
    struct buf *out = &exchange->text;
    (void)unused;
    if (batch->is_list) {
        json_writer_begin_object(out);
        json_writer_set_array(out, "responses");
    }
    for (const struct heartbeat *heartbeat = batch->heartbeats;
         heartbeat < batch->heartbeats + batch->count; heartbeat++) {
        json_writer_begin_object(out);
        if (batch->is_list) {
            json_writer_set_number(out, "status",
                                   heartbeat_encode_status(heartbeat->response->error_code));
        }
        heartbeat_encode(exchange, &heartbeat->request, heartbeat->response, message_of(heartbeat));
        json_writer_end_object(out);
    }
    if (batch->is_list) {
        buf_put_u8(out, ']');
        json_writer_end_object(out);
    }
    respond_written(exchange, 200, "application/json");
}

static void finish(struct heartbeat_batch *batch)
{
    struct exchange *exchange = batch->exchange;
    int64_t items = 0;
    if (batch->is_too_large) {
        reject_memory_limit(exchange);
        exchange_resume(exchange);
        return;
    }
    for (const struct heartbeat *heartbeat = batch->heartbeats;
         heartbeat < batch->heartbeats + batch->count; heartbeat++) {
        const struct worker_heartbeat_response *response = heartbeat->response;
        int16_t error = response->error_code;
        if (batch->is_list ? error == KAFKA_NOT_COORDINATOR : error != KAFKA_NONE) {
            heartbeat_encode_error(exchange, error, message_of(heartbeat));
            exchange_resume(exchange);
            return;
        }
        items += response->shards_count + response->release_count + response->rejected_count +
                 heartbeat->request.rejected_count;
    }
    if (items > SHORT_RESPONSE_ITEMS) {
        exchange_run_task(exchange, write_response);
    } else {
        write_response(exchange, NULL);
        exchange_resume(exchange);
    }
}

/* ---- Steps ---- */

static void advance(struct exchange *exchange);

static void on_responded(struct request *req, const void *response)
{
    struct heartbeat *heartbeat = (struct heartbeat *)req;
    struct heartbeat_batch *batch = heartbeat->batch;
    struct exchange *exchange = batch->exchange;
    heartbeat->response = response;
    batch->completed++;
    if (!exchange_charge(exchange) ||
        (batch->is_list &&
         exchange->charged_bytes > exchange->port->options.queued_bytes_per_ip_max)) {
        batch->is_too_large = true;
        batch->count = batch->sent;
    }
    advance(exchange);
}

static void submit(struct heartbeat_batch *batch, struct heartbeat *heartbeat)
{
    static const struct worker_heartbeat_response stopped = {.error_code = KAFKA_NOT_COORDINATOR};
    struct server *server = batch->exchange->server;
    heartbeat->batch = batch;
    heartbeat->req =
        exchange_new_call(batch->exchange, WORKER_REQUEST_WorkerHeartbeat, &heartbeat->request.req);
    heartbeat->req.responded = on_responded;
    const struct worker_heartbeat_request *request = &heartbeat->request.req;
    if (server->stop_phase != STOP_RUNNING) {
        on_responded(&heartbeat->req, &stopped);
    } else if (request->offsets_count + request->finished_count > SHORT_HEARTBEAT_ITEMS) {
        dispatch_write(&server->dispatch, &heartbeat->req);
    } else {
        driver_request(&server->driver, &heartbeat->req);
    }
}

static void step(void *data, bool is_whole)
{
    struct heartbeat_batch *batch = data;
    (void)is_whole;
    if (batch->sent < batch->count) {
        submit(batch, &batch->heartbeats[batch->sent++]);
    } else if (batch->expedited < batch->count) {
        struct driver *driver = &batch->exchange->server->driver;
        struct heartbeat *heartbeat = &batch->heartbeats[batch->expedited++];
        if (heartbeat->response == NULL) {
            driver_end_long_poll(driver, &heartbeat->req);
        }
    }
    batch->is_stepping = false;
    advance(batch->exchange);
}

static void no_work(void *data, struct yield *yield)
{
    (void)data;
    (void)yield;
}

static void advance(struct exchange *exchange)
{
    static const struct task_kind stepping = {.work = no_work, .done = step};
    struct heartbeat_batch *batch = exchange->context;
    bool is_due = batch->completed > 0 || exchange->conn->has_hung_up;
    if (batch->is_stepping) {
        return;
    }
    if (batch->completed == batch->count) {
        exchange->on_disconnect = NULL;
        finish(batch);
    } else if (batch->sent < batch->count || (is_due && batch->expedited < batch->count)) {
        batch->is_stepping = true;
        scheduler_add_for(&exchange->server->dispatch.scheduler, exchange->principal->address,
                          &stepping, batch);
    }
}

/* ---- The request ---- */

static void read_batch(struct exchange *exchange, const void *unused)
{
    bool is_list = span_is_null(exchange->parts[0]);
    const json_t *list = json_object_get(exchange->json, "heartbeats");
    size_t count = is_list ? json_array_size(list) : 1;
    (void)unused;
    if (is_list && !body_has_only(exchange, exchange->json, "heartbeats")) {
        return;
    }
    if (count < 1 || count > WORKERS_HEARTBEATS) {
        respond_error(exchange, 400, KAFKA_INVALID_REQUEST,
                      "The field \"heartbeats\" must be an array of 1 to %d heartbeats.",
                      WORKERS_HEARTBEATS);
        return;
    }
    struct heartbeat_batch *batch =
        arena_alloc(&exchange->arena, sizeof *batch + count * sizeof batch->heartbeats[0]);
    *batch = (struct heartbeat_batch){
        .exchange = exchange, .is_list = is_list, .is_stepping = true, .count = count};
    exchange->context = batch;
    for (size_t i = 0; i < count && !exchange->has_responded; i++) {
        json_t *json = is_list ? json_array_get(list, i) : exchange->json;
        heartbeat_decode(exchange, json, is_list, &batch->heartbeats[i].request);
    }
}

static void start_batch(struct exchange *exchange)
{
    exchange_drop_body(exchange);
    exchange->is_suspended = true;
    exchange->on_disconnect = advance;
    step(exchange->context, true);
}

void heartbeats_begin(struct exchange *exchange)
{
    if (exchange->body.len > HTTP_SHORT_BODY_BYTES) {
        exchange_defer(exchange, read_batch, start_batch);
        return;
    }
    read_batch(exchange, NULL);
    if (!exchange->has_responded) {
        start_batch(exchange);
    }
}
