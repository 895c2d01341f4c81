#include "server/http/exchange.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/http/auth/authz.h"
#include "server/http/conn/http_conn.h"
#include "server/http/inflight.h"
#include "server/http/limits.h"
#include "server/http/port_env.h"
#include "server/http/rate_limit.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/net/sources.h"
#include "server/system/entropy.h"
#include "server/system/tasks/lazy_free.h"

enum { METHOD_BYTES = 64, AGENT_BYTES = 255 };

static const char *copy_text(struct exchange *exchange, struct span text, size_t max)
{
    size_t len = min(text.len, max);
    char *copy = arena_alloc_raw(&exchange->arena, len + 1);
    if (len > 0) {
        memcpy(copy, text.data, len);
    }
    copy[len] = '\0';
    return copy;
}

struct exchange *exchange_new(struct http_conn *conn, const struct parser_part *head)
{
    /* The exchange lives in its own arena. */
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct exchange *exchange = arena_alloc(&arena, sizeof *exchange);
    exchange->arena = arena;

    exchange->server = conn->port->env.server;
    exchange->env = &conn->port->env;
    exchange->port = conn->port;
    exchange->conn = conn;
    exchange->client_host = conn->source->host;
    exchange->kafka_host = conn->source->kafka_host;
    exchange->principal = principal_hold(conn->anonymous);
    arena_init(&exchange->json_arena, SIZE_MAX);

    /* The head borrows from a read buffer, which the next read overwrites. */
    const char *target = copy_text(exchange, head->target, SIZE_MAX);
    exchange->target = span_of(target, head->target.len);
    exchange->method = copy_text(exchange, head->method, METHOD_BYTES);
    for (int i = 0; i < HEADERS_COUNT; i++) {
        if (!span_is_null(head->headers[i])) {
            size_t max_len = i == HEADER_USER_AGENT ? AGENT_BYTES : SIZE_MAX;
            exchange->headers[i] = copy_text(exchange, head->headers[i], max_len);
        }
    }
    const char *agent = exchange->headers[HEADER_USER_AGENT];
    exchange->agent = agent != NULL ? agent : "";
    exchange->began_ms = driver_now_ms(exchange->env->driver);
    return exchange;
}

static void set_charge(struct exchange *exchange, size_t bytes)
{
    /* If the charge shrinks, the unsigned difference wraps around, and adding it subtracts. */
    exchange->port->queued_bytes += bytes - exchange->charged_bytes;
    exchange->conn->source->queued_bytes += bytes - exchange->charged_bytes;
    exchange->charged_bytes = bytes;
}

void exchange_free(struct exchange *exchange)
{
    ensure(!exchange->is_suspended);
    if (exchange->has_backup) {
        exchange->env->backups->is_in_transit = false;
    }
    if (exchange->ended != NULL) {
        exchange->ended(exchange);
    }
    inflight_release(exchange);
    exchange_drop_body(exchange);
    set_charge(exchange, 0);
    buf_close(&exchange->scratch);
    principal_release(exchange->principal);
    lazy_free_buf(exchange->env->loop, &exchange->text);

    /* The arena is copied, because it frees the exchange that contains it. */
    struct arena arena = exchange->arena;
    lazy_free_arena(exchange->env->loop, &arena);
}

bool exchange_has_own_memory_limit(const struct exchange *exchange)
{
    bool is_sync = exchange->route != NULL && exchange->route->kind == ROUTE_SYNC;
    return is_sync && exchange->port->options.queued_bytes_max == SIZE_MAX;
}

bool exchange_charge(struct exchange *exchange)
{
    struct port *port = exchange->port;
    size_t bytes =
        exchange->body.cap + exchange->json_arena.held + exchange->arena.held + exchange->text.cap;
    if (bytes <= HTTP_CHUNK_BYTES) {
        set_charge(exchange, 0);
        return true;
    }
    set_charge(exchange, bytes);

    /* Its own bytes are left out, so that an exchange larger than the limit can still be served. */
    size_t others_bytes = port->queued_bytes - bytes;
    size_t same_address_bytes = exchange->conn->source->queued_bytes - bytes;
    if (exchange_has_own_memory_limit(exchange)) {
        return others_bytes < HTTP_SYNC_QUEUED_BYTES;
    }
    return others_bytes < port->options.queued_bytes_max &&
           same_address_bytes < port->options.queued_bytes_per_ip_max;
}

void exchange_drop_body(struct exchange *exchange)
{
    exchange->json = NULL;
    buf_close(&exchange->body);
    lazy_free_arena(exchange->env->loop, &exchange->json_arena);
    exchange_charge(exchange);
}

/* A backup may take any time, as long as each chunk comes in time. */
void exchange_on_progress(const struct exchange *exchange)
{
    if (exchange->has_backup) {
        http_conn_reset_timeout(exchange->conn, true);
    }
}

uint64_t exchange_account(const struct exchange *exchange)
{
    return principal_account(exchange->principal, span_from_cstr(exchange->kafka_host));
}

const struct state *exchange_state(const struct exchange *exchange)
{
    return driver_state(exchange->env->driver);
}

