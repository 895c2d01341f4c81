/* Each attempt goes through these steps:
 *
 *   pick a broker -> acquire a session -> encode -> await the response -> decode -> check
 *
 * Retries and failures go through the timer, so that done() never runs inside a broker_pool. */
#include "server/gateway/client/kafka_request.h"

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/deadline.h"
#include "server/core/containers/key_hash.h"
#include "server/gateway/client/kafka_client_state.h"
#include "server/gateway/client/response_errors.h"
#include "server/system/tasks/lazy_free.h"

enum target { TO_ANY, TO_BROKER, TO_COORDINATOR };

struct pending_request {
    struct kafka_request req; /* must be the first field */
    struct kafka_client *kafka;
    uv_loop_t *loop;
    enum target to;
    struct span group;
    kafka_request_done *done;
    void *ctx;
    int64_t due_ms, backoff_ms;
    uv_timer_t timer;
    bool is_closed; /* the timer is closed; freed once no task uses it */

    /* The current attempt. */
    struct kafka_request *lookup; /* FindCoordinator in flight, or NULL */
    struct pool_waiter waiter;
    struct endpoint at;
    struct broker_session *session;
    struct request_codec codec;
    struct scheduler_task *task; /* NULL: none */
    bool is_cancelled;           /* the task was cancelled */
    struct buf frame;            /* of the request, and then of the response */
    struct arena structs;        /* of the response */
    enum codec_error error;
    struct response_errors errors;
};

static void begin_attempt(uv_timer_t *timer);

static int64_t clock_ms(const struct pending_request *pending)
{
    return (int64_t)uv_now(pending->loop);
}

static struct pending_request *from_waiter(struct pool_waiter *waiter)
{
    return container_of(waiter, struct pending_request, waiter);
}

static void log_error(struct pending_request *pending, enum upstream_error error, const char *what)
{
    char detail[200];
    snprintf(detail, sizeof detail, "%s: %s", pending->codec.api->name, what);
    upstream_error_log(&pending->kafka->conns.hints, clock_ms(pending), error, &pending->at,
                       detail);
}

/* ---- Ending an attempt ---- */

/* With a zero timeout, libuv would run a whole chain of failures in one loop iteration. */
static void call_after(struct pending_request *pending, int64_t ms, uv_timer_cb then)
{
    ensure(uv_timer_start(&pending->timer, then, (uint64_t)max(ms, 1), 0) == 0);
}

static void cancel_attempt(struct pending_request *pending)
{
    broker_pool_release(&pending->waiter);
    if (pending->task != NULL && !pending->is_cancelled) {
        pending->is_cancelled = true;
        scheduler_cancel(pending->kafka->scheduler, pending->task);
    }
    if (pending->lookup != NULL) {
        kafka_request_free(pending->lookup);
        pending->lookup = NULL;
    }
}

static void complete(uv_timer_t *timer)
{
    struct pending_request *pending = timer->data;
    cancel_attempt(pending);
    uv_timer_stop(timer);
    if (pending->req.error != UPSTREAM_ERROR_NONE) {
        pending->req.response = NULL;
    }
    pending->done(pending->ctx, &pending->req);
}

static void fail(struct pending_request *pending, enum upstream_error error)
{
    pending->req.error = error;
    call_after(pending, 0, complete);
}

/* Returns the group's entry in the cache. It is valid for the group if it has [hash], which is
 * never 0. */
static struct kafka_client_coordinator *coordinator_of(const struct pending_request *pending,
                                                       uint32_t *hash)
{
    uint64_t key = key_hash(pending->group);
    *hash = (uint32_t)(key >> 32) | 1;
    return &pending->kafka->coordinators[key % KAFKA_CLIENT_COORDINATORS];
}

