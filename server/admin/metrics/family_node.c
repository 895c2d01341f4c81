/* Labelled metrics about the node. */
#include <string.h>

#include "rpc/build.h"
#include "server/admin/metrics/family.h"
#include "server/admin/metrics/limit_hits.h"
#include "server/core/coordinator.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/security/acls.h"
#include "server/core/state/security/user.h"
#include "server/core/state/state_size.h"
#include "server/gateway/gateway.h"
#include "server/gateway/offsets/limits.h"
#include "server/gateway/offsets/offset_sync.h"
#include "server/server.h"

void family_node_info(struct exposition *out, const struct server *server)
{
    const char *cluster = exposition_escape(out->arena, span_from_cstr(server->config->cluster_id));
    const char *labels =
        exposition_print(out->arena, "cluster_id=\"%s\",node_id=\"%lld\",version=\"%s\"", cluster,
                         (long long)server->config->node_id, ROSTER_VERSION);
    exposition_whole(out, labels, 1);
}

void family_node_peers(struct exposition *out, const struct server *server)
{
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    size_t count = raftlog_nodes(server->driver.log, nodes);
    for (size_t i = 0; i < count; i++) {
        unsigned long long id = nodes[i].id;
        if (nodes[i].is_member && id != server->driver.node_id) {
            exposition_whole(out, exposition_print(out->arena, "peer=\"%llu\"", id),
                             driver_is_peer_active(&server->driver, id));
        }
    }
}

void family_node_memory(struct exposition *out)
{
    size_t bytes;
    if (uv_resident_set_memory(&bytes) == 0) {
        exposition_whole(out, "", bytes);
    }
}

void family_node_listeners(struct exposition *out, const struct server *server, size_t field)
{
    for (size_t i = 0; i < CONFIG_LISTENER_SLOTS; i++) {
        const struct tls_listener *listener = &server->tls.listener[i];
        uint64_t value;
        if (listener->context != NULL) {
            memcpy(&value, (const char *)listener + field, sizeof value);
            exposition_whole(
                out, exposition_print(out->arena, "listener=\"%s\"", listener->config->name),
                value);
        }
    }
}

/* ---- Requests ---- */

void family_node_responses(struct exposition *out, const struct server *server)
{
    const struct api *api = NULL;
    while ((api = api_next(api)) != NULL) {
        for (int i = 0; i < KAFKA_ERRORS; i++) {
            int error = KAFKA_UNKNOWN_SERVER_ERROR + i;
            uint64_t count = server->conns.responses[api->row].by_error[i];
            if (count > 0 || error == KAFKA_NONE) {
                const char *labels = exposition_print(out->arena, "api=\"%s\",error=\"%s\"",
                                                      api->name, kafka_error_name(error));
                exposition_whole(out, labels, count);
            }
        }
    }
}

void family_node_http_responses(struct exposition *out, const struct port *port)
{
    for (int status = 0; status < PORT_STATUSES; status++) {
        uint64_t count = port->counters.responses[status];
        if (count > 0 || status == 200) {
            exposition_whole(out, exposition_print(out->arena, "status=\"%d\"", status), count);
        }
    }
}

void family_node_waits(struct exposition *out, const struct server *server)
{
    const struct api *api = NULL;
    while ((api = api_next(api)) != NULL) {
        if (coordinator_serves(api->key)) {
            exposition_histogram(out, exposition_print(out->arena, "api=\"%s\"", api->name),
                                 &server->conns.responses[api->row].waits);
        }
    }
}

/* ---- Limits ---- */

/* The limits that have no quota, but fair shares or a permission on the cluster. Histories and
 * caches are left out, because they are normally full. */
static void visit_shared_tables(const struct admin *admin,
                                const struct group_scan *scan,
                                uint32_t own_scrapes,
                                void (*visit)(void *ctx, const struct family_limit *limit),
                                void *ctx)
{
    const struct server *server = admin->server;
    const struct state *state = driver_state(&server->driver);
    struct coordinator_tables core = coordinator_tables(server->driver.coordinator);
    int64_t commits = 0;
    if (server->to_kafka != NULL) {
        commits = offset_sync_commits_count(server->to_kafka->offset_sync);
    }

    const struct {
        const char *name;
        int64_t max, used;
    } tables[] = {
        {"health.max.shards", server->config->health_shards_max, admin->health.shards.used},
        {"metrics.max.groups", server->config->metrics_groups_max, scan->urgent_count},
        {"failing_shards", LIMIT_FAILURES, core.failures},
        {"crashed_shards", LIMIT_CRASH_SHARDS, core.crash_shards},
        {"shard_reports", LIMIT_SHARD_REPORTS, core.shard_reports},
        {"shard_deletions", LIMIT_SHARD_WAITS, core.shard_waits},
        {"import_requests", LIMIT_IMPORT_WAITERS, core.import_waiters},
        {"transactional_commits", OFFSET_SYNC_COMMITS, commits},
        {"offset_lookups", ADMIN_OFFSET_LOOKUPS, admin->lookup_shares.used},
        {"scrapes", ADMIN_SCRAPES, admin->scrapes.used - own_scrapes},
        {"group_routes", LIMIT_GROUP_ROUTES, (int64_t)group_routes_used(state)},
        {"users", LIMIT_USERS, (int64_t)user_count(state)},
        {"acls", LIMIT_ACLS, acls_of(state)->count},
        {"quotas", LIMIT_QUOTAS, quotas_count(state)},
    };
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++) {
        visit(ctx,
              &(struct family_limit){tables[i].name, tables[i].max, (uint64_t)tables[i].used, -1});
    }
}

