/* rosterctl cluster status: one node's view of the cluster, and each node's own status. */
#include "server/ctl/commands/cluster.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/minmax.h"
#include "server/ctl/cli/table.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/client.h"
#include "server/ctl/client/credentials.h"
#include "server/ctl/commands/findings.h"
#include "server/ctl/ctl.h"
#include "server/system/clock.h"

enum { VOTERS, LEARNERS, LISTS };
static const char *const lists[LISTS] = {[VOTERS] = "nodes", [LEARNERS] = "learners"};

/* A node counts as up for some seconds after it fails. In a fresh view each node has responded
 * since the fetch began, or is down. */
enum freshness { ANY_VIEW, FRESH_VIEW };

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
        json_int_t ms =
            ctl_time_ms(json_array_get(all, i), "expires_at") - ctl_time_ms(own, "reported_at");
        left_ms = min(left_ms, ms);
    }
    if (left_ms == INT64_MAX) {
        table_cell(table, "-");
        return;
    }
    char days[40];
    snprintf(days, sizeof days, "%lldd", left_ms / (24LL * 3600 * 1000));
    table_cell(table, left_ms < 0 ? "expired" : days);
}

static void print_own(struct ctl_table *table, const json_t *own)
{
    const json_t *free_bytes = json_object_get(own, "disk_free_bytes");
    char text[40];
    table_cell(table, ctl_text(own, "config_epoch"));
    snprintf(text, sizeof text, "%.1fGiB", json_number_value(free_bytes) / (1 << 30));
    table_cell(table, json_is_integer(free_bytes) ? text : "-");
    snprintf(text, sizeof text, "%+lldms", ctl_integer(own, "clock_ahead_ms"));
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
    table_cell(table, ctl_is_true(node, "leading") ? "leader" : role);
    table_cell(table, ctl_text(node, "up"));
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
    const char *others = json_is_null(json_object_get(cluster, "leader_id")) ? "-" : "follower";
    struct ctl_table table;
    terminal_print("CLUSTER %s  LEADER %s  TERM %s  INDEX %s\n", ctl_text(cluster, "cluster_id"),
                   ctl_text(cluster, "leader_id"), ctl_text(cluster, "term"),
                   ctl_text(cluster, "index"));
    terminal_print("GROUPS %s  MEMBERS %s  OFFSETS %s  TOPICS %s  PARTITIONS %s\n",
                   ctl_text(totals, "group_count"), ctl_text(totals, "member_count"),
                   ctl_text(totals, "offset_count"), ctl_text(totals, "topic_count"),
                   ctl_text(totals, "partition_count"));
    terminal_print("BYTES %s of %s  FEATURE-LEVEL %s\n\n", ctl_text(totals, "state_bytes"),
                   ctl_text(totals, "state_max_bytes"), ctl_text(cluster, "feature_level"));
    table_open(&table,
               "NODE ROLE UP VOTES INDEX +CLIENTS >ADMIN +RACK +CONFIG-EPOCH DISK-FREE CLOCK "
               "+PEER-TLS CERTIFICATE +VERSION");
    for (int list = 0; list < LISTS; list++) {
        const json_t *nodes = json_object_get(cluster, lists[list]);
        for (size_t i = 0; i < json_array_size(nodes); i++) {
            print_node(&table, json_array_get(nodes, i), list == VOTERS ? others : "learner");
        }
    }
    table_print(&table);
    ctl_table_close(&table);
}

