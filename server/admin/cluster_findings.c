#include "server/admin/cluster_findings.h"

#include <stdio.h>

#include "server/admin/gateway_status.h"
#include "server/admin/limits.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/state_size.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/system/clock.h"

enum { STATE_FULL_PERCENT = 95, CERTIFICATE_LEFT_S = 3 * 86400, MIRROR_LAG_MS = 60000 };

/* What a finding is about. */
struct subject {
    struct buf *out;
    const char *scope; /* "cluster", "node" or "gateway" */
    const char *name;
    const char *command; /* shows the details; may be NULL */
};

static void add(const struct subject *subject,
                const char *severity,
                const char *code,
                const char *message,
                const char *advice)
{
    json_writer_begin_object(subject->out);
    json_writer_set_string(subject->out, "scope", subject->scope);
    json_writer_set_string(subject->out, "name", subject->name);
    json_writer_set_string(subject->out, "code", code);
    json_writer_set_string(subject->out, "severity", severity);
    json_writer_set_string(subject->out, "message", message);
    json_writer_set_string(subject->out, "advice", advice);
    json_writer_set_string(subject->out, "command", subject->command);
    json_writer_end_object(subject->out);
}

bool cluster_findings_is_up(const struct driver *driver, uint64_t node_id)
{
    struct raftlog_progress progress;
    if (!raftlog_progress(driver->log, node_id, &progress)) {
        return false;
    }
    if (progress.is_down) {
        return false;
    }
    return node_id == driver->node_id || driver_is_peer_active(driver, node_id);
}

struct node_counts {
    int members;
    int voters;     /* those that are up, and may vote */
    bool has_space; /* one of the voters has enough free disk space */
};

/* Writes the findings about one member of the cluster, and counts it. */
static void check_node(struct buf *out,
                       const struct driver *driver,
                       uint64_t node_id,
                       struct node_counts *counts)
{
    char id[24];
    snprintf(id, sizeof id, "%llu", (unsigned long long)node_id);
    const struct subject node = {.out = out, .scope = "node", .name = id};
    struct raftlog_progress progress = {0};
    raftlog_progress(driver->log, node_id, &progress);

    if (progress.is_disk_low) {
        add(&node, "error", "disk_full",
            "The node last reported too little free disk space (disk.free.min.bytes)",
            "Never remove files from data.dir. Enlarge its disk, or remove other files.");
    }

    bool is_up = cluster_findings_is_up(driver, node_id);
    if (is_up && progress.loses_large_packets) {
        add(&node, "error", "large_packets_lost",
            "Small packets pass between this node and the others, but full-size ones are lost",
            "The likely cause is an MTU that is larger than the network's. Lower the MTU of "
            "the node's interface, or repair the network.");
    }

    counts->members++;
    if (!is_up) {
        char text[128];
        snprintf(text, sizeof text, "The node does not respond to node %llu",
                 (unsigned long long)driver->node_id);
        add(&node, "error", "node_down", text,
            "Stop no other node. Start this one, restart it if it hangs, or repair its "
            "network.");
    } else if (!progress.may_vote) {
        add(&node, "warning", "node_not_voting",
            "The node's data directory is new, so it cannot vote until it has caught up",
            "Stop no other node. If this lasts, start those that raftlog_waiting names in its "
            "log.");
    } else {
        counts->voters++;
        if (!progress.is_disk_low) {
            counts->has_space = true;
        }
    }
}

static void check_nodes(const struct subject *cluster, const struct driver *driver)
{
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    size_t nodes_count = raftlog_nodes(driver->log, nodes);
    struct node_counts counts = {0};
    for (size_t i = 0; i < nodes_count; i++) {
        if (nodes[i].is_member) {
            check_node(cluster->out, driver, nodes[i].id, &counts);
        }
    }

    bool has_majority = 2 * counts.voters > counts.members;
    if (!has_majority) {
        char text[128];
        snprintf(text, sizeof text,
                 "Node %llu has no quorum: it reaches %d of %d voters, itself included",
                 (unsigned long long)driver->node_id, counts.voters, counts.members);
        add(cluster, "error", "no_leader", text,
            "Repair the nodes above. If most have lost their data, follow "
            "docs/operations/backup.md.");
    } else if (!counts.has_space) {
        add(cluster, "error", "no_leader",
            "No node can accept commits, because their disks are full",
            "Free disk space on the nodes above. The cluster then recovers by itself.");
    }
}

static void check_certificates(struct buf *out, const struct server *server)
{
    char id[24];
    char text[160];
    snprintf(id, sizeof id, "%llu", (unsigned long long)server->driver.node_id);
    for (size_t i = 0; i < CONFIG_LISTENER_SLOTS; i++) {
        const struct tls_listener *listener = &server->tls.listener[i];
        int64_t left_s = listener->info.chain_expires_s - clock_wall_ms() / 1000;
        bool has_certificate = listener->context != NULL && listener->info.serial[0] != '\0';
        if (has_certificate && left_s < CERTIFICATE_LEFT_S) {
            snprintf(text, sizeof text, "The certificate of the listener %.64s %s",
                     listener->config->name,
                     left_s < 0 ? "has expired" : "expires within three days");
            add(&(struct subject){out, "node", id, NULL}, "warning", "certificate_expiring", text,
                "Replace the file, which the node then reloads, and check those of the other "
                "nodes.");
        }
    }
}

