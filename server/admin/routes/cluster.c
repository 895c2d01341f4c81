/* GET /v1/cluster: the nodes, the leader and totals. GET /node returns the local, possibly stale
 * view and needs no quorum. Like Metadata, both need no ACL, since clients use them to find the
 * leader. */
#include <stdio.h>
#include <stdlib.h>

#include "rpc/build.h"
#include "server/admin/handlers.h"
#include "server/core/state/state.h"
#include "server/core/state/state_size.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/to_json.h"
#include "server/http/respond.h"
#include "server/server.h"
#include "server/system/clock.h"

static json_t *endpoint(struct span host, int32_t port)
{
    if (span_is_null(host)) {
        return json_null();
    }
    json_t *json = to_json_object();
    to_json_set(json, "host", to_json_text(host));
    to_json_set(json, "port", to_json_number((uint64_t)port));
    return json;
}

static json_t *listeners_of(const struct node *node)
{
    json_t *list = to_json_array();
    for (int32_t i = 0; i < node->listeners_count; i++) {
        json_t *one = endpoint(node->listeners[i].host, node->listeners[i].port);
        to_json_set(one, "name", to_json_text(node->listeners[i].name));
        to_json_add(list, one);
    }
    return list;
}

static json_t *show_node(const struct driver *driver, const struct node *node)
{
    bool is_self = node->id == driver->node_id;
    struct raftlog_progress progress = {0};
    bool is_known = raftlog_progress(driver->log, node->id, &progress);
    json_t *json = to_json_object();
    to_json_set(json, "id", to_json_number(node->id));
    to_json_set(json, "rack", to_json_text(node->rack));
    to_json_set(json, "is_leader", json_boolean(node->id == driver->leader_id));
    to_json_set(json, "is_up", json_boolean(is_self || driver_is_peer_active(driver, node->id)));
    to_json_set(json, "may_vote", json_boolean(progress.may_vote));
    to_json_set(json, "index", is_known ? to_json_number(progress.applied_index) : json_null());
    to_json_set(json, "peer_tls",
                is_self || !driver_is_peer_active(driver, node->id)
                    ? json_null()
                    : json_string(raftlog_protection_text(progress.protection)));
    to_json_set(json, "highest_feature_level", json_integer(node->feature_level));
    to_json_set(json, "listeners", listeners_of(node));
    to_json_set(json, "admin", endpoint(node->admin_host, node->admin_port));
    to_json_set(json, "workers", endpoint(node->workers_host, node->workers_port));
    return json;
}

/* A node's own registration is newer than the registry, and is known without a majority, too. */
static json_t *show_nodes(const struct driver *driver, bool are_members)
{
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    json_t *list = to_json_array();
    for (size_t i = 0, count = raftlog_nodes(driver->log, nodes); i < count; i++) {
        if (nodes[i].is_member == are_members) {
            const struct node unknown = {.id = nodes[i].id};
            struct node *met =
                nodes[i].registration.len > 0 ? node_new(unknown.id, nodes[i].registration) : NULL;
            const struct node *node =
                met != NULL ? met : state_node(driver_state(driver), unknown.id);
            to_json_add(list, show_node(driver, node != NULL ? node : &unknown));
            free(met);
        }
    }
    return list;
}

static json_t *show_certificates(const struct tls_listeners *listeners)
{
    json_t *list = to_json_array();
    for (const struct tls_listener *listener = listeners->listener;
         listener < listeners->listener + CONFIG_LISTENER_SLOTS; listener++) {
        if (listener->context != NULL && listener->info.serial[0] != '\0') {
            json_t *json = to_json_object();
            to_json_set(json, "listener", json_string(listener->config->name));
            to_json_set(json, "subject", to_json_text(span_from_cstr(listener->info.subject)));
            to_json_set(json, "expires_ms", json_integer(listener->info.chain_expires_s * 1000));
            to_json_add(list, json);
        }
    }
    return list;
}

/* Details of the responding node. */
static json_t *show_own(const struct server *server, const struct raftlog_stats *stats)
{
    json_t *json = to_json_object();
    to_json_set(json, "version", json_string(ROSTER_VERSION));
    to_json_set(json, "clock_ms", json_integer(clock_wall_ms()));
    to_json_set(json, "disk_free_bytes",
                stats->free_bytes >= 0 ? json_integer(stats->free_bytes) : json_null());
    to_json_set(json, "certificates", show_certificates(&server->tls));
    to_json_set(json, "is_gateway", json_boolean(server->config->gateway.is_on));
    return json;
}

static json_t *show_totals(const struct state_totals *totals, const struct config *config)
{
    json_t *json = to_json_object();
    to_json_set(json, "groups", to_json_number(totals->groups));
    to_json_set(json, "members", to_json_number(totals->members));
    to_json_set(json, "offsets", to_json_number(totals->offsets));
    to_json_set(json, "topics", to_json_number(totals->topics));
    to_json_set(json, "partitions", to_json_number(totals->partitions));
    to_json_set(json, "state_bytes", to_json_number(state_size_total(totals)));
    to_json_set(json, "state_bytes_max", to_json_number((uint64_t)config->state_bytes_max));
    return json;
}

void cluster_respond(struct exchange *exchange, const void *response)
{
    const struct server *server = exchange->server;
    const struct state *state = exchange_state(exchange);
    const struct state_totals *totals = state_totals(state);
    json_t *json = to_json_object();
    struct raftlog_stats stats;
    char hash[20];
    uint64_t leader = server->driver.leader_id;
    (void)response;
    raftlog_stats(server->driver.log, &stats);
    snprintf(hash, sizeof hash, "%016llx", (unsigned long long)totals->hash);
    to_json_set(json, "cluster_id", json_string(server->config->cluster_id));
    to_json_set(json, "node", to_json_number(server->driver.node_id));
    to_json_set(json, "leader", leader == 0 ? json_null() : to_json_number(leader));
    to_json_set(json, "config_epoch", to_json_number(stats.config_epoch));
    to_json_set(json, "term",
                to_json_number(totals->term & UINT32_MAX)); /* without its configuration epoch */
    to_json_set(json, "index", to_json_number(totals->index));
    to_json_set(json, "state_hash", json_string(hash));
    to_json_set(json, "feature_level", json_integer(totals->feature_level));
    to_json_set(json, "nodes", show_nodes(&server->driver, true));
    to_json_set(json, "learners", show_nodes(&server->driver, false));
    to_json_set(json, "own", show_own(server, &stats));
    to_json_set(json, "totals",
                authz_may_describe(exchange, ACL_CLUSTER, ACL_CLUSTER_NAME)
                    ? show_totals(totals, server->config)
                    : json_null());
    respond_json(exchange, 200, json);
}
