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

static int64_t clock_ms(const struct pending_request *r)
{
    return (int64_t)uv_now(r->loop);
}

static struct pending_request *from_waiter(struct pool_waiter *waiter)
{
    return (struct pending_request *)(void *)((char *)waiter -
                                              offsetof(struct pending_request, waiter));
}

static void log_error(struct pending_request *r, enum upstream_error error, const char *what)
{
    char detail[200];
    snprintf(detail, sizeof detail, "%s: %s", r->codec.api->name, what);
    upstream_error_log(&r->kafka->conns.hints, clock_ms(r), error, &r->at, detail);
}

/* ---- Ending an attempt ---- */

/* With a zero timeout, libuv would run a whole chain of failures in one loop iteration. */
static void call_after(struct pending_request *r, int64_t ms, uv_timer_cb then)
{
    ensure(uv_timer_start(&r->timer, then, ms < 1 ? 1 : (uint64_t)ms, 0) == 0);
}

static void cancel_attempt(struct pending_request *r)
{
    broker_pool_release(&r->waiter);
    if (r->task != NULL && !r->is_cancelled) {
        r->is_cancelled = true;
        scheduler_cancel(r->kafka->scheduler, r->task);
    }
    if (r->lookup != NULL) {
        kafka_request_free(r->lookup);
        r->lookup = NULL;
    }
}

static void complete(uv_timer_t *timer)
{
    struct pending_request *r = timer->data;
    cancel_attempt(r);
    uv_timer_stop(timer);
    r->req.response = r->req.error == UPSTREAM_ERROR_NONE ? r->req.response : NULL;
    r->done(r->ctx, &r->req);
}

static void fail(struct pending_request *r, enum upstream_error error)
{
    r->req.error = error;
    call_after(r, 0, complete);
}

static struct kafka_client_coordinator *coordinator_of(const struct pending_request *r,
                                                       uint32_t *hash)
{
    uint64_t key = key_hash(r->group);
    *hash = (uint32_t)(key >> 32) | 1;
    return &r->kafka->coordinators[key % KAFKA_CLIENT_COORDINATORS];
}

static void retry(struct pending_request *r, enum upstream_error error)
{
    uint32_t hash;
    if (r->to == TO_COORDINATOR) {
        coordinator_of(r, &hash)->hash = 0;
    }
    r->req.error = error;
    r->req.backoff_budget_ms -= r->backoff_ms;
    bool has_time = clock_ms(r) + r->backoff_ms < r->due_ms && r->req.backoff_budget_ms >= 0;
    call_after(r, has_time ? r->backoff_ms : 0, has_time ? begin_attempt : complete);
    r->backoff_ms = r->backoff_ms == 0 ? KAFKA_CLIENT_BACKOFF_MS_MIN : 2 * r->backoff_ms;
    r->backoff_ms = min(r->backoff_ms, KAFKA_CLIENT_BACKOFF_MS_MAX);
}

static void check_response(struct pending_request *r)
{
    if (r->error != CODEC_OK) {
        enum upstream_error error =
            r->error == CODEC_LIMIT ? UPSTREAM_ERROR_TOO_LARGE : UPSTREAM_ERROR_PROTOCOL;
        log_error(r, error, "malformed response");
        fail(r, error);
    } else if (r->to == TO_COORDINATOR && r->errors.not_coordinator != 0) {
        retry(r, UPSTREAM_ERROR_NO_BROKER);
    } else {
        if (r->errors.denied != 0) {
            log_error(r, UPSTREAM_ERROR_DENIED, kafka_error_name(r->errors.denied));
        }
        r->req.error = UPSTREAM_ERROR_NONE;
        complete(&r->timer);
    }
}

/* ---- Encoding and decoding ---- */

static void destroy(struct pending_request *r)
{
    lazy_free_buf(r->loop, &r->frame);
    lazy_free_arena(r->loop, &r->structs);
    lazy_free_arena(r->loop, &r->req.arena);
    free(r);
}

/* Returns whether the attempt continues. */
static bool end_task(struct pending_request *r, bool is_complete)
{
    bool continues = is_complete && !r->is_cancelled;
    r->task = NULL;
    r->is_cancelled = false;
    if (r->is_closed) {
        destroy(r);
    }
    return continues;
}

