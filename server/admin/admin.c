#include "server/admin/admin.h"

#include "server/admin/gateway_check.h"
#include "server/admin/handlers.h"
#include "server/admin/health_driver.h"
#include "server/admin/metrics/status.h"
#include "server/descriptors.h"
#include "server/http/route_macros.h"
#include "server/server.h"
#include "server/system/clock.h"

const struct route admin_routes[] = {
#include "server/admin/routes.def"
    {0}};

static void report(void *ctx)
{
    status_log(ctx);
}

static void stopping(void *ctx)
{
    gateway_check_stop(ctx);
    kafka_groups_stop(ctx);
    kafka_offsets_stop(ctx);
}

static bool is_busy(void *ctx)
{
    const struct admin *admin = ctx;
    return port_is_busy(&admin->port);
}

static void close_admin(void *ctx)
{
    struct admin *admin = ctx;
    if (admin->server->config->has_admin) {
        port_close(&admin->port);
        health_driver_close(admin);
    }
    collector_close(&admin->collector);
}

bool admin_open(struct admin *admin,
                struct server *server,
                const struct port *workers,
                char *message,
                size_t message_len)
{
    const struct config *config = server->config;
    *admin = (struct admin){.server = server, .started_ms = clock_wall_ms(), .workers = workers};

    /* With or without a port, a node logs its status line and reports to its peers. */
    server->admin = (struct server_part){.close = close_admin, .report = report, .ctx = admin};
    self_check_init(admin);
    collector_open(&admin->collector, admin);
    if (!config->has_admin) {
        return true;
    }
    if (!port_bind(&admin->port, "admin.listen", &config->listener[CONFIG_LISTENER_ADMIN],
                   &config->admin, message, message_len)) {
        return false;
    }

    int64_t connections_max = descriptors_for_admin(config);
    if (connections_max < config->admin_connections_max) {
        log_event(LOG_LEVEL_INFO,
                  "limit_lowered key=admin.max.connections limit=%lld reason=\"max.connections "
                  "uses most of the open file limit\"",
                  (long long)connections_max);
    }

    /* A full port closes idle connections and shares its request slots between callers, so it
     * needs no limits per address. requests_max and body_bytes_max bound the queued bytes, and
     * synchronous routes have a limit of their own: exchange_has_own_memory_limit(). */
    const struct port_options options = {
        .name = "admin",
        .listener = &config->listener[CONFIG_LISTENER_ADMIN],
        .routes = admin_routes,
        .owner = admin,
        .at = &config->admin,
        .advertised = &config->admin_redirect,
        .connections_max = (size_t)connections_max,
        .connections_per_ip_max = SIZE_MAX,
        .requests_max = (size_t)config->admin_requests_max,
        .body_bytes_max = (size_t)config->admin_body_bytes_max,
        .queued_bytes_max = SIZE_MAX,
        .queued_bytes_per_ip_max = SIZE_MAX,
        .timeout_ms = config->admin_timeout_ms,
    };
    port_open(&admin->port, server_port_env(server), &options);
    health_driver_open(admin);
    server->admin.stopping = stopping;
    server->admin.is_busy = is_busy;
    return true;
}
