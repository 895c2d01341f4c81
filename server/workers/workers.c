#include "server/workers/workers.h"

#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/descriptors.h"
#include "server/http/exchange.h"
#include "server/http/respond.h"
#include "server/http/route_macros.h"
#include "server/server.h"
#include "server/workers/handlers.h"

static const struct route routes[] = {
#include "server/workers/routes.def"
    {0}};

/* Workers get only the spare file descriptors, so they cannot starve the other listeners. */
static int64_t connections_max(const struct config *config)
{
    int64_t max = descriptors_spare(config) - descriptors_for_gateway(config);
    return min(max, config->workers_connections_max);
}

bool workers_listen(struct workers *workers,
                    struct config *config,
                    char *message,
                    size_t message_len)
{
    *workers = (struct workers){0};
    if (!config->has_workers) {
        snprintf(
            message, message_len,
            "this node does not use the default ports, or shares its machine; set workers.listen");
    } else if (connections_max(config) < 1) {
        snprintf(message, message_len,
                 "workers.listen: the open file limit leaves none for workers; raise it, or lower "
                 "max.connections");
    } else if (port_bind(&workers->port, "workers.listen",
                         &config->listener[CONFIG_LISTENER_WORKERS], &config->workers, message,
                         message_len)) {
        return true;
    }

    /* There is no port. That is an error only if the operator has asked for one. */
    if (config->is_workers_auto) {
        log_event(config->has_workers ? LOG_LEVEL_WARN : LOG_LEVEL_INFO,
                  "no_workers_port reason=\"%s\"", message);
        config->has_workers = false;
    }
    return !config->has_workers;
}

static void stopping(void *ctx)
{
    struct workers *workers = ctx;
    watch_end_waits(&workers->watch);
    forward_end_waits(&workers->port);
}

static bool is_busy(void *ctx)
{
    const struct workers *workers = ctx;
    return port_is_busy(&workers->port);
}

static void close_port(void *ctx)
{
    struct workers *workers = ctx;
    watch_finish(&workers->watch);
    port_close(&workers->port);
    watch_close(&workers->watch);
    ensure(workers->port.queued_bytes == 0);
}

void workers_open(struct workers *workers, struct server *server)
{
    const struct config *config = server->config;
    if (!config->has_workers) {
        return;
    }

    int64_t max = connections_max(config);
    if (max < config->workers_connections_max) {
        log_event(LOG_LEVEL_INFO,
                  "limit_lowered key=workers.max.connections limit=%lld reason=\"max.connections "
                  "uses the rest of the open file limit\"",
                  (long long)max);
    }

    int64_t per_ip = config->workers_connections_per_ip_max;
    if (per_ip == 0) {
        per_ip = limits_percent(max, config->percent_per_ip_max);
    }

    const struct port_options options = {
        .name = "workers",
        .listener = &config->listener[CONFIG_LISTENER_WORKERS],
        .routes = routes,
        .owner = workers,
        .at = &config->workers,
        .advertised = &config->workers_redirect,
        .connections_max = (size_t)max,
        .connections_per_ip_max = (size_t)per_ip,
        .requests_max = SIZE_MAX,
        .body_bytes_max = (size_t)config->workers_body_bytes_max,
        .queued_bytes_max = (size_t)config->workers_queued_bytes_max,
        .queued_bytes_per_ip_max =
            (size_t)(config->workers_queued_bytes_max / 100 * config->percent_per_ip_max),
        .timeout_ms = config->workers_timeout_ms,
    };
    port_open(&workers->port, server_port_env(server), &options);
    watch_init(&workers->watch, &workers->port);
    server->workers = (struct server_part){
        .close = close_port, .stopping = stopping, .is_busy = is_busy, .ctx = workers};
}

/* GET /leaderz: tells a load balancer which node serves heartbeats without forwarding. */

void workers_leaderz_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct server *server = exchange->server;
    bool leads = driver_is_leading(&server->driver) && server->stop_phase == STOP_RUNNING;
    const char *text = leads ? "this node is the leader\n" : "this node is not the leader\n";
    respond_text(exchange, leads ? 200 : 503, "text/plain; charset=utf-8", span_from_cstr(text));
}

/* GET /openapi.json. For ccache, this names __TIME__: see admin/web_files.c. */
void workers_openapi_respond(struct exchange *exchange, const void *response)
{
    static const uint8_t description[] = {
#embed "../../docs/workers.openapi.json"
    };
    (void)response;
    respond_text(exchange, 200, "application/json", span_of(description, sizeof description));
}
