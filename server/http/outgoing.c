#include "server/http/outgoing.h"

#include <microhttpd.h>
#include <stdio.h>
#include <string.h>

#include "rpc/ensure.h"
#include "rpc/errors.h"
#include "server/http/audit_line.h"
#include "server/http/caller.h"
#include "server/http/exchange.h"
#include "server/http/limits.h"
#include "server/http/refusal.h"
#include "server/server.h"

static void count_answer(struct port_counters *counters, const struct exchange *exchange)
{
    counters->requests++;
    counters->redirected += exchange->status == MHD_HTTP_TEMPORARY_REDIRECT;
    counters->unavailable += exchange->status == MHD_HTTP_SERVICE_UNAVAILABLE;
    counters->limit_body_bytes += exchange->status == MHD_HTTP_CONTENT_TOO_LARGE;
}

static ssize_t read_piece(void *ctx, uint64_t at, char *to, size_t most)
{
    const struct exchange *exchange = ctx;
    bool is_tail = at >= exchange->text.len;
    struct span text = is_tail ? exchange->tail : buf_span(&exchange->text);
    at -= is_tail ? exchange->text.len : 0;
    exchange_note_piece(exchange);
    size_t len = text.len - at < most ? text.len - at : most;
    memcpy(to, text.data + at, len);
    return (ssize_t)len;
}

/* The library sends one piece each time that it runs. The exchange outlives the sending. */
static struct MHD_Response *response_of(struct exchange *exchange)
{
    size_t len = exchange->text.len + exchange->tail.len;
    if (len > HTTP_PIECE_BYTES) {
        return MHD_create_response_from_callback(len, HTTP_PIECE_BYTES, read_piece, exchange, NULL);
    }
    buf_append(&exchange->text, exchange->tail.data, exchange->tail.len);
    return MHD_create_response_from_buffer(len, exchange->text.data, MHD_RESPMEM_PERSISTENT);
}

static void add_challenges(struct MHD_Response *response, const struct config_door *door)
{
    const char *name = MHD_HTTP_HEADER_WWW_AUTHENTICATE;
    if (door->has_sasl) {
        MHD_add_response_header(response, name, "Basic realm=\"Roster\", charset=\"UTF-8\"");
        MHD_add_response_header(response, name, "Bearer realm=\"Roster\"");
    } else {
        MHD_add_response_header(response, name, "Certificate realm=\"Roster\"");
    }
}

/* While the port is full, only a beat keeps its connection. Otherwise anybody could keep all of
 * them with a probe now and then, and nobody else would come in. */
static bool is_last(const struct exchange *exchange)
{
    bool is_beat = exchange->status < MHD_HTTP_BAD_REQUEST && exchange->route != NULL &&
                   exchange->route->kind == ROUTE_BEAT;
    return exchange->caller->is_excess || exchange->caller->is_too_soon ||
           exchange->server->stop_phase != STOP_RUNNING ||
           (!exchange->port->is_accepting && !is_beat);
}

bool outgoing_queue(struct exchange *exchange)
{
    if (!exchange_charge(exchange) && exchange->text.len > HTTP_PIECE_BYTES) {
        exchange->is_answered = false;
        refusal_by_memory(exchange);
    }
    if (exchange->tail.len == 0 && exchange->text.len > 0 &&
        strcmp(exchange->type, "application/json") == 0 &&
        exchange->text.data[exchange->text.len - 1] == '}') {
        buf_put_u8(&exchange->text, '\n'); /* for whoever asks from a shell */
    }
    struct MHD_Response *response = response_of(exchange);
    ensure(response != NULL);
    if (exchange->type != NULL) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, exchange->type);
    }
    if (exchange->location != NULL) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_LOCATION, exchange->location);
    }
    if (exchange->allow != NULL) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, exchange->allow);
    }
    if (exchange->policy != NULL) {
        MHD_add_response_header(response, "Content-Security-Policy", exchange->policy);
        MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    }
    if (exchange->status == MHD_HTTP_UNAUTHORIZED) {
        add_challenges(response, exchange->port->options.door);
    }
    if (exchange->retry_later || exchange->error == KAFKA_THROTTLING_QUOTA_EXCEEDED) {
        char seconds[16];
        snprintf(seconds, sizeof seconds, "%d", exchange->call.throttle_ms / 1000 + 1);
        MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, seconds);
    }
    if (is_last(exchange)) {
        MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    enum MHD_Result result = MHD_queue_response(exchange->connection, exchange->status, response);
    MHD_destroy_response(response);
    count_answer(&exchange->port->counters, exchange);
    audit_line_write(exchange);
    return result == MHD_YES;
}