/* Not a finding of the group, since Roster has no group that is still Kafka's. */
static void check_moves(struct exchange *exchange, const struct server *server)
{
    const struct subject gateway = {&exchange->text, "gateway", server->config->cluster_id,
                                    "rosterctl gateway groups"};
    const char *advice =
        "An unresponsive member delays a move by its session timeout. Wait, or cancel it with the "
        "opposite move.";
    const struct state *state = driver_state(&server->driver);
    /* Every user gets the cluster's findings, but not the names of other teams' groups. */
    bool sees_all = authz_may_describe(exchange, ACL_CLUSTER, ACL_CLUSTER_NAME);
    struct log_text name;
    char text[sizeof name.bytes + 80];
    int moving = 0;
    int named = 0;
    uint64_t at = 0;
    const struct group_route *route;
    while ((route = group_routes_next(state, &at)) != NULL) {
        if (!group_routes_is_leaving(state, route->name)) {
            continue;
        }
        moving++;
        if (named == ADMIN_NAMED_MOVES) {
            continue;
        }
        if (sees_all || authz_may_describe(exchange, ACL_GROUP, route->name)) {
            snprintf(text, sizeof text,
                     "Group %s is moving to %s, and stops reading until it has moved",
                     log_text(&name, route->name),
                     route->kind == GROUP_ROUTE_LEAVING_KAFKA ? "Roster" : "Kafka");
            add(&gateway, "warning", "group_moving", text, advice);
            named++;
        }
    }
    if (moving > named) {
        snprintf(text, sizeof text, "Moving groups that are not named here: %d", moving - named);
        add(&gateway, "warning", "group_moving", text, advice);
    }
}

static void check_gateway(struct buf *out, const struct server *server)
{
    struct subject gateway = {out, "gateway", server->config->cluster_id, NULL};
    const struct metadata_sync_status *refresh = gateway_status_refresh(server);
    if (refresh->problem == METADATA_SYNC_NOT_YET) {
        add(&gateway, "unknown", "kafka_not_observed", "This leader has not heard from Kafka yet",
            "Check again in a few seconds.");
        return;
    }
    if (refresh->problem != METADATA_SYNC_OK) {
        bool is_unreachable = refresh->problem == METADATA_SYNC_NO_RESPONSE;
        const char *code = is_unreachable ? "kafka_unreachable" : "kafka_refresh_failed";
        add(&gateway, "error", code, "The leader cannot refresh Kafka's metadata",
            gateway_status_remedy(refresh));
        return; /* the rest would be symptoms */
    }

    gateway.command = "rosterctl gateway status";
    const struct broker_map *map = gateway_status_frontend(server)->broker_map;
    for (int32_t i = 0; map != NULL && i < map->brokers_count; i++) {
        if (map->brokers[i].is_listed && gateway_status_is_unserved(server, &map->brokers[i])) {
            add(&gateway, "error", "broker_unserved",
                "Clients cannot reach a broker through any node",
                "If its state is no-port, enlarge gateway.ports. Otherwise start it, or repair its "
                "network.");
            break;
        }
    }
    if (refresh->hidden.count > 0) {
        add(&gateway, "warning", "topics_hidden", "Groups cannot use some of Kafka's topics",
            "List them, each with its remedy.");
    }

    /* Members in Kafka block the mirror, and the group's finding split_group reports them. */
    const struct offset_sync_counters *mirror = gateway_status_sync_counters(server);
    if (mirror->lag_ms > MIRROR_LAG_MS && mirror->groups_bypassing == 0) {
        add(&gateway, "warning", "mirror_behind",
            "Offsets have not been mirrored to Kafka for a minute",
            "Move no group to Kafka meanwhile. List the groups, each with Kafka's error.");
    }
}

void cluster_findings_write(struct exchange *exchange,
                            const struct server *server,
                            const struct raftlog_stats *stats)
{
    struct buf *out = &exchange->text;
    const struct subject cluster = {out, "cluster", server->config->cluster_id, NULL};
    json_writer_set_array(out, "findings");
    check_nodes(&cluster, &server->driver);

    uint64_t state_bytes = state_size_total(state_totals(driver_state(&server->driver)));
    if (state_bytes > (uint64_t)server->config->state_bytes_max / 100 * STATE_FULL_PERCENT) {
        add(&cluster, "warning", "state_full",
            "The state is at or near its limit, where new groups, topics and offsets are "
            "rejected",
            "Delete obsolete groups and topics, or raise coordinator.max.state.bytes on all "
            "nodes.");
    }
    if (stats->is_clock_suspect) {
        add(&cluster, "warning", "clocks_disagree",
            "The nodes' clocks are more than a minute apart, or one has jumped",
            "Set them by NTP before you restart a node.");
    }
    check_certificates(out, server);

    /* Only the leader refreshes Kafka's metadata, and mirrors offsets. */
    if (server->to_kafka != NULL && driver_is_leading(&server->driver)) {
        check_gateway(out, server);
        check_moves(exchange, server);
    }
    json_writer_end_array(out);
}
