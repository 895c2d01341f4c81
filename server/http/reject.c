#include "server/http/reject.h"

#include <stdio.h>
#include <string.h>

#include "rpc/kafka/errors.h"
#include "server/http/conn/http_conn.h"
#include "server/http/error_status.h"
#include "server/http/exchange.h"
#include "server/http/inflight.h"
#include "server/http/port.h"
#include "server/http/port_env.h"
#include "server/http/respond.h"
#include "server/system/tasks/lazy_free.h"

/* ---- This node does not lead ---- */

bool reject_if_follower(struct exchange *exchange)
{
    const struct driver *driver = exchange->env->driver;
    if (driver->leader_id == driver->node_id && *exchange->env->stop_phase == STOP_RUNNING) {
        return false;
    }
    exchange->retry_later = true;
    if (*exchange->env->stop_phase != STOP_RUNNING) {
        reject_shutting_down(exchange);
    } else if (driver->leader_id != 0) {
        respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_NOT_CONTROLLER,
                      "The leader has changed to node %llu. Try again.",
                      (unsigned long long)driver->leader_id);
    } else {
        respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_NOT_AVAILABLE,
                      "This node has no leader. Try again. If this persists, check that a majority "
                      "of the nodes are running and can reach each other.");
    }
    return true;
}

static bool has_hung_up(const struct http_conn *conn)
{
    if (conn->has_hung_up) {
        return true;
    }
    /* After a pause of this process, epoll may not have reported it yet. */
    return !conn->is_remote && transport_has_hung_up(&conn->transport);
}

bool reject_if_abandoned(struct exchange *exchange)
{
    if (exchange->route->kind != ROUTE_READ && has_hung_up(exchange->conn)) {
        exchange->retry_later = true;
        respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_NOT_AVAILABLE,
                      "The connection was closing before this request reached the leader. Try "
                      "again, and keep it open until the response arrives.");
    }
    return exchange->has_responded;
}

/* ---- This node cannot take the request now ---- */

void reject_plaintext(struct exchange *exchange)
{
    const char *host = exchange->headers[HEADER_HOST];
    bool has_secret = exchange->headers[HEADER_AUTHORIZATION] != NULL;
    log_limited(&exchange->port->tls_mismatches, LOG_LEVEL_WARN,
                "request_without_tls listener=%s client=%s has_credentials=%s",
                exchange->port->options.name, exchange->client_host, has_secret ? "yes" : "no");

    /* A redirect would hide from the client that its credentials were exposed. */
    if (host != NULL && !has_secret) {
        size_t size = strlen(host) + exchange->target.len + sizeof "https://";
        char *location = arena_alloc(&exchange->arena, size);
        snprintf(location, size, "https://%s%.*s", host, (int)exchange->target.len,
                 (const char *)exchange->target.data);
        exchange->location = location;
    }

    unsigned status =
        exchange->location != NULL ? HTTP_STATUS_TEMPORARY_REDIRECT : HTTP_STATUS_BAD_REQUEST;
    respond_error(
        exchange, status, KAFKA_INVALID_REQUEST, "This port requires TLS: use https://.%s",
        has_secret ? " The password or token of this request was sent in the clear." : "");
}

void reject_not_caught_up(struct exchange *exchange)
{
    exchange->retry_later = true;
    respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_NOT_AVAILABLE,
                  "This node has not caught up since startup. Try again, or use another node.");
}

void reject_shutting_down(struct exchange *exchange)
{
    exchange->retry_later = true;
    respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_COORDINATOR_NOT_AVAILABLE,
                  "This node is shutting down. Try another node.");
}

static void reject_at_limit(struct exchange *exchange,
                            uint64_t *counter,
                            const char *key,
                            size_t limit,
                            const char *what)
{
    port_report_limit(exchange->port, counter, key, limit, exchange->client_host);
    exchange->retry_later = true;
    respond_error(exchange, HTTP_STATUS_TOO_MANY_REQUESTS, KAFKA_POLICY_VIOLATION,
                  "%s. Try again later, or raise %s.%s, which is %zu.", what,
                  exchange->port->options.name, key, limit);
}

