/* rosterctl cluster status and health: one node's view of the cluster, and each node's own status.
 */
#include <stdio.h>
#include <string.h>

#include "rpc/base/minmax.h"
#include "server/ctl/cli/list.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/client/client.h"
#include "server/ctl/ctl.h"
#include "server/system/clock.h"

static const char *const lists[] = {"nodes", "learners"};

static void endpoint(const json_t *of, char *text, size_t len)
{
    snprintf(text, len, "%s:%s", ctl_text(of, "host"), ctl_text(of, "port"));
}

/* Prints the days until the first of the node's certificates expires. */
static void print_certificate(struct ctl_table *table, const json_t *own)
{
    const json_t *all = json_object_get(own, "certificates");
    json_int_t left_ms = INT64_MAX;
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_int_t ms = json_integer_value(json_object_get(json_array_get(all, i), "expires_ms")) -
                        json_integer_value(json_object_get(own, "clock_ms"));
        left_ms = min(left_ms, ms);
    }
    char text[40];
    snprintf(text, sizeof text, "%lldd", left_ms / (24LL * 3600 * 1000));
    table_cell(table, left_ms == INT64_MAX ? "-" : left_ms < 0 ? "expired" : text);
}

static void print_own(struct ctl_table *table, const json_t *own)
{
    const json_t *free_bytes = json_object_get(own, "disk_free_bytes");
    char text[40];
    table_cell(table, ctl_text(own, "config_epoch"));
    snprintf(text, sizeof text, "%.1fGiB", json_number_value(free_bytes) / (1 << 30));
    table_cell(table, json_is_integer(free_bytes) ? text : "-");
    snprintf(text, sizeof text, "%+lldms",
             json_integer_value(json_object_get(own, "clock_ahead_ms")));
    table_cell(table, json_is_object(own) ? text : "-");
    table_cell(table, ctl_text(own, "peer_tls"));
    print_certificate(table, own);
    table_cell(table, ctl_text(own, "version"));
}

static void print_node(struct ctl_table *table, const json_t *node, const char *role)
{
    const json_t *listener = json_array_get(json_object_get(node, "listeners"), 0);
    const json_t *admin = json_object_get(node, "admin");
    char text[320];
    table_cell(table, ctl_text(node, "id"));
    table_cell(table, json_is_true(json_object_get(node, "is_leader")) ? "leader" : role);
    table_cell(table, ctl_text(node, "is_up"));
    table_cell(table, ctl_text(node, "may_vote"));
    table_cell(table, ctl_text(node, "index"));
    endpoint(listener, text, sizeof text);
    table_cell(table, listener == NULL ? "-" : text);
    endpoint(admin, text, sizeof text);
    table_cell(table, json_is_null(admin) ? "-" : text);
    table_cell(table, ctl_text(node, "rack"));
    print_own(table, json_object_get(node, "own"));
}

static void print(const json_t *cluster)
{
    const json_t *totals = json_object_get(cluster, "totals");
    const char *others = json_is_null(json_object_get(cluster, "leader")) ? "-" : "follower";
    struct ctl_table table;
    printf("CLUSTER %s  LEADER %s  TERM %s  INDEX %s\n", ctl_text(cluster, "cluster_id"),
           ctl_text(cluster, "leader"), ctl_text(cluster, "term"), ctl_text(cluster, "index"));
    printf("GROUPS %s  MEMBERS %s  OFFSETS %s  TOPICS %s  PARTITIONS %s\n",
           ctl_text(totals, "groups"), ctl_text(totals, "members"), ctl_text(totals, "offsets"),
           ctl_text(totals, "topics"), ctl_text(totals, "partitions"));
    printf("BYTES %s of %s  FEATURE-LEVEL %s\n\n", ctl_text(totals, "state_bytes"),
           ctl_text(totals, "state_bytes_max"), ctl_text(cluster, "feature_level"));
    table_open(&table,
               "NODE ROLE UP VOTES INDEX +CLIENTS >ADMIN +RACK +CONFIG-EPOCH DISK-FREE CLOCK "
               "+PEER-TLS CERTIFICATE +VERSION");
    for (int list = 0; list < 2; list++) {
        const json_t *nodes = json_object_get(cluster, lists[list]);
        for (size_t i = 0; i < json_array_size(nodes); i++) {
            print_node(&table, json_array_get(nodes, i), list == 0 ? others : "learner");
        }
    }
    table_print(&table);
    table_close(&table);
}

/* Calls [fn] for each member and learner of a view. */
static void each_node(const json_t *view, void (*fn)(void *ctx, json_t *node), void *ctx)
{
    for (int list = 0; list < 2; list++) {
        const json_t *nodes = json_object_get(view, lists[list]);
        for (size_t i = 0; i < json_array_size(nodes); i++) {
            fn(ctx, json_array_get(nodes, i));
        }
    }
}