/* Calls [fn] for each member and learner of a view. */
static void each_node(const json_t *view, void (*fn)(void *ctx, json_t *node), void *ctx)
{
    for (int list = 0; list < LISTS; list++) {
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
    if (!json_is_string(next)) {
        return;
    }
    /* "certificates" is the strongest level, and "none" the weakest. */
    bool was_strongest = so_far == NULL || strcmp(so_far, "certificates") == 0;
    bool is_weakest = strcmp(json_string_value(next), "none") == 0;
    if (was_strongest || is_weakest) {
        json_object_set(own, "peer_tls", next);
    }
}

/* Returns the node's own view, or NULL if it does not respond at its admin address. */
static json_t *fetch_own_view(struct client *client, const json_t *node)
{
    const json_t *admin = json_object_get(node, "admin");
    int port = (int)ctl_integer(admin, "port");
    if (port == 0) {
        return NULL;
    }
    json_t *view = client_get_from(client, ctl_text(admin, "host"), port, "/node");
    /* The address may lead to another node, as that of a load balancer does. */
    if (!json_equal(json_object_get(view, "node_id"), json_object_get(node, "id"))) {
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
        json_int_t ahead_ms = ctl_time_ms(own, "reported_at") - clock_wall_ms();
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
        bool has_name = name == NULL || ctl_text_is(finding, "name", name);
        if (has_name && ctl_text_is(finding, "code", code)) {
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

/* Whether each node is down, or has responded and reported within [age_ms]. */
static bool is_fresh(const json_t *view, int64_t age_ms)
{
    const json_t *nodes = json_object_get(view, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (ctl_is_true(node, "up") && ctl_integer(node, "silent_ms") > age_ms) {
            return false;
        }
    }
    return ctl_integer(view, "reports_age_ms") <= age_ms;
}

/* Gets the leader's view, or else that of any node. */
static enum ctl_status fetch_once(struct client *client, json_t **view, bool *has_leader)
{
    *view = client_probe(client, "/v1/cluster");
    *has_leader = *view != NULL;
    bool was_rejected = client_was_rejected(client);
    /* The grace period is for a node that can tell why there is no leader. */
    bool is_silent = !client_has_reached_node(client) && !was_rejected;
    if (is_silent && time_limit_has_passed()) {
        return client_report_timeout(client);
    }

    client_reset_probes(client);
    if (*has_leader) {
        return CTL_OK;
    }
    /* A probe prints nothing, so a rejected one is repeated to report its error. */
    return client_request(client, "GET", was_rejected ? "/v1/cluster" : "/node", NULL, view);
}

/* Gets a view as cluster_diagnose() does. Waits for an election unless a finding rules it out. What
 * it has waited for in vain becomes a finding. */
static enum ctl_status fetch(struct client *client, enum freshness wanted, json_t **view)
{
    int64_t began_ms = clock_monotonic_ms();
    bool has_leader;
    bool is_stale;
    bool awaits_election;
    /* The first round may have spent all its time on the login, so its probe shows nothing about
     * the leader. The node that responded has cached the login for the second. */
    int rounds_min = credentials_have_login() ? 2 : 1;
    int rounds = 0;
    *view = NULL;
    do {
        rounds++;
        int64_t age_ms = clock_monotonic_ms() - began_ms;
        json_decref(*view);
        enum ctl_status status = fetch_once(client, view, &has_leader);
        if (status != CTL_OK) {
            return status;
        }
        is_stale = wanted == FRESH_VIEW && !is_fresh(*view, age_ms);
        awaits_election = !has_leader && find_finding(*view, "no_leader", NULL) == NULL;
        bool awaits_node =
            wanted == FRESH_VIEW && find_finding(*view, "node_not_ready", NULL) != NULL;
        if (!is_stale && !awaits_election && !awaits_node) {
            break;
        }
    } while (client_pause(began_ms) || rounds < rounds_min);

    if (is_stale) {
        /* A silent node counts as down after 5 s (PEER_CONTROL_SILENCE_MS). The advised timeout
         * leaves time to fetch the view after that. */
        add_finding(*view, "unknown", CODE_NODES_NOT_OBSERVED,
                    "A node has not responded to its peers since this command began",
                    "Check again, with a --timeout of at least 7s.");
    }
    if (awaits_election) {
        add_finding(
            *view, "error", "no_leader", "No leader has responded",
            "Look for slow disks, node_paused and raftlog_peer_unreachable in the nodes' logs.");
    }
    return has_leader ? CTL_OK : CTL_UNREACHABLE;
}

static void mark_partitioned(json_t *finding, const json_t *view)
{
    json_t *message = json_sprintf("The node is running, but node %s cannot reach its peer port",
                                   ctl_text(view, "node_id"));
    const char *advice =
        "Repair the network between them, or what raftlog_peer_rejected reports in their logs.";
    json_object_update_new(finding, json_pack("{ss so ss}", "code", CODE_NODE_PARTITIONED,
                                              "message", message, "advice", advice));
}

/* A node that has joined no cluster yet has no identity, and conflicts with none. */
static bool has_other_identity(const json_t *own, const json_t *view)
{
    const json_t *theirs = json_object_get(own, "cluster_identity");
    const json_t *ours = json_object_get(view, "cluster_identity");
    return json_is_string(theirs) && json_is_string(ours) && !json_equal(theirs, ours);
}

static void mark_foreign(json_t *finding)
{
    const char *message = "A node of another cluster responds at its address";
    const char *advice = "Run the doctor with the addresses of all nodes in --bootstrap.";
    json_object_update_new(
        finding, json_pack("{ss ss sn}", "message", message, "advice", advice, "command"));
}

/* Queries the nodes that [view] reports as down: one that responds is partitioned instead. With
 * [seeks_leader], returns true as soon as one has a leader, and the client continues there. */
static bool find_partition(struct client *client, json_t *view, bool seeks_leader)
{
    const json_t *nodes = json_object_get(view, "nodes");
    /* A node that is behind may lack the leader although it reaches every node. */
    bool queries_all =
        seeks_leader && find_finding(view, "node_behind", ctl_text(view, "node_id")) != NULL;
    bool has_moved = false;
    for (size_t i = 0; i < json_array_size(nodes) && !has_moved; i++) {
        const json_t *node = json_array_get(nodes, i);
        json_t *finding = find_finding(view, "node_down", ctl_text(node, "id"));
        if (finding == NULL && !queries_all) {
            continue;
        }
        json_t *own = fetch_own_view(client, node);
        bool has_same_id =
            json_equal(json_object_get(own, "cluster_id"), json_object_get(view, "cluster_id"));
        if (has_other_identity(own, view)) {
            if (finding != NULL) {
                mark_foreign(finding);
            }
        } else if (has_same_id) {
            if (finding != NULL) {
                mark_partitioned(finding, view);
            }
            has_moved = seeks_leader && json_is_integer(json_object_get(own, "leader_id"));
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
    enum ctl_status status = fetch(ctl->client, FRESH_VIEW, view);
    bool seeks_leader = status != CTL_OK;
    if (find_partition(ctl->client, *view, seeks_leader)) {
        /* The first view came from a node that is cut off from the leader. */
        json_decref(*view);
        status = fetch(ctl->client, FRESH_VIEW, view);
        find_partition(ctl->client, *view, false);
    }
    return status;
}

enum ctl_status cluster_run(struct ctl *ctl, int argc, char **argv)
{
    json_t *cluster;
    (void)argc;
    (void)argv;
    enum ctl_status status = fetch(ctl->client, ANY_VIEW, &cluster);
    if (cluster == NULL) {
        return status;
    }
    if (status != CTL_OK) {
        ctl_error("%s; see rosterctl doctor",
                  ctl_text(find_finding(cluster, "no_leader", NULL), "message"));
        ctl_error("no leader responded; showing the view of node %s, which may be stale",
                  ctl_text(cluster, "node_id"));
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
