#include "server/admin/incoming.h"

#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/admin/answer.h"
#include "server/admin/exchange.h"
#include "server/admin/percent.h"
#include "server/admin/refusal.h"
#include "server/admin/route.h"
#include "server/admin/sender.h"
#include "server/core/groups/read.h"
#include "server/server.h"
#include "server/system/backup_file.h"

enum { AGENT_BYTES = 255 };

static char *copy_text(struct exchange *exchange, const char *text, size_t most)
{
    size_t len = strnlen(text, most);
    char *copy = arena_alloc(&exchange->arena, len + 1);
    memcpy(copy, text, len);
    return copy;
}

static void look_at_client(struct exchange *exchange)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(exchange->connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    struct address address = info == NULL ? (struct address){{0}} : address_of(info->client_addr);
    address_format(&address, exchange->client_host);
    const char *agent = MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND,
                                                    MHD_HTTP_HEADER_USER_AGENT);
    if (agent != NULL) {
        exchange->agent = copy_text(exchange, agent, AGENT_BYTES);
    }
}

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
    exchange->route = route_find(exchange->method, path, exchange->parts, allowed);
    if (exchange->route == NULL && allowed[0] != '\0') {
        exchange->allow = copy_text(exchange, allowed, sizeof allowed);
        answer_error(exchange, MHD_HTTP_METHOD_NOT_ALLOWED, KAFKA_INVALID_REQUEST,
                     "This path has no method %.20s; it has %s. /openapi.json lists all paths.",
                     exchange->method, allowed);
    } else if (exchange->route == NULL) {
        answer_error(exchange, MHD_HTTP_NOT_FOUND, KAFKA_INVALID_REQUEST,
                     "There is no such path. /openapi.json lists all paths.");
    } else if (!decode_parts(exchange)) {
        answer_error(
            exchange, MHD_HTTP_BAD_REQUEST, KAFKA_INVALID_REQUEST,
            "The path has a '%%' without two hexadecimal digits behind it. Write %%25 for the "
            "character '%%' itself.");
    }
}

static void read_query(struct exchange *exchange, struct span text)
{
    const char *wrong;
    struct span name;
    if (!query_parse(&exchange->query, exchange->route, &exchange->arena, text, &wrong, &name)) {
        answer_error(exchange, MHD_HTTP_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                     "The parameter \"%.*s\" %s.", (int)(name.len < 100 ? name.len : 100),
                     (const char *)name.data, wrong);
    }
}

static size_t body_bytes_max(const struct exchange *exchange)
{
    return exchange->has_backup ? BACKUP_FILE_BYTES_MAX
                                : (size_t)exchange->server->config->admin_body_bytes_max;
}

static void refuse_body(struct exchange *exchange)
{
    answer_error(exchange, MHD_HTTP_CONTENT_TOO_LARGE, KAFKA_INVALID_REQUEST,
                 "The body is longer than %zu bytes (%s).", body_bytes_max(exchange),
                 exchange->has_backup ? "the largest backup" : "admin.request.max.bytes");
}

void incoming_head(struct exchange *exchange, const char *method)
{
    exchange->is_begun = true;
    exchange->method = copy_text(exchange, method, 64);
    look_at_client(exchange);
    const uint8_t *mark = memchr(exchange->target.data, '?', exchange->target.len);
    size_t len = mark == NULL ? exchange->target.len : (size_t)(mark - exchange->target.data);
    struct span path = span_of(exchange->target.data, len);
    find_route(exchange, path);
    if (!exchange->is_answered &&
        (exchange->route->kind == ROUTE_WRITE || exchange->route->kind == ROUTE_UPLOAD) &&
        sender_is_refused(exchange)) {
        return;
    }
    if (!exchange->is_answered) {
        size_t skip = mark == NULL ? len : len + 1;
        read_query(exchange, span_of(exchange->target.data + skip, exchange->target.len - skip));
    }
    if (!exchange->is_answered && exchange->route->kind == ROUTE_UPLOAD) {
        exchange->route->begin(exchange);
    }
    const char *length = MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND,
                                                     MHD_HTTP_HEADER_CONTENT_LENGTH);
    if (!exchange->is_answered && length != NULL &&
        strtoull(length, NULL, 10) > body_bytes_max(exchange)) {
        refuse_body(exchange);
    }
}

void incoming_body(struct exchange *exchange, const char *data, size_t len)
{
    if (exchange->is_body_too_long || len > body_bytes_max(exchange) - exchange->body.len) {
        exchange->is_body_too_long = true;
        return;
    }
    buf_append(&exchange->body, data, len);
}

static void read_json(struct exchange *exchange)
{
    json_error_t error;
    exchange->json =
        json_loadb(exchange->body.len == 0 ? "" : (const char *)exchange->body.data,
                   exchange->body.len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (!json_is_object(exchange->json)) {
        answer_error(exchange, MHD_HTTP_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                     "The body is not a JSON object%s%s.", exchange->json == NULL ? ": " : "",
                     exchange->json == NULL ? error.text : "");
    }
}

static void run(struct exchange *exchange)
{
    const struct route *route = exchange->route;
    if (exchange->is_body_too_long) {
        refuse_body(exchange);
    } else if (exchange->body.len > 0 && !route_has_body(route)) {
        answer_error(exchange, MHD_HTTP_BAD_REQUEST, KAFKA_INVALID_REQUEST,
                     "A request with the method %s must not have a body here.", route->method);
    } else if (exchange->server->driver.log == NULL) {
        answer_error(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_NOT_AVAILABLE,
                     "This node has stopped. Ask another one.");
    } else if (route->kind == ROUTE_LOCAL || route->kind == ROUTE_UPLOAD) {
        route->show(exchange, NULL);
    } else if (refusal_by_follower(exchange)) {
        return;
    } else if (route->begin == NULL) {
        exchange_call(exchange, CALL_READ, 0, NULL);
    } else {
        if (route_has_body(route)) {
            read_json(exchange);
        }
        if (!exchange->is_answered) {
            route->begin(exchange);
        }
    }
    ensure(exchange->is_answered || exchange->is_suspended);
}

void incoming_run(struct exchange *exchange)
{
    if (exchange->route->kind == ROUTE_WRITE && exchange->body.len >= DISPATCH_LARGE_BYTES) {
        exchange_defer(exchange, run); /* to parse many such bodies would make one turn long */
    } else {
        run(exchange);
    }
}
