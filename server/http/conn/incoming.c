#include "server/http/conn/incoming.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/http/auth/authn.h"
#include "server/http/auth/authz.h"
#include "server/http/auth/csrf.h"
#include "server/http/conn/http_conn.h"
#include "server/http/exchange.h"
#include "server/http/inflight.h"
#include "server/http/json/json_body.h"
#include "server/http/limits.h"
#include "server/http/percent.h"
#include "server/http/port_env.h"
#include "server/http/rate_limit.h"
#include "server/http/reject.h"
#include "server/http/respond.h"
#include "server/http/route.h"
#include "server/system/backup_file.h"

static bool decode_parts(struct exchange *exchange)
{
    for (int i = 0; i < ROUTE_PARTS; i++) {
        struct span *part = &exchange->parts[i];
        if (!span_is_null(*part) && !percent_decode(&exchange->arena, *part, false, part)) {
            return false;
        }
    }
    return true;
}

static void find_route(struct exchange *exchange, struct span path)
{
    char allowed[64];
    exchange->route = route_find(exchange->port->options.routes, exchange->method, path,
                                 exchange->parts, allowed);
    if (exchange->route == NULL && allowed[0] != '\0') {
        exchange->allow =
            memcpy(arena_alloc(&exchange->arena, sizeof allowed), allowed, strlen(allowed));
        respond_error(exchange, HTTP_STATUS_METHOD_NOT_ALLOWED, KAFKA_INVALID_REQUEST,
                      "Method %.20s is not allowed for this path on this port (%s.listen); use %s. "
                      "/openapi.json lists all paths.",
                      exchange->method, exchange->port->options.name, allowed);
    } else if (exchange->route == NULL) {
        respond_error(
            exchange, HTTP_STATUS_NOT_FOUND, KAFKA_INVALID_REQUEST,
            "Path not found on this port (%s.listen). /openapi.json lists its paths. Workers send "
            "heartbeats to workers.listen (9095 by default), and operators use admin.listen "
            "(9094).",
            exchange->port->options.name);
    } else if (!decode_parts(exchange)) {
        respond_error(
            exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
            "Invalid percent-encoding in the path: '%%' must be followed by two hexadecimal "
            "digits. Use %%25 for a literal '%%'.");
    }
}

static void read_query(struct exchange *exchange, struct span text)
{
    const char *error;
    struct span name;
    if (!query_parse(&exchange->query, exchange->route, &exchange->arena, text, &error, &name)) {
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "The parameter \"%.*s\" %s.", (int)min(name.len, 100),
                      (const char *)name.data, error);
    }
}

static size_t body_bytes_max(const struct exchange *exchange)
{
    return exchange->has_backup ? BACKUP_FILE_BYTES_MAX : exchange->port->options.body_bytes_max;
}

static void reject_body(struct exchange *exchange)
{
    respond_error(exchange, HTTP_STATUS_PAYLOAD_TOO_LARGE, KAFKA_INVALID_REQUEST,
                  "The body is longer than %zu bytes (%s%s).", body_bytes_max(exchange),
                  exchange->has_backup ? "" : exchange->port->options.name,
                  exchange->has_backup ? "the maximum backup size" : ".request.max.bytes");
}

/* Of the target; a query may follow behind its '?'. */
static size_t path_len(const struct exchange *exchange)
{
    const uint8_t *mark = memchr(exchange->target.data, '?', exchange->target.len);
    return mark == NULL ? exchange->target.len : (size_t)(mark - exchange->target.data);
}

static void route_request(struct exchange *exchange)
{
    find_route(exchange, span_of(exchange->target.data, path_len(exchange)));
    if (!exchange->has_responded && exchange->conn->is_excess) {
        reject_address_limit(exchange);
    }
}

void incoming_head(struct exchange *exchange)
{
    route_request(exchange);
    if (exchange->has_responded || exchange->route->needs.scope == ROUTE_ANYBODY ||
        csrf_reject_host(exchange) ||
        (strcmp(exchange->route->method, "GET") != 0 && csrf_reject_write(exchange))) {
        return;
    }
    if (exchange->port->options.listener->has_tls && exchange->conn->transport.session == NULL) {
        reject_plaintext(exchange);
    } else if (!authz_is_public(exchange)) {
        authn_authenticate(exchange);
    }
}