static void retry(struct pending_request *pending, enum upstream_error error)
{
    /* The coordinator may have moved, so the next attempt looks it up again. */
    if (pending->to == TO_COORDINATOR) {
        uint32_t hash;
        coordinator_of(pending, &hash)->hash = 0;
    }

    pending->req.error = error;
    pending->req.backoff_budget_ms -= pending->backoff_ms;
    bool has_time = clock_ms(pending) + pending->backoff_ms < pending->due_ms &&
                    pending->req.backoff_budget_ms >= 0;
    if (has_time) {
        call_after(pending, pending->backoff_ms, begin_attempt);
    } else {
        call_after(pending, 0, complete);
    }

    /* Only the first retry is immediate. */
    pending->backoff_ms =
        pending->backoff_ms == 0 ? KAFKA_CLIENT_BACKOFF_MS_MIN : 2 * pending->backoff_ms;
    pending->backoff_ms = min(pending->backoff_ms, KAFKA_CLIENT_BACKOFF_MS_MAX);
}

static void check_response(struct pending_request *pending)
{
    if (pending->error != CODEC_OK) {
        enum upstream_error error =
            pending->error == CODEC_LIMIT ? UPSTREAM_ERROR_TOO_LARGE : UPSTREAM_ERROR_PROTOCOL;
        log_error(pending, error, "malformed response");
        fail(pending, error);
    } else if (pending->to == TO_COORDINATOR && pending->errors.not_coordinator != 0) {
        retry(pending, UPSTREAM_ERROR_NO_BROKER);
    } else {
        if (pending->errors.denied != 0) {
            log_error(pending, UPSTREAM_ERROR_DENIED, kafka_error_name(pending->errors.denied));
        }
        pending->req.error = UPSTREAM_ERROR_NONE;
        complete(&pending->timer);
    }
}

/* ---- Encoding and decoding ---- */

static void destroy(struct pending_request *pending)
{
    lazy_free_buf(pending->loop, &pending->frame);
    lazy_free_arena(pending->loop, &pending->structs);
    lazy_free_arena(pending->loop, &pending->req.arena);
    free(pending);
}

/* Returns whether the attempt continues. */
static bool end_task(struct pending_request *pending, bool is_complete)
{
    bool continues = is_complete && !pending->is_cancelled;
    pending->task = NULL;
    pending->is_cancelled = false;
    if (pending->is_closed) {
        destroy(pending);
    }
    return continues;
}

static void on_yield(void *data)
{
    (void)data;
}

static void encode(void *data, struct yield *yield)
{
    struct pending_request *pending = data;
    request_codec_write(&pending->codec, pending->req.request, &pending->frame, yield);
}

/* A short request timeout must not mark the broker as unreachable. */
static void on_encoded(void *data, bool is_complete)
{
    struct pending_request *pending = data;
    if (end_task(pending, is_complete)) {
        int64_t ms = pending->session->conns->config->gateway_request_ms;
        pending->req.unanswered++;
        broker_session_send(pending->session, &pending->frame, max(pending->req.timeout_ms, ms));
    }
}

static void decode(void *data, struct yield *yield)
{
    struct pending_request *pending = data;
    pending->errors = (struct response_errors){0};
    pending->error = request_codec_read(&pending->codec, buf_span(&pending->frame),
                                        &pending->structs, &pending->req.response, yield);
    if (pending->error == CODEC_OK) {
        response_errors_collect(&pending->errors, pending->codec.api->response(),
                                pending->req.response, yield);
    }
}

static void on_decoded(void *data, bool is_complete)
{
    if (end_task(data, is_complete)) {
        check_response(data);
    }
}

/* ---- Pool callbacks ---- */

static bool on_granted(struct pool_waiter *waiter, struct broker_session *session)
{
    static const struct task_kind encoding = {encode, on_yield, on_encoded};
    struct pending_request *pending = from_waiter(waiter);
    struct kafka_request *req = &pending->req;
    int row = pending->codec.api->row;
    req->version = (int16_t)min(session->versions.of[row].max, req->max_version);
    int lowest_version = max(session->versions.of[row].min, req->min_version);
    if (!session->versions.of[row].is_supported || req->version < lowest_version) {
        log_error(pending, UPSTREAM_ERROR_VERSION, "the broker supports no compatible API version");
        fail(pending, UPSTREAM_ERROR_VERSION);
        return false;
    }
    pending->session = session;
    pending->codec.version = req->version;
    pending->codec.correlation_id = ++session->last_id;
    pending->task = scheduler_add(pending->kafka->scheduler, &encoding, pending);
    return true;
}

