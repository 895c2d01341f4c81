#include "server/admin/metrics/limit_hits.h"

#include <string.h>

#include "rpc/base/soft_ensure.h"
#include "server/admin/admin.h"
#include "server/auth/authenticator.h"
#include "server/core/coordinator.h"
#include "server/core/request/counters.h"
#include "server/server.h"
#include "server/system/log/audit_log.h"

#define EACH_LIMIT(status_prefix, field, value, name, is_routine) \
    add(limits, name, is_routine, value);

/* A limit that acts in several ways has a counter for each. They share one row. */
static void add(struct limit_hits *limits, const char *name, bool is_routine, uint64_t hits)
{
    for (size_t i = 0; i < limits->count; i++) {
        struct limit_hits_row *row = &limits->rows[i];
        if (row->is_routine == is_routine && strcmp(row->name, name) == 0) {
            row->hits += hits;
            return;
        }
    }
    if (!soft_ensure(limits->count < LIMIT_HITS_ROWS)) {
        return;
    }
    limits->rows[limits->count++] = (struct limit_hits_row){name, is_routine, hits};
}

void limit_hits_read(struct limit_hits *limits, const struct admin *admin)
{
    /* The rows of metrics.def refer to these variables. */
    const struct server *server = admin->server;
    const struct coordinator_counters *core = coordinator_counters(server->driver.coordinator);
    limits->count = 0;
#include "server/admin/metrics/metrics_expand.h"
}