static bool is_stopped(struct exchange *exchange)
{
    if (exchange->env->driver->log == NULL) {
        reject_shutting_down(exchange);
    }
    return exchange->has_responded;
}

void incoming_admit(struct exchange *exchange)
{
    size_t skip = path_len(exchange);
    if (skip < exchange->target.len) {
        skip++;
    }
    if (exchange->conn->user != exchange->conn->counted && !exchange->has_responded) {
        rate_limit_attach_user(exchange);
    }
    if (!exchange->has_responded) {
        read_query(exchange, span_of(exchange->target.data + skip, exchange->target.len - skip));
    }
    if (!exchange->has_responded && exchange->route->kind == ROUTE_UPLOAD &&
        !is_stopped(exchange) && !authz_deny_route(exchange)) {
        exchange->route->begin(exchange);
    }
    const char *length = exchange->headers[HEADER_CONTENT_LENGTH];
    if (!exchange->has_responded && length != NULL &&
        strtoull(length, NULL, 10) > body_bytes_max(exchange)) {
        reject_body(exchange);
    }
}

void incoming_body(struct exchange *exchange, struct span chunk)
{
    if (exchange->has_responded) { /* the rest of the body is read and dropped */
        return;
    }
    if (chunk.len > body_bytes_max(exchange) - exchange->body.len) {
        reject_body(exchange);
        return;
    }
    if (!route_has_body(exchange->route)) { /* a probe needs no login, so it must hold no memory */
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "A request with the method %s must not have a body here.",
                      exchange->route->method);
        return;
    }
    buf_append(&exchange->body, chunk.data, chunk.len);
    if (!exchange_charge(exchange)) {
        reject_memory_limit(exchange);
    }
}

static void read_json(struct exchange *exchange, const void *response)
{
    json_error_t error;
    (void)response;
    exchange->json = json_body_parse(exchange, &error);
    if (!exchange_charge(exchange)) {
        reject_memory_limit(exchange);
    } else if (!json_is_object(exchange->json)) {
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "The body is not a JSON object%s%s.", exchange->json == NULL ? ": " : "",
                      exchange->json == NULL ? error.text : "");
    }
}

/* A follower forwards before it authorizes, since its ACLs may be stale. The credentials are
 * checked again, because the client may have delayed its body. */
static void serve(struct exchange *exchange)
{
    const struct route *route = exchange->route;
    bool is_local = route->kind == ROUTE_LOCAL || route->kind == ROUTE_UPLOAD;
    bool needs_leader = !is_local && !exchange->query.is_stale;
    if (authn_reject_revoked(exchange) ||
        (needs_leader && (forward_request(exchange) || reject_if_follower(exchange))) ||
        authz_deny_route(exchange)) {
        return;
    } else if (is_local) {
        route->respond(exchange, NULL);
    } else if (exchange->query.is_stale && !driver_has_caught_up(exchange->env->driver)) {
        reject_not_caught_up(exchange);
    } else if (exchange->query.is_stale) {
        exchange_run_task(exchange, route->respond);
    } else if (route->begin == NULL) {
        exchange_call(exchange, REQUEST_READ, 0, NULL);
    } else if (exchange->body.len > HTTP_SHORT_BODY_BYTES) {
        exchange_defer(exchange, read_json, route->begin);
    } else {
        read_json(exchange, NULL);
        if (!exchange->has_responded) {
            route->begin(exchange);
        }
    }
    ensure(exchange->has_responded || exchange->is_suspended);
}

void incoming_run(struct exchange *exchange)
{
    bool is_probe = exchange->route->needs.scope == ROUTE_ANYBODY;
    if (exchange->env->driver->log == NULL) {
        reject_shutting_down(exchange);
    } else if (!is_probe && !inflight_acquire(exchange)) {
        reject_request_limit(exchange);
    } else {
        rate_limit_serve(exchange, serve);
    }
}

void incoming_remote(struct exchange *exchange)
{
    route_request(exchange);
    if (exchange->has_responded || reject_if_follower(exchange) || reject_if_abandoned(exchange) ||
        authn_reject_imported(exchange)) {
        return;
    }
    incoming_admit(exchange);
    if (exchange->has_responded) {
        return;
    } else if (exchange->body.len > body_bytes_max(exchange)) {
        reject_body(exchange);
    } else if (!exchange_charge(exchange)) {
        reject_memory_limit(exchange);
    } else {
        incoming_run(exchange);
    }
}
