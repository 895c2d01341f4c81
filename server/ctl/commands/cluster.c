/* rosterctl cluster status: one node's view of the cluster, and each node's own status. */
#include "server/ctl/commands/cluster.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/minmax.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/time_limit.h"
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

/* Returns the node's own view, or NULL if it does not respond at its admin address. */
static json_t *fetch_own_view(struct client *client, const json_t *node)
{
    const json_t *admin = json_object_get(node, "admin");
    int port = (int)json_integer_value(json_object_get(admin, "port"));
    json_t *view =
        port == 0 ? NULL : client_get_from(client, ctl_text(admin, "host"), port, "/node");
    if (!json_equal(json_object_get(view, "node"), json_object_get(node, "id"))) {
        json_decref(view);
        return NULL;
    }
    return view;
}

/* Adds the node's "own", which is null if it does not respond. */
static void fetch_node_status(void *client, json_t *node)
{
    json_t *view = fetch_own_view(client, node);
    json_t *own = json_object_get(view, "own");
    if (own != NULL) {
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

/* [name] NULL: any. */
static json_t *find_finding(const json_t *view, const char *code, const char *name)
{
    const json_t *findings = json_object_get(view, "findings");
    for (size_t i = 0; i < json_array_size(findings); i++) {
        json_t *finding = json_array_get(findings, i);
        if (strcmp(ctl_text(finding, "code"), code) == 0 &&
            (name == NULL || strcmp(ctl_text(finding, "name"), name) == 0)) {
            return finding;
        }
    }
    return NULL;
}

static void add_finding(json_t *view,
                        const char *severity,
                        const char *code,
                        const char *message,
                        const char *advice)
{
    json_array_append_new(json_object_get(view, "findings"),
                          json_pack("{ss ss ss ss ss ss sn}", "scope", "cluster", "name",
                                    ctl_text(view, "cluster_id"), "code", code, "severity",
                                    severity, "message", message, "advice", advice, "command"));
}

/* Whether each node is down, or has responded within [age_ms]. */
static bool is_fresh(const json_t *view, int64_t age_ms)
{
    const json_t *nodes = json_object_get(view, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (json_is_true(json_object_get(node, "is_up")) &&
            json_integer_value(json_object_get(node, "silent_ms")) > age_ms) {
            return false;
        }
    }
    return true;
}

/* Gets a view as cluster_diagnose() does. An election is waited for unless a finding rules it out.
 * A node counts as up for some seconds after it fails, so [needs_fresh] also waits until each one
 * has responded again or is down. */
static enum ctl_status fetch(struct client *client, bool needs_fresh, json_t **view)
{
    int64_t began_ms = clock_monotonic_ms();
    bool has_leader;
    bool is_stale;
    *view = NULL;
    do {
        int64_t age_ms = clock_monotonic_ms() - began_ms;
        json_decref(*view);
        *view = client_probe(client, "/v1/cluster");
        has_leader = *view != NULL;
        /* The grace period is for a node that can tell why there is no leader. */
        bool is_silent = !client_has_reached_node(client) && !client_was_rejected(client);
        if (is_silent && time_limit_has_passed()) {
            return client_report_timeout(client);
        }
        bool was_rejected = client_was_rejected(client);
        client_reset_probes(client);
        if (!has_leader) { /* a rejected request is repeated to report its error */
            enum ctl_status status =
                client_request(client, "GET", was_rejected ? "/v1/cluster" : "/node", NULL, view);
            if (status != CTL_OK) {
                return status;
            }
        }
        is_stale = needs_fresh && !is_fresh(*view, age_ms);
    } while ((is_stale || (!has_leader && find_finding(*view, "no_leader", NULL) == NULL)) &&
             client_pause(began_ms));
    if (is_stale) {
        add_finding(*view, "unknown", "nodes_not_observed",
                    "A node has not responded to its peers since this command began",
                    "Check again, with a --timeout of at least 7s.");
    }
    if (!has_leader && find_finding(*view, "no_leader", NULL) == NULL) {
        add_finding(
            *view, "error", "no_leader", "No leader has responded",
            "Look for slow disks, node_paused and raftlog_peer_unreachable in the nodes' logs.");
    }
    return has_leader ? CTL_OK : CTL_UNREACHABLE;
}

/* Queries the nodes that [view] reports as down: one that responds is partitioned instead. With
 * [seeks_leader], returns true as soon as one has a leader, and the client continues there. */
static bool find_partition(struct client *client, json_t *view, bool seeks_leader)
{
    const json_t *nodes = json_object_get(view, "nodes");
    bool has_moved = false;
    for (size_t i = 0; i < json_array_size(nodes) && !has_moved; i++) {
        const json_t *node = json_array_get(nodes, i);
        json_t *finding = find_finding(view, "node_down", ctl_text(node, "id"));
        json_t *own = finding == NULL ? NULL : fetch_own_view(client, node);
        if (json_equal(json_object_get(own, "cluster_id"), json_object_get(view, "cluster_id"))) {
            json_object_update_new(
                finding,
                json_pack(
                    "{ss so ss}", "code", "node_partitioned", "message",
                    json_sprintf("The node is running, but node %s cannot reach its peer port",
                                 ctl_text(view, "node")),
                    "advice",
                    "Repair the network between them, or what raftlog_peer_rejected reports in "
                    "their logs."));
            has_moved = seeks_leader && json_is_integer(json_object_get(own, "leader"));
        }
        json_decref(own);
    }
    if (has_moved) {
        client_add_last_node(client);
    }
    return has_moved;
}

enum ctl_status cluster_diagnose(struct ctl *ctl, json_t **view)
{
    enum ctl_status status = fetch(ctl->client, true, view);
    if (find_partition(ctl->client, *view, status != CTL_OK)) {
        json_decref(*view);
        status = fetch(ctl->client, true, view);
        find_partition(ctl->client, *view, false);
    }
    return status;
}

enum ctl_status cluster_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *cluster;
    (void)argc;
    (void)argv;
    enum ctl_status status = fetch(ctl->client, false, &cluster);
    if (cluster == NULL) {
        return status;
    }
    if (status != CTL_OK) {
        ctl_error("%s; see rosterctl doctor",
                  ctl_text(find_finding(cluster, "no_leader", NULL), "message"));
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
