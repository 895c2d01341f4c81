#include "server/http/audit_line.h"

#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

#include "rpc/errors.h"
#include "server/http/exchange.h"
#include "server/http/limits.h"
#include "server/http/port.h"
#include "server/server.h"

/* Keeps printable ASCII characters, and writes all others, quotes and blanks as \xNN. */
static const char *printable(struct exchange *exchange, struct span text)
{
    size_t used = 0;
    char *out = arena_alloc(&exchange->arena, HTTP_LINE_BYTES + 5);
    for (size_t i = 0; i < text.len && used < HTTP_LINE_BYTES; i++) {
        uint8_t ch = text.data[i];
        if (ch > ' ' && ch < 0x7f && ch != '"' && ch != '\\') {
            out[used++] = (char)ch;
        } else {
            used += (size_t)snprintf(out + used, 5, "\\x%02x", ch);
        }
    }
    return out;
}

/* Anybody can send such requests, and they change nothing. */
static bool is_stray(const struct exchange *exchange)
{
    return exchange->route == NULL || exchange->status == MHD_HTTP_MISDIRECTED_REQUEST ||
           exchange->status == MHD_HTTP_UNAUTHORIZED || exchange->status == MHD_HTTP_FORBIDDEN;
}

void audit_line_write(struct exchange *exchange)
{
    bool is_write = exchange->route == NULL || exchange->route->kind == ROUTE_UPLOAD
                        ? strcmp(exchange->method, "GET") != 0
                        : exchange->route->kind == ROUTE_WRITE;
    enum log_level level = is_write ? LOG_LEVEL_INFO : LOG_LEVEL_DEBUG;
    if (!log_has_level(level)) {
        return;
    }
    struct span body =
        exchange->body.len == 0 || exchange->has_backup ? SPAN_EMPTY : buf_span(&exchange->body);
    struct log_rate unused = {0}; /* a new rate lets its first line pass */
    log_limited(is_write && is_stray(exchange) ? &exchange->port->strays : &unused, level,
                "%s_request method=%s target=%s body=\"%s\" status=%u error=%s client=%s "
                "agent=\"%s\" ms=%lld",
                exchange->port->options.name, printable(exchange, span_from_cstr(exchange->method)),
                printable(exchange, exchange->target), printable(exchange, body), exchange->status,
                kafka_error_name(exchange->error), exchange->client_host,
                printable(exchange, span_from_cstr(exchange->agent)),
                (long long)(driver_now_ms(&exchange->server->driver) - exchange->began_ms));
}
