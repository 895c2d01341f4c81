#include "server/admin/exchange.h"

#include <microhttpd.h>
#include <stdlib.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/admin/answer.h"
#include "server/admin/port.h"
#include "server/admin/refusal.h"
#include "server/core/groups/read.h"
#include "server/server.h"
#include "server/system/alarm.h"
#include "server/system/disposal.h"
#include "server/system/entropy.h"

struct exchange *exchange_new(struct admin *admin,
                              struct MHD_Connection *connection,
                              const char *target)
{
    struct exchange *exchange = calloc(1, sizeof *exchange);
    ensure(exchange != NULL);
    exchange->server = admin->server;
    exchange->admin = admin;
    exchange->connection = connection;
    arena_init(&exchange->arena, SIZE_MAX);
    exchange->target = arena_copy(&exchange->arena, span_from_cstr(target));
    exchange->method = "";
    exchange->agent = "";
    exchange->began_ms = driver_now_ms(&admin->server->driver);
    return exchange;
}

void exchange_free(struct exchange *exchange)
{
    ensure(!exchange->is_suspended);
    if (exchange->has_backup) {
        exchange->server->backups.is_in_transit = false;
    }
    json_decref(exchange->json);
    buf_close(&exchange->body);
    buf_close(&exchange->scratch);
    disposal_arena(&exchange->server->loop, &exchange->arena);
    disposal_buf(&exchange->server->loop, &exchange->text);
    free(exchange);
}

const struct state *exchange_state(const struct exchange *exchange)
{
    return driver_state(&exchange->server->driver);
}

void exchange_resume(struct exchange *exchange)
{
    ensure(exchange->is_answered);
    if (exchange->is_suspended) {
        exchange->is_suspended = false;
        MHD_resume_connection(exchange->connection);
        alarm_ask(&exchange->admin->alarm, (int64_t)uv_now(&exchange->server->loop));
    }
}

static void show(void *data, struct pace *pace)
{
    struct exchange *exchange = data;
    exchange->pace = pace;
    if (exchange->server->stop_phase != STOP_CLOSING) { /* else the log may be gone */
        exchange->view(exchange, exchange->response);
    }
}

/* admin.max.connections limits the memory of the chores that wait. */
static void charge_nothing(void *data)
{
    (void)data;
}

static void shown(void *data, bool is_whole)
{
    struct exchange *exchange = data;
    (void)is_whole;
    if (exchange->has_backup) {
        return;
    }
    if (!exchange->is_answered) {
        exchange->retry_later = true;
        answer_error(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_NOT_AVAILABLE,
                     "This node is about to stop. Ask another one.");
    }
    exchange_resume(exchange);
}

void exchange_show_in_slices(struct exchange *exchange,
                             void (*view)(struct exchange *exchange, const void *response))
{
    static const struct chore_kind showing = {show, charge_nothing, shown};
    exchange->view = view;
    exchange->is_suspended = true;
    slicer_add(&exchange->server->dispatch.slicer, &showing, exchange);
}

static void wait_in_line(void *data, struct pace *pace)
{
    (void)data;
    (void)pace;
}

static void waited(void *data, bool is_whole)
{
    struct exchange *exchange = data;
    if (is_whole && exchange->server->stop_phase != STOP_CLOSING) {
        exchange->is_suspended = false; /* so that nobody else resumes the connection meanwhile */
        exchange->deferred(exchange);
        if (exchange->is_suspended) {
            return;
        }
        exchange->is_suspended = true;
    }
    shown(exchange, is_whole);
}

void exchange_defer(struct exchange *exchange, void (*go_on)(struct exchange *exchange))
{
    static const struct chore_kind waiting = {wait_in_line, charge_nothing, waited};
    exchange->deferred = go_on;
    exchange->is_suspended = true;
    slicer_add(&exchange->server->dispatch.slicer, &waiting, exchange);
}

static void on_answered(struct call *call, const void *response)
{
    struct exchange *exchange =
        (struct exchange *)(void *)((char *)call - offsetof(struct exchange, call));
    const struct read_response *read = response;
    if (call->api_key == CALL_READ && read->error_code != KAFKA_NONE) {
        refusal_by_coordinator(exchange, read->error_code, SPAN_NULL);
    } else if (exchange->route->kind == ROUTE_READ) {
        exchange->response = response;
        exchange_show_in_slices(exchange, exchange->route->show);
        return;
    } else {
        exchange->route->show(exchange, response);
    }
    exchange_resume(exchange);
}

void exchange_call(struct exchange *exchange, int16_t key, int16_t version, const void *request)
{
    exchange->call = (struct call){
        .api_key = key,
        .api_version = version,
        .request = request,
        .client_id =
            exchange->agent[0] != '\0' ? span_from_cstr(exchange->agent) : SPAN_LITERAL("admin"),
        .client_host = span_from_cstr(exchange->client_host),
        .arena = &exchange->arena,
        .answered = on_answered,
        .is_sliced = true,
    };
    entropy_fill(exchange->call.entropy, sizeof exchange->call.entropy);
    driver_request(&exchange->server->driver, &exchange->call);
    if (!exchange->is_answered) {
        exchange->is_suspended = exchange->was_suspended = true;
    }
}
