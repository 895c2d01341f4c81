#include "server/http/rate_limit.h"

#include "rpc/kafka/errors.h"
#include "server/http/conn/http_conn.h"
#include "server/http/exchange.h"
#include "server/http/port_env.h"
#include "server/http/respond.h"
#include "server/net/conn_user.h"

static bool begins_with(const char *path, const char *prefix)
{
    return strncmp(path, prefix, strlen(prefix)) == 0;
}

/* Probes and metrics are outside /v1. */
static bool has_quota(const struct route *route)
{
    return begins_with(route->path, "/v1/") && !begins_with(route->path, "/v1/quotas");
}

static bool is_heartbeat(const struct route *route)
{
    return begins_with(route->path, "/v1/groups/{group}/members/");
}

static void reject(struct exchange *exchange, const char *what, enum quota_key key)
{
    exchange->retry_later = true;
    respond_error(exchange, HTTP_STATUS_TOO_MANY_REQUESTS, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                  "%s than the quota %s allows. Try again in a second.", what,
                  quota_entity_keys[key]);
}

void rate_limit_detach_user(struct http_conn *conn)
{
    conn_user_remove(conn->port->env.conns, conn->counted);
    principal_release(conn->counted);
    conn->counted = NULL;
}

void rate_limit_attach_user(struct exchange *exchange)
{
    struct http_conn *conn = exchange->conn;
    /* A proxy may send the requests of many users over one connection. Only the first has opened
     * it. */
    bool has_opened = conn->counted == NULL && !conn->is_remote;
    bool is_new = has_opened && !is_heartbeat(exchange->route);
    rate_limit_detach_user(conn);
    const char *limit = conn_user_add(exchange->env->conns, conn->user, is_new);
    if (limit == NULL) {
        conn->counted = principal_hold(conn->user);
        return;
    }

    exchange->is_last = true;
    if (has_quota(exchange->route)) {
        exchange->retry_later = true;
        respond_error(exchange, HTTP_STATUS_TOO_MANY_REQUESTS, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                      "Your user opens more connections than %s allows. Reuse connections.", limit);
    }
}

void rate_limit_serve(struct exchange *exchange, void (*serve)(struct exchange *exchange))
{
    struct quota_meter *meter = exchange->env->meter;
    int64_t now_ms = driver_now_ms(exchange->env->driver);
    struct span agent = span_from_cstr(exchange->agent);
    if (has_quota(exchange->route)) {
        exchange->shares =
            quota_meter_lookup(meter, exchange_state(exchange), exchange->principal, agent);
    }

    /* No quota rejects a heartbeat, or its worker would lose its shards. */
    bool may_reject = !is_heartbeat(exchange->route);
    if (!may_reject) {
        exchange->conn->is_over_rate = false;
    }
    if (exchange->conn->is_over_rate && has_quota(exchange->route)) {
        reject(exchange, "Your address opens more connections", QUOTA_CONNECTION_RATE);
        return;
    }

    const struct request_quotas *shares = &exchange->shares;
    if (!request_quotas_are_set(shares)) {
        serve(exchange);
        return;
    }
    if (may_reject) {
        int64_t throttle_ms =
            quota_meter_throttle_ms(meter, shares, exchange->principal, agent, now_ms);
        if (throttle_ms > 0) {
            reject(exchange, "You have used more request time", QUOTA_REQUEST_PERCENTAGE);
            return;
        }
    }

    const struct driver *driver = exchange->env->driver;
    int64_t began_us = driver_billing_us(driver);
    serve(exchange);
    int64_t used_us = driver_billing_us(driver) - began_us;
    quota_meter_charge(meter, shares, QUOTA_METER_REQUEST_US + used_us, now_ms);
}

void rate_limit_charge_task(const struct exchange *exchange)
{
    const struct port_env *env = exchange->env;
    if (request_quotas_are_set(&exchange->shares)) {
        quota_meter_charge(env->meter, &exchange->shares, scheduler_used_us(env->scheduler),
                           driver_now_ms(env->driver));
    }
}
