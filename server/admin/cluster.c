/* GET /v1/cluster: the nodes, the leader, and totals. GET /node shows the same as the asked
 * node sees it, which needs no majority and may be out of date. */
#include <stdio.h>

#include "server/admin/answer.h"
#include "server/admin/exchange.h"
#include "server/admin/shape.h"
#include "server/admin/views.h"
#include "server/core/facts/state.h"
#include "server/core/facts/weight.h"
#include "server/server.h"

static json_t *endpoint(struct span host, int32_t port)
{
    json_t *json = shape_object();
    shape_set(json, "host", shape_text(host));
    shape_set(json, "port", shape_number((uint64_t)port));
    return json;
}

static json_t *listeners_of(const struct node *node)
{
    json_t *list = shape_array();
    for (int32_t i = 0; i < node->listeners_count; i++) {
        json_t *one = endpoint(node->listeners[i].host, node->listeners[i].port);
        shape_set(one, "name", shape_text(node->listeners[i].name));
        shape_add(list, one);
    }
    return list;
}

static json_t *show_node(const struct driver *driver, const struct node *node)
{
    bool is_self = node->id == driver->node_id;
    struct raftlog_progress progress = {0};
    bool is_known = raftlog_progress(driver->log, node->id, &progress);
    json_t *json = shape_object();
    shape_set(json, "id", shape_number(node->id));
    shape_set(json, "rack", shape_text(node->rack));
    shape_set(json, "is_leader", json_boolean(node->id == driver->leader_id));
    shape_set(json, "is_up", json_boolean(is_self || driver_hears(driver, node->id)));
    shape_set(json, "may_vote", json_boolean(progress.may_vote));
    shape_set(json, "index", is_known ? shape_number(progress.applied_index) : json_null());
    shape_set(json, "highest_feature_level", json_integer(node->feature_level));
    shape_set(json, "listeners", listeners_of(node));
    shape_set(json, "admin",
              span_is_null(node->admin_host) ? json_null()
                                             : endpoint(node->admin_host, node->admin_port));
    return json;
}

static json_t *show_totals(const struct state_totals *totals, const struct config *config)
{
    json_t *json = shape_object();
    shape_set(json, "groups", shape_number(totals->groups));
    shape_set(json, "members", shape_number(totals->members));
    shape_set(json, "offsets", shape_number(totals->offsets));
    shape_set(json, "topics", shape_number(totals->topics));
    shape_set(json, "partitions", shape_number(totals->partitions));
    shape_set(json, "state_bytes", shape_number(weight_of_state(totals)));
    shape_set(json, "state_bytes_max", shape_number((uint64_t)config->state_bytes_max));
    return json;
}

void cluster_show(struct exchange *exchange, const void *response)
{
    const struct server *server = exchange->server;
    const struct state *state = exchange_state(exchange);
    const struct state_totals *totals = state_totals(state);
    json_t *json = shape_object();
    json_t *nodes = shape_array();
    char hash[20];
    uint64_t leader = server->driver.leader_id;
    (void)response;
    for (size_t i = 0; i < server->config->peers_count; i++) {
        const struct node unregistered = {.id = server->config->peers[i].id};
        const struct node *node = state_node(state, unregistered.id);
        shape_add(nodes, show_node(&server->driver, node != NULL ? node : &unregistered));
    }
    snprintf(hash, sizeof hash, "%016llx", (unsigned long long)totals->hash);
    shape_set(json, "cluster_id", json_string(server->config->cluster_id));
    shape_set(json, "node", shape_number(server->driver.node_id));
    shape_set(json, "leader", leader == 0 ? json_null() : shape_number(leader));
    shape_set(json, "term", shape_number(totals->term));
    shape_set(json, "index", shape_number(totals->index));
    shape_set(json, "state_hash", json_string(hash));
    shape_set(json, "feature_level", json_integer(totals->feature_level));
    shape_set(json, "nodes", nodes);
    shape_set(json, "totals", show_totals(totals, server->config));
    answer_json(exchange, 200, json);
}
