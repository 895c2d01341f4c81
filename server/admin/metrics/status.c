#include "server/admin/metrics/status.h"

#include <stdio.h>
#include <string.h>

#include "server/admin/admin.h"
#include "server/auth/authenticator.h"
#include "server/core/coordinator.h"
#include "server/core/state/security/user.h"
#include "server/core/state/state.h"
#include "server/core/state/state_size.h"
#include "server/server.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"

#define STATUS(type, name, status, value, help) add(&line, "", status, (uint64_t)(value));
#define EACH_COUNTER(prefix, status_prefix, field, value, ...) \
    add(&line, status_prefix, field, value);
#define EACH_LIMIT(status_prefix, field, value, ...) add(&line, status_prefix, field, value);

static const char *role_of(const struct server *server)
{
    if (server->stop_phase != STOP_RUNNING) {
        return "stopping";
    }
    if (driver_is_leading(&server->driver)) {
        return "leading";
    }
    return server->driver.leader_id == server->driver.node_id ? "settling" : "following";
}

static void add(struct buf *line, const char *prefix, const char *name, uint64_t value)
{
    char text[100];
    snprintf(text, sizeof text, " %s%s=%llu", prefix, name, (unsigned long long)value);
    buf_append(line, text, strlen(text));
}

void status_log(const struct admin *admin)
{
    /* The rows of metrics.def refer to these variables. */
    struct server *server = admin->server;
    struct buf line = BUF_EMPTY;
    const struct coordinator_counters *core = coordinator_counters(server->driver.coordinator);
    const struct state_totals *totals = state_totals(driver_state(&server->driver));
    struct raftlog_stats log = {0};
    if (server->driver.log != NULL) {
        raftlog_stats(server->driver.log, &log);
    }
#include "server/admin/metrics/metrics_expand.h"
    add(&line, "", "longest_iteration_ms", (uint64_t)server->longest_iteration_ms);
    add(&line, "", "longest_iteration_cpu_us", (uint64_t)server->longest_iteration_cpu_us);
    log_event(LOG_LEVEL_INFO, "status role=%s state_hash=%016llx%.*s", role_of(server),
              (unsigned long long)totals->hash, (int)line.len, (const char *)line.data);
    buf_close(&line);
    server->longest_iteration_ms = 0;
    server->longest_iteration_cpu_us = 0;
}