void exchange_resume(struct exchange *exchange)
{
    ensure(exchange->has_responded);
    exchange->is_suspended = false;
    if (exchange->conn->is_held) {
        http_conn_resume(exchange->conn);
    }
}

/* ---- Tasks ---- */

static void run_view(void *data, struct yield *yield)
{
    struct exchange *exchange = data;
    exchange->yield = yield;
    if (*exchange->env->stop_phase != STOP_CLOSING) { /* else the log may be gone */
        exchange->view(exchange, exchange->response);
    }
}

static void charge(void *data)
{
    exchange_charge(data);
}

static void add_task(struct exchange *exchange, const struct task_kind *kind)
{
    exchange->is_suspended = true;
    scheduler_add_for(exchange->env->scheduler, exchange->conn->client.bytes, kind, exchange);
}

static void resume_after_task(struct exchange *exchange)
{
    if (exchange->has_backup) {
        return; /* backup.c responds to it */
    }
    /* A task ends without a response only if the node is stopping. */
    if (!exchange->has_responded) {
        reject_shutting_down(exchange);
    }
    exchange_resume(exchange);
}

static void on_view_done(void *data, bool is_complete)
{
    struct exchange *exchange = data;
    (void)is_complete;
    exchange->yield = NULL; /* it is freed with the task, and the access log still authorizes */
    rate_limit_charge_task(exchange);
    resume_after_task(exchange);
}

void exchange_run_task(struct exchange *exchange,
                       void (*view)(struct exchange *exchange, const void *response))
{
    static const struct task_kind showing = {
        .work = run_view, .waits = charge, .done = on_view_done};
    exchange->view = view;
    add_task(exchange, &showing);
}

static void on_prepared(void *data, bool is_complete)
{
    struct exchange *exchange = data;
    exchange->yield = NULL;
    rate_limit_charge_task(exchange);

    bool is_prepared = is_complete && !exchange->has_responded;
    if (is_prepared && *exchange->env->stop_phase != STOP_CLOSING) {
        exchange->is_suspended = false;
        exchange->deferred(exchange);
        if (exchange->is_suspended) {
            return;
        }
    }
    resume_after_task(exchange);
}

void exchange_defer(struct exchange *exchange,
                    void (*prepare)(struct exchange *exchange, const void *response),
                    void (*next)(struct exchange *exchange))
{
    static const struct task_kind waiting = {
        .work = run_view, .waits = charge, .done = on_prepared};
    exchange->view = prepare;
    exchange->deferred = next;
    add_task(exchange, &waiting);
}

/* ---- Calls to the coordinator ---- */

/* Returns true after responding with an error. */
static bool reject_read(struct exchange *exchange, const struct read_response *read)
{
    if (read->error_code != KAFKA_NONE) {
        reject_with_error(exchange, read->error_code, SPAN_NULL);
        return true;
    }
    /* A new leader may have authorized the request before it applied the newest ACLs. */
    return authz_deny_route(exchange);
}

static void on_responded(struct request *req, const void *response)
{
    struct exchange *exchange =
        (struct exchange *)(void *)((char *)req - offsetof(struct exchange, req));
    if (req->api_key == REQUEST_READ) {
        if (reject_read(exchange, response)) {
            exchange_resume(exchange);
            return;
        }
    }

    /* These responses can be long, so a task writes them. */
    enum route_kind kind = exchange->route->kind;
    if (kind == ROUTE_READ || kind == ROUTE_SYNC || req->is_large) {
        exchange->response = response;
        exchange_run_task(exchange, exchange->route->respond);
        return;
    }
    exchange->route->respond(exchange, response);
    exchange_resume(exchange);
}

struct request exchange_new_call(struct exchange *exchange, int16_t key, const void *request)
{
    const char *client_id =
        exchange->agent[0] != '\0' ? exchange->agent : exchange->port->options.name;
    struct request req = {
        .api_key = key,
        .body = request,
        .client_id = span_from_cstr(client_id),
        .client_host = span_from_cstr(exchange->kafka_host),
        .principal = exchange->principal,
        .arena = &exchange->arena,
        .about = exchange->route->needs.scope == ROUTE_GROUP ? exchange->parts[0] : SPAN_NULL,
        .is_operator = true,
        .is_sliced = true,
    };
    entropy_fill(req.entropy, sizeof req.entropy);
    return req;
}

void exchange_submit(struct exchange *exchange, const struct request *call)
{
    exchange->req = *call;
    exchange->req.responded = on_responded;
    if (call->is_large) {
        exchange->env->submit_write(exchange->server, &exchange->req);
    } else {
        driver_request(exchange->env->driver, &exchange->req);
    }

    /* The coordinator may have responded during the call. */
    if (!exchange->has_responded) {
        exchange->is_suspended = true;
        exchange->was_suspended = true;
    }
}

void exchange_call(struct exchange *exchange, int16_t key, int16_t version, const void *request)
{
    struct request call = exchange_new_call(exchange, key, request);
    call.api_version = version;
    exchange_submit(exchange, &call);
}

void exchange_call_large(struct exchange *exchange,
                         int16_t key,
                         int16_t version,
                         const void *request)
{
    struct request call = exchange_new_call(exchange, key, request);
    call.api_version = version;
    call.is_large = true;
    exchange_submit(exchange, &call);
}