void reject_address_limit(struct exchange *exchange)
{
    struct port *port = exchange->port;
    reject_at_limit(exchange, &port->counters.limit_connections_per_ip, "max.connections.per.ip",
                    port->options.connections_per_ip_max,
                    "Your address has too many connections to this node");
}

void reject_request_limit(struct exchange *exchange)
{
    struct port *port = exchange->port;
    port_report_limit(port, &port->counters.limit_requests, "max.requests",
                      port->options.requests_max, exchange->client_host);
    exchange->retry_later = true;
    respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_POLICY_VIOLATION,
                  "This node is processing %zu requests, and %zu of them are yours. Try again "
                  "later, or raise %s.max.requests, which is %zu.",
                  port->served_count, inflight_count(exchange), port->options.name,
                  port->options.requests_max);
}

void reject_memory_limit(struct exchange *exchange)
{
    struct port *port = exchange->port;
    lazy_free_buf(exchange->env->loop, &exchange->text);
    exchange_drop_body(exchange);
    if (exchange_has_own_memory_limit(exchange)) {
        exchange->retry_later = true;
        respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, KAFKA_POLICY_VIOLATION,
                      "This node is processing too many long lists. Try again later.");
        return;
    }
    reject_at_limit(
        exchange, &port->counters.limit_queued_bytes, "queued.max.bytes",
        port->options.queued_bytes_max,
        "This node has no memory left for large requests and responses, or your address has "
        "exceeded its quota (coordinator.max.percent.per.ip)");
}

/* ---- The coordinator rejects ---- */

struct span reject_authz_message(int16_t code)
{
    switch (code) {
        case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        case KAFKA_GROUP_AUTHORIZATION_FAILED:
        case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
            return SPAN_LITERAL(
                "Permission denied. The leader's log shows the missing permission.");
        default:
            return SPAN_NULL;
    }
}

/* No majority has confirmed the request in time. */
static void reject_timeout(struct exchange *exchange, int16_t code)
{
    if (exchange->route->kind == ROUTE_WRITE) {
        respond_error(exchange, HTTP_STATUS_GATEWAY_TIMEOUT, code,
                      "The cluster lost its leader or its majority before this change was "
                      "confirmed. Outcome unknown: check before you retry.");
    } else {
        exchange->retry_later = true;
        respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, code,
                      "This node could not confirm its leadership with a quorum. Try again. If "
                      "this persists, check that a majority of the nodes are running and can reach "
                      "each other.");
    }
}

/* The most specific message that is available for [code]. [message] may be null. */
static struct span explain(const struct exchange *exchange, int16_t code, struct span message)
{
    if (code == KAFKA_INVALID_GROUP_ID && exchange->req.import.has_waited) {
        return SPAN_LITERAL(REJECT_UPSTREAM_GROUP);
    }

    struct span general = reject_authz_message(code);
    bool is_denial = !span_is_null(general);
    if (!is_denial) {
        general = SPAN_LITERAL("The request was rejected; see \"error\" for the reason.");
    } else if (!span_is_null(exchange->req.auth.denial)) {
        message = exchange->req.auth.denial;
    }
    return span_is_empty(message) ? general : message;
}

void reject_with_error(struct exchange *exchange, int16_t code, struct span message)
{
    if (code == KAFKA_COORDINATOR_LOAD_IN_PROGRESS && exchange->req.import.has_waited) {
        exchange->retry_later = true;
        respond_error(exchange, HTTP_STATUS_SERVICE_UNAVAILABLE, code, "%s",
                      REJECT_ACTIVE_AT_KAFKA);
        return;
    }

    unsigned status = error_status_of(code);
    if (status != HTTP_STATUS_SERVICE_UNAVAILABLE) {
        message = explain(exchange, code, message);
        respond_error(exchange, status, code, "%.*s", (int)message.len, (const char *)message.data);
    } else if (exchange->route->kind == ROUTE_WRITE && exchange->was_suspended) {
        /* A write that has waited may be in the log, so its client must not simply retry. */
        reject_timeout(exchange, KAFKA_REQUEST_TIMED_OUT);
    } else if (!reject_if_follower(exchange)) {
        reject_timeout(exchange, code);
    }
}