void family_node_visit_limits(const struct admin *admin,
                              const struct group_scan *scan,
                              uint32_t own_scrapes,
                              void (*visit)(void *ctx, const struct family_limit *limit),
                              void *ctx)
{
    const struct server *server = admin->server;
    const struct config *config = server->config;
    const struct state_totals *totals = state_totals(driver_state(&server->driver));
    struct raftlog_stats log;
    raftlog_stats(server->driver.log, &log);
    /* Unlike the other resources, offsets have no quota unless one of these keys is set. */
    bool has_offset_caps = config->offsets_per_user_max > 0 || config->offsets_per_ip_max > 0;
    int64_t peak_offsets = has_offset_caps ? scan->peak_offsets : -1;
    int64_t workers_max = config->workers_connections_max;
    if (config->has_workers) {
        workers_max = (int64_t)admin->workers->options.connections_max;
    }

    const struct family_limit limits[] = {
        {"coordinator.max.groups", config->groups_max, totals->groups, scan->peak_groups},
        {"coordinator.max.topics", config->topics_max, totals->topics, scan->peak_topics},
        {"coordinator.max.partitions", config->partitions_max, totals->partitions,
         scan->peak_partitions},
        {"coordinator.max.state.bytes", config->state_bytes_max, state_size_total(totals),
         scan->peak_bytes},
        {"coordinator.max.offsets", config->offsets_max, totals->offsets, peak_offsets},
        {"max.connections", config->connections_max, server->conns.count, -1},
        {"max.connections.unauthenticated", config->unauth_max, server->conns.unauth.count, -1},
        {"queued.max.bytes", config->queued_bytes_max, server->conns.budget.used, -1},
        {"raft.queue.max.bytes", config->raft_queue_bytes_max, log.queue_bytes, -1},
        {"admin.max.connections", (int64_t)admin->port.options.connections_max,
         admin->port.conns_count - own_scrapes, -1},
        {"admin.max.requests", config->admin_requests_max, admin->port.served_count - own_scrapes,
         -1},
        {"workers.max.connections", workers_max, admin->workers->conns_count, -1},
        {"workers.queued.max.bytes", config->workers_queued_bytes_max, admin->workers->queued_bytes,
         -1},
    };

    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        visit(ctx, &limits[i]);
    }
    visit_shared_tables(admin, scan, own_scrapes, visit, ctx);
}

struct limit_column {
    struct exposition *out;
    enum family_column column;
    bool has_peaks;
};

static void put_limit(void *ctx, const struct family_limit *limit)
{
    const struct limit_column *to = ctx;
    const char *labels = exposition_print(to->out->arena, "limit=\"%s\"", limit->key);
    if (to->column == FAMILY_MAX) {
        exposition_whole(to->out, labels, (uint64_t)limit->max);
    } else if (to->column == FAMILY_USED) {
        exposition_whole(to->out, labels, limit->used);
    } else if (to->has_peaks && limit->peak >= 0) {
        exposition_value(to->out, labels, limit->peak, EXPOSITION_MICRO);
    }
}

void family_node_limits(struct exposition *out,
                        const struct admin *admin,
                        const struct group_scan *scan,
                        enum family_column column)
{
    const struct config *config = admin->server->config;
    bool has_shares = config->percent_per_ip_max < 100 || config->percent_per_user_max < 100;
    bool has_offset_caps = config->offsets_per_user_max > 0 || config->offsets_per_ip_max > 0;
    bool has_caps = config->groups_per_user_max > 0 || has_offset_caps;
    bool has_quotas = has_shares || has_caps;
    bool has_peaks = has_quotas && scan->is_leader; /* only the leader scans the groups */
    family_node_visit_limits(admin, scan, 1, put_limit,
                             &(struct limit_column){out, column, has_peaks});
}

void family_node_limit_hits(struct exposition *out, const struct admin *admin)
{
    struct limit_hits limits;
    limit_hits_read(&limits, admin);
    for (size_t i = 0; i < limits.count; i++) {
        const struct limit_hits_row *row = &limits.rows[i];
        const char *labels = exposition_print(out->arena, "limit=\"%s\",routine=\"%s\"", row->name,
                                              row->is_routine ? "true" : "false");
        exposition_whole(out, labels, row->hits);
    }
}