static void on_ended(struct pool_waiter *waiter, enum upstream_error error, struct buf *frame)
{
    static const struct task_kind decoding = {decode, on_yield, on_decoded};
    struct pending_request *pending = from_waiter(waiter);
    if (error == UPSTREAM_ERROR_NONE) {
        pending->req.unanswered--;
        pending->frame = *frame;
        *frame = BUF_EMPTY;
        pending->task = scheduler_add(pending->kafka->scheduler, &decoding, pending);
        return;
    }
    cancel_attempt(pending);
    /* A response that is too large would be so again. */
    if (pending->to == TO_BROKER || error == UPSTREAM_ERROR_TOO_LARGE) {
        fail(pending, error);
    } else {
        retry(pending, error);
    }
}

/* ---- Starting an attempt ---- */

static void acquire(struct pending_request *pending, struct broker_pool *pool)
{
    pending->at = pool->at;
    pending->req.broker_id = pool->id;
    broker_pool_acquire(pool, &pending->waiter);
}

/* Returns false if the response names no valid coordinator. */
static bool read_address(const struct find_coordinator_response *found, struct endpoint *at)
{
    if (found->error_code != KAFKA_NONE || found->node_id < 0) {
        return false;
    }
    if (found->port <= 0 || found->port > UINT16_MAX) {
        return false;
    }
    if (endpoint_parse_host(found->host, at) != NULL) {
        return false;
    }
    at->port = (uint16_t)found->port;
    return true;
}

static void on_coordinator(void *ctx, struct kafka_request *lookup)
{
    struct pending_request *pending = ctx;
    const struct find_coordinator_response *found = lookup->response;
    struct endpoint at = {0};
    uint32_t hash;
    pending->lookup = NULL;
    if (found == NULL && lookup->error == UPSTREAM_ERROR_TIMEOUT) {
        retry(pending, UPSTREAM_ERROR_TIMEOUT);
    } else if (found == NULL) {
        fail(pending, lookup->error);
    } else if (((struct pending_request *)lookup)->errors.denied != 0) {
        fail(pending, UPSTREAM_ERROR_DENIED);
    } else if (!read_address(found, &at)) {
        retry(pending, UPSTREAM_ERROR_NO_BROKER);
    } else {
        struct kafka_client_coordinator *known = coordinator_of(pending, &hash);
        *known = (struct kafka_client_coordinator){hash, found->node_id};
        struct broker_pool *pool = kafka_client_find_or_add(pending->kafka, found->node_id, &at);
        acquire(pending, pool);
    }
    kafka_request_free(lookup);
}

static void find_coordinator(struct pending_request *pending)
{
    uint32_t hash;
    const struct kafka_client_coordinator *known = coordinator_of(pending, &hash);
    struct broker_pool *pool = NULL;
    if (known->hash == hash) {
        pool = kafka_client_find(pending->kafka, known->broker_id);
    }
    if (pool != NULL) {
        acquire(pending, pool);
        return;
    }
    pending->lookup = kafka_request_new(pending->kafka, API_FindCoordinator);
    pending->lookup->max_version = 3; /* the last with one key */
    /* Time out early to try another broker. Each attempt gets more time. */
    int64_t began_ms = pending->due_ms - pending->req.timeout_ms;
    pending->lookup->timeout_ms = KAFKA_CLIENT_STUCK_MS + clock_ms(pending) - began_ms;
    struct find_coordinator_request *request = pending->lookup->request;
    request->key = arena_copy(&pending->lookup->arena, pending->group);
    kafka_request_send_any(pending->lookup, on_coordinator, pending);
}

static void on_timeout(uv_timer_t *timer)
{
    struct pending_request *pending = timer->data;
    bool has_chosen_broker = pending->at.port != 0;
    if (has_chosen_broker) {
        log_error(pending, UPSTREAM_ERROR_TIMEOUT, "the request timed out");
    }
    pending->req.error = UPSTREAM_ERROR_TIMEOUT;
    complete(timer);
}