static void on_yield(void *data)
{
    (void)data;
}

static void encode(void *data, struct yield *yield)
{
    struct pending_request *r = data;
    request_codec_write(&r->codec, r->req.request, &r->frame, yield);
}

/* A short request timeout must not mark the broker as unreachable. */
static void on_encoded(void *data, bool is_complete)
{
    struct pending_request *r = data;
    if (end_task(r, is_complete)) {
        int64_t ms = r->session->conns->config->gateway_request_ms;
        r->req.unanswered++;
        broker_session_send(r->session, &r->frame, max(r->req.timeout_ms, ms));
    }
}

static void decode(void *data, struct yield *yield)
{
    struct pending_request *r = data;
    r->errors = (struct response_errors){0};
    r->error =
        request_codec_read(&r->codec, buf_span(&r->frame), &r->structs, &r->req.response, yield);
    if (r->error == CODEC_OK) {
        response_errors_collect(&r->errors, r->codec.api->response(), r->req.response, yield);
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
    struct pending_request *r = from_waiter(waiter);
    struct kafka_request *req = &r->req;
    int row = r->codec.api->row;
    int16_t max = session->versions.of[row].max;
    req->version = (int16_t)min(max, req->max_version);
    if (!session->versions.of[row].is_supported || req->version < req->min_version ||
        req->version < session->versions.of[row].min) {
        log_error(r, UPSTREAM_ERROR_VERSION, "the broker supports no compatible API version");
        fail(r, UPSTREAM_ERROR_VERSION);
        return false;
    }
    r->session = session;
    r->codec.version = req->version;
    r->codec.correlation_id = ++session->last_id;
    r->task = scheduler_add(r->kafka->scheduler, &encoding, r);
    return true;
}

static void on_ended(struct pool_waiter *waiter, enum upstream_error error, struct buf *frame)
{
    static const struct task_kind decoding = {decode, on_yield, on_decoded};
    struct pending_request *r = from_waiter(waiter);
    if (error == UPSTREAM_ERROR_NONE) {
        r->req.unanswered--;
        r->frame = *frame;
        *frame = BUF_EMPTY;
        r->task = scheduler_add(r->kafka->scheduler, &decoding, r);
        return;
    }
    cancel_attempt(r);
    (r->to == TO_BROKER || error == UPSTREAM_ERROR_TOO_LARGE ? fail : retry)(r, error);
}

/* ---- Starting an attempt ---- */

static void acquire(struct pending_request *r, struct broker_pool *pool)
{
    r->at = pool->at;
    r->req.broker_id = pool->id;
    broker_pool_acquire(pool, &r->waiter);
}

static void on_coordinator(void *ctx, struct kafka_request *lookup)
{
    struct pending_request *r = ctx;
    const struct find_coordinator_response *found = lookup->response;
    struct endpoint at = {0};
    uint32_t hash;
    r->lookup = NULL;
    if (found == NULL && lookup->error == UPSTREAM_ERROR_TIMEOUT) {
        retry(r, UPSTREAM_ERROR_TIMEOUT);
    } else if (found == NULL) {
        fail(r, lookup->error);
    } else if (((struct pending_request *)lookup)->errors.denied != 0) {
        fail(r, UPSTREAM_ERROR_DENIED);
    } else if (found->error_code != KAFKA_NONE || found->node_id < 0 || found->port <= 0 ||
               found->port > UINT16_MAX || endpoint_parse_host(found->host, &at) != NULL) {
        retry(r, UPSTREAM_ERROR_NO_BROKER);
    } else {
        struct kafka_client_coordinator *known = coordinator_of(r, &hash);
        *known = (struct kafka_client_coordinator){hash, found->node_id};
        at.port = (uint16_t)found->port;
        acquire(r, kafka_client_find_or_add(r->kafka, found->node_id, &at));
    }
    kafka_request_free(lookup);
}

static void find_coordinator(struct pending_request *r)
{
    uint32_t hash;
    const struct kafka_client_coordinator *known = coordinator_of(r, &hash);
    struct broker_pool *pool =
        known->hash == hash ? kafka_client_find(r->kafka, known->broker_id) : NULL;
    if (pool != NULL) {
        acquire(r, pool);
        return;
    }
    r->lookup = kafka_request_new(r->kafka, API_FindCoordinator);
    r->lookup->max_version = 3; /* the last with one key */
    /* Time out early to try another broker. Each attempt gets more time. */
    r->lookup->timeout_ms = KAFKA_CLIENT_STUCK_MS + clock_ms(r) - (r->due_ms - r->req.timeout_ms);
    ((struct find_coordinator_request *)r->lookup->request)->key =
        arena_copy(&r->lookup->arena, r->group);
    kafka_request_send_any(r->lookup, on_coordinator, r);
}

static void on_timeout(uv_timer_t *timer)
{
    struct pending_request *r = timer->data;
    if (r->at.port != 0) {
        log_error(r, UPSTREAM_ERROR_TIMEOUT, "the request timed out");
    }
    r->req.error = UPSTREAM_ERROR_TIMEOUT;
    complete(timer);
}

static void begin_attempt(uv_timer_t *timer)
{
    struct pending_request *r = timer->data;
    if (r->task != NULL) { /* the previous attempt's task still uses the frame */
        call_after(r, 0, begin_attempt);
        return;
    }
    lazy_free_buf(r->loop, &r->frame);
    lazy_free_arena(r->loop, &r->structs);
    r->session = NULL;
    call_after(r, r->due_ms - clock_ms(r), on_timeout);
    if (r->to == TO_COORDINATOR) {
        find_coordinator(r);
        return;
    }
    struct broker_pool *pool = r->to == TO_ANY ? kafka_client_any(r->kafka)
                                               : kafka_client_find(r->kafka, r->req.broker_id);
    if (pool == NULL || pool->status.error != UPSTREAM_ERROR_NONE) {
        fail(r, pool == NULL ? UPSTREAM_ERROR_NO_BROKER : pool->status.error);
    } else {
        acquire(r, pool);
    }
}

static void begin(struct kafka_request *req, enum target to, kafka_request_done *done, void *ctx)
{
    struct pending_request *r = (struct pending_request *)req;
    ensure(r->done == NULL);
    r->to = to;
    r->done = done;
    r->ctx = ctx;
    r->due_ms = clock_ms(r) + req->timeout_ms;
    begin_attempt(&r->timer);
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
    const struct pending_request *r = (const struct pending_request *)req;
    r = r->lookup != NULL ? (const struct pending_request *)r->lookup : r;
    return r->waiter.pool != NULL && broker_pool_is_unresponsive(r->waiter.pool);
}

struct kafka_request *kafka_request_new(struct kafka_client *kafka, enum api_key key)
{
    const struct api *api = api_find((int)key);
    struct broker_conns *conns = &kafka->conns;
    struct pending_request *r = memory_alloc(sizeof *r);
    *r = (struct pending_request){.req = {.min_version = api->min_version,
                                          .max_version = api->max_version,
                                          .timeout_ms = conns->config->gateway_request_ms,
                                          .backoff_budget_ms = INT64_MAX,
                                          .broker_id = -1},
                                  .kafka = kafka,
                                  .loop = conns->loop,
                                  .waiter = {.granted = on_granted, .ended = on_ended},
                                  .codec.api = api};
    arena_init(&r->req.arena, SIZE_MAX);
    arena_init(&r->structs,
               KAFKA_CLIENT_STRUCTS_FACTOR * (size_t)conns->config->gateway_response_bytes_max);
    r->req.request = codec_new(&r->req.arena, api->request(), 1);
    ensure(uv_timer_init(r->loop, &r->timer) == 0);
    r->timer.data = r;
    return &r->req;
}

static void on_closed(uv_handle_t *timer)
{
    struct pending_request *r = timer->data;
    r->is_closed = true;
    if (r->task == NULL) {
        destroy(r);
    }
}

void kafka_request_free(struct kafka_request *req)
{
    struct pending_request *r = (struct pending_request *)req;
    cancel_attempt(r);
    uv_close((uv_handle_t *)&r->timer, on_closed);
}
