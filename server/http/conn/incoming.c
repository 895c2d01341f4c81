#include "server/http/conn/incoming.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/base/span_split.h"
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

/* An error message truncates the name of a longer parameter. */
enum { SHOWN_NAME_BYTES = 100 };

static bool decode_parts(struct exchange *exchange)
{
    for (int i = 0; i < ROUTE_PARTS; i++) {
        struct span *part = &exchange->parts[i];
        if (span_is_null(*part)) {
            continue;
        }
        if (!percent_decode(&exchange->arena, *part, false, part)) {
            return false;
        }
    }
    return true;
}

static void find_route(struct exchange *exchange, struct span path)
{
    char allowed[ROUTE_ALLOWED_BYTES];
    exchange->route = route_find(exchange->port->options.routes, exchange->method, path,
                                 exchange->parts, allowed);
    exchange->lacks_route = exchange->route == NULL;
    if (exchange->route == NULL && allowed[0] != '\0') {
        char *copy = arena_alloc(&exchange->arena, sizeof allowed);
        memcpy(copy, allowed, strlen(allowed));
        exchange->allow = copy;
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

static void read_query(struct exchange *exchange)
{
    struct span text = exchange->target;
    span_take_until(&text, '?'); /* skips the path */

    const char *error;
    struct span name;
    if (!query_parse(&exchange->query, exchange->route, &exchange->arena, text, &error, &name)) {
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "The parameter \"%.*s\" %s.", (int)min(name.len, SHOWN_NAME_BYTES),
                      (const char *)name.data, error);
    }
}

static size_t body_bytes_max(const struct exchange *exchange)
{
    if (exchange->has_backup) {
        return BACKUP_FILE_BYTES_MAX;
    }
    if (exchange->route->kind == ROUTE_SYNC) {
        return HTTP_SYNC_BODY_BYTES;
    }
    return exchange->port->options.body_bytes_max;
}

static void reject_body(struct exchange *exchange)
{
    size_t limit = body_bytes_max(exchange);
    if (exchange->has_backup) {
        respond_error(exchange, HTTP_STATUS_PAYLOAD_TOO_LARGE, KAFKA_INVALID_REQUEST,
                      "The body is longer than %zu bytes (the maximum backup size).", limit);
    } else if (exchange->route->kind == ROUTE_SYNC) {
        respond_error(exchange, HTTP_STATUS_PAYLOAD_TOO_LARGE, KAFKA_INVALID_REQUEST,
                      "The list is longer than %zu bytes. Nothing was changed. Use shorter names, "
                      "or divide the shards among several topics.",
                      limit);
    } else {
        respond_error(exchange, HTTP_STATUS_PAYLOAD_TOO_LARGE, KAFKA_INVALID_REQUEST,
                      "The body is longer than %zu bytes (%s.request.max.bytes).", limit,
                      exchange->port->options.name);
    }
}

static void route_request(struct exchange *exchange)
{
    struct span path = span_of(exchange->target.data, span_len_before(exchange->target, '?'));
    find_route(exchange, path);
}

void incoming_head(struct exchange *exchange)
{
    route_request(exchange);
    if (exchange->has_responded) {
        return;
    }
    /* A health probe needs no known host name, no TLS and no login. */
    if (exchange->route->needs.scope == ROUTE_ANYBODY) {
        return;
    }

    /* A browser adds its stored credentials to a forged request, so a login proves nothing here. */
    if (csrf_reject_host(exchange)) {
        return;
    }
    if (strcmp(exchange->route->method, "GET") != 0) {
        if (csrf_reject_write(exchange)) {
            return;
        }
    }

    if (exchange->port->options.listener->has_tls && exchange->conn->transport.session == NULL) {
        reject_plaintext(exchange);
    } else if (!authz_is_public(exchange)) {
        authn_authenticate(exchange);
    }
}

/* An upload is authorized before its body is read, because begin() may raise the size limit. */
static void begin_upload(struct exchange *exchange)
{
    if (exchange->env->driver->log == NULL) {
        reject_shutting_down(exchange);
        return;
    }
    if (authz_deny_route(exchange)) {
        return;
    }
    exchange->route->begin(exchange);
}

static void check_content_length(struct exchange *exchange)
{
    const char *length = exchange->headers[HEADER_CONTENT_LENGTH];
    if (length != NULL && strtoull(length, NULL, 10) > body_bytes_max(exchange)) {
        reject_body(exchange);
    }
}

/* A load balancer's probe cannot log in. If strangers behind it could make the probe fail, it would
 * take every node out of service. The connection still ends with the response. */
static bool is_spared_probe(const struct exchange *exchange)
{
    bool is_probe = exchange->route->needs.scope == ROUTE_ANYBODY;
    return is_probe && port_requires_login(exchange->port);
}

void incoming_admit(struct exchange *exchange)
{
    /* The login, or any of these steps, may reject the request. The remaining steps are then
     * skipped. The address's limit comes after the login, which can lift it (address_limit.h). */
    if (!exchange->has_responded && exchange->conn->is_excess && !is_spared_probe(exchange)) {
        reject_address_limit(exchange);
    }
    bool has_new_user = exchange->conn->user != exchange->conn->counted;
    if (!exchange->has_responded && has_new_user) {
        rate_limit_attach_user(exchange);
    }
    if (!exchange->has_responded) {
        read_query(exchange);
    }
    if (!exchange->has_responded && exchange->route->kind == ROUTE_UPLOAD) {
        begin_upload(exchange);
    }
    if (!exchange->has_responded) {
        check_content_length(exchange);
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
    char error[JSON_BODY_ERROR_BYTES];
    (void)response;
    exchange->json = json_body_parse(exchange, error);
    if (!exchange_charge(exchange)) {
        reject_memory_limit(exchange);
    } else if (exchange->json == NULL) {
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "The body is not a JSON object: %s.", error);
    } else if (!yyjson_is_obj(exchange->json)) {
        respond_error(exchange, HTTP_STATUS_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                      "The body is not a JSON object.");
    }
}

/* Responds from this node's own state, which may lag behind the leader's. */
static void serve_stale(struct exchange *exchange)
{
    if (driver_has_caught_up(exchange->env->driver)) {
        exchange_run_task(exchange, exchange->route->respond);
    } else {
        reject_not_caught_up(exchange);
    }
}

static void serve_as_leader(struct exchange *exchange)
{
    const struct route *route = exchange->route;
    if (route->begin == NULL) {
        /* A plain read only waits until a majority has confirmed that this node leads. */
        exchange_call(exchange, REQUEST_READ, 0, NULL);
        return;
    }
    if (exchange->body.len > HTTP_SHORT_BODY_BYTES) {
        /* A task can yield, so that parsing does not delay heartbeats. */
        exchange_defer(exchange, read_json, route->begin);
        return;
    }

    read_json(exchange, NULL);
    if (!exchange->has_responded) {
        route->begin(exchange);
    }
}

static void serve(struct exchange *exchange)
{
    /* The credentials are checked again, because the client may have delayed its body. */
    if (authn_reject_revoked(exchange)) {
        return;
    }

    /* A follower forwards before it authorizes, since its ACLs may be stale. */
    const struct route *route = exchange->route;
    bool is_local = route->kind == ROUTE_LOCAL || route->kind == ROUTE_UPLOAD;
    bool needs_leader = !is_local && !exchange->query.is_stale;
    if (needs_leader) {
        if (forward_request(exchange)) {
            return;
        }
        if (reject_if_follower(exchange)) {
            return;
        }
    }
    if (authz_deny_route(exchange)) {
        return;
    }

    if (is_local) {
        route->respond(exchange, NULL);
    } else if (exchange->query.is_stale) {
        serve_stale(exchange);
    } else {
        serve_as_leader(exchange);
    }
    ensure(exchange->has_responded || exchange->is_suspended);
}

void incoming_run(struct exchange *exchange)
{
    if (exchange->env->driver->log == NULL) {
        reject_shutting_down(exchange);
        return;
    }

    /* A health probe takes no slot, so that a busy node is not mistaken for a failed one. */
    bool is_probe = exchange->route->needs.scope == ROUTE_ANYBODY;
    if (!is_probe) {
        if (!inflight_acquire(exchange)) {
            reject_request_limit(exchange);
            return;
        }
    }
    rate_limit_serve(exchange, serve);
}

void incoming_remote(struct exchange *exchange)
{
    route_request(exchange);
    if (exchange->has_responded) {
        return;
    }
    /* A request is forwarded only once, even if the leader has changed meanwhile. */
    if (reject_if_follower(exchange)) {
        return;
    }
    if (reject_if_abandoned(exchange)) {
        return;
    }
    if (authn_reject_imported(exchange)) {
        return;
    }
    incoming_admit(exchange);
    if (exchange->has_responded) {
        return;
    }

    /* The body came in the envelope, so incoming_body() has not applied this node's limits. */
    if (exchange->body.len > body_bytes_max(exchange)) {
        reject_body(exchange);
    } else if (!exchange_charge(exchange)) {
        reject_memory_limit(exchange);
    } else {
        incoming_run(exchange);
    }
}