static void take_progress(void *node, json_t *reported)
{
    if (json_equal(json_object_get(reported, "id"), json_object_get(node, "id"))) {
        json_object_set(node, "may_vote", json_object_get(reported, "may_vote"));
        json_object_set(node, "index", json_object_get(reported, "index"));
    }
}

/* Keeps the weakest security level among a node's peer connections. */
static void keep_weakest(void *own, json_t *other)
{
    json_t *next = json_object_get(other, "peer_tls");
    const char *so_far = json_string_value(json_object_get(own, "peer_tls"));
    if (json_is_string(next) && (so_far == NULL || strcmp(so_far, "certificates") == 0 ||
                                 strcmp(json_string_value(next), "none") == 0)) {
        json_object_set(own, "peer_tls", next);
    }
}

/* Queries the node itself, and adds its "own": null if it does not respond at its admin address. */
static void fetch_node_status(void *client, json_t *node)
{
    const json_t *admin = json_object_get(node, "admin");
    int port = (int)json_integer_value(json_object_get(admin, "port"));
    json_t *view =
        port == 0 ? NULL : client_get_from(client, ctl_text(admin, "host"), port, "/node");
    json_t *own = json_object_get(view, "own");
    if (own != NULL && json_equal(json_object_get(view, "node"), json_object_get(node, "id"))) {
        json_int_t ahead_ms =
            json_integer_value(json_object_get(own, "clock_ms")) - clock_wall_ms();
        json_object_set_new(own, "clock_ahead_ms", json_integer(ahead_ms));
        json_object_set(own, "config_epoch", json_object_get(view, "config_epoch"));
        each_node(view, take_progress, node);
        each_node(view, keep_weakest, own);
    } else {
        own = json_null();
    }
    json_object_set(node, "own", own);
    json_decref(view);
}

static bool lacks_quorum(const json_t *view)
{
    const json_t *nodes = json_object_get(view, "nodes");
    size_t up = 0;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        if (json_is_true(json_object_get(json_array_get(nodes, i), "is_up"))) {
            up++;
        }
    }
    return up > 0 && 2 * up <= json_array_size(nodes);
}

/* Gets the leader's view. If that fails, [*view] is that of any node, or NULL. An election is
 * waited for only if enough nodes are up to hold one. A node counts another one as up for five
 * seconds after it stops responding, so it is queried again meanwhile. */
static enum ctl_status fetch(struct client *client, json_t **view)
{
    bool has_responded;
    do {
        *view = client_probe(client, "/v1/cluster");
        if (*view != NULL) {
            return CTL_OK;
        }
        *view = client_probe(client, "/node");
        if (lacks_quorum(*view)) {
            ctl_error(
                "node %s cannot reach a quorum: start the nodes that are not UP, or fix the "
                "network",
                ctl_text(*view, "node"));
            return CTL_UNREACHABLE;
        }
        has_responded = *view != NULL;
        json_decref(*view);
    } while (has_responded && client_pause(client));
    enum ctl_status status = client_request(client, "GET", "/v1/cluster", NULL, view);
    if (status == CTL_UNREACHABLE) {
        *view = client_probe(client, "/node");
    }
    return status;
}

enum ctl_status cluster_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *cluster;
    (void)argc;
    (void)argv;
    enum ctl_status status = fetch(ctl->client, &cluster);
    if (cluster == NULL) {
        return status;
    }
    if (status != CTL_OK) {
        ctl_error("no leader responded; showing the view of node %s, which may be stale",
                  ctl_text(cluster, "node"));
    }
    each_node(cluster, fetch_node_status, ctl->client);
    if (ctl->is_json) {
        ctl_print_json(cluster);
    } else {
        print(cluster);
    }
    json_decref(cluster);
    return status;
}

enum ctl_status cluster_health_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *cluster;
    (void)argc;
    (void)argv;
    enum ctl_status status = fetch(ctl->client, &cluster);
    json_t *nodes = json_object_get(cluster, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        bool is_up = json_is_true(json_object_get(node, "is_up"));
        if (!is_up || json_is_false(json_object_get(node, "may_vote"))) {
            ctl_error(
                "node %s %s", ctl_text(node, "id"),
                is_up ? "cannot vote until it has caught up" : "is down: start or replace it");
            ctl_errors_set_code("UNHEALTHY");
            status = status == CTL_OK ? CTL_REJECTED : status;
        }
    }
    if (ctl->is_json) {
        json_t *health = json_pack("{sbsO?}", "healthy", status == CTL_OK, "nodes", nodes);
        ctl_print_json(health);
        json_decref(health);
    } else if (cluster != NULL) {
        printf("cluster %s is %shealthy\n\n", ctl_text(cluster, "cluster_id"),
               status == CTL_OK ? "" : "not ");
        list_print(nodes, "NODE LEADER UP VOTES", "id is_leader is_up may_vote");
    }
    json_decref(cluster);
    return status;
}