static void begin_attempt(uv_timer_t *timer)
{
    struct pending_request *pending = timer->data;
    if (pending->task != NULL) { /* the previous attempt's task still uses the frame */
        call_after(pending, 0, begin_attempt);
        return;
    }
    lazy_free_buf(pending->loop, &pending->frame);
    lazy_free_arena(pending->loop, &pending->structs);
    pending->session = NULL;
    call_after(pending, pending->due_ms - clock_ms(pending), on_timeout);
    if (pending->to == TO_COORDINATOR) {
        find_coordinator(pending);
        return;
    }

    struct broker_pool *pool;
    if (pending->to == TO_ANY) {
        pool = kafka_client_any(pending->kafka);
    } else {
        pool = kafka_client_find(pending->kafka, pending->req.broker_id);
    }
    if (pool == NULL) {
        fail(pending, UPSTREAM_ERROR_NO_BROKER);
    } else if (pool->status.error != UPSTREAM_ERROR_NONE) {
        fail(pending, pool->status.error);
    } else {
        acquire(pending, pool);
    }
}

static void begin(struct kafka_request *req, enum target to, kafka_request_done *done, void *ctx)
{
    struct pending_request *pending = (struct pending_request *)req;
    ensure(pending->done == NULL);
    pending->to = to;
    pending->done = done;
    pending->ctx = ctx;
    pending->due_ms = clock_ms(pending) + req->timeout_ms;
    begin_attempt(&pending->timer);
}

void kafka_request_send_any(struct kafka_request *req, kafka_request_done *done, void *ctx)
{
    begin(req, TO_ANY, done, ctx);
}

void kafka_request_send(struct kafka_request *req,
                        int32_t broker_id,
                        kafka_request_done *done,
                        void *ctx)
{
    req->broker_id = broker_id;
    begin(req, TO_BROKER, done, ctx);
}

void kafka_request_send_coordinator(struct kafka_request *req,
                                    struct span group,
                                    kafka_request_done *done,
                                    void *ctx)
{
    ((struct pending_request *)req)->group = arena_copy(&req->arena, group);
    begin(req, TO_COORDINATOR, done, ctx);
}

bool kafka_request_is_stalled(const struct kafka_request *req)
{
    const struct pending_request *pending = (const struct pending_request *)req;
    if (pending->lookup != NULL) {
        return kafka_request_is_stalled(pending->lookup);
    }
    return pending->waiter.pool != NULL && broker_pool_is_unresponsive(pending->waiter.pool);
}

struct kafka_request *kafka_request_new(struct kafka_client *kafka, enum api_key key)
{
    const struct api *api = api_find((int)key);
    struct broker_conns *conns = &kafka->conns;
    struct pending_request *pending = memory_alloc(sizeof *pending);
    *pending = (struct pending_request){.req = {.min_version = api->min_version,
                                                .max_version = api->max_version,
                                                .timeout_ms = conns->config->gateway_request_ms,
                                                .backoff_budget_ms = INT64_MAX,
                                                .broker_id = -1},
                                        .kafka = kafka,
                                        .loop = conns->loop,
                                        .waiter = {.granted = on_granted, .ended = on_ended},
                                        .codec.api = api};
    arena_init(&pending->req.arena, SIZE_MAX);
    arena_init(&pending->structs,
               KAFKA_CLIENT_STRUCTS_FACTOR * (size_t)conns->config->gateway_response_bytes_max);
    pending->req.request = codec_new(&pending->req.arena, api->request(), 1);
    ensure(uv_timer_init(pending->loop, &pending->timer) == 0);
    pending->timer.data = pending;
    return &pending->req;
}

static void on_closed(uv_handle_t *timer)
{
    struct pending_request *pending = timer->data;
    pending->is_closed = true;
    if (pending->task == NULL) {
        destroy(pending);
    }
}

void kafka_request_free(struct kafka_request *req)
{
    struct pending_request *pending = (struct pending_request *)req;
    cancel_attempt(pending);
    uv_close((uv_handle_t *)&pending->timer, on_closed);
}
