#include "server/admin/nodes/cluster_findings.h"

#include <stdio.h>

#include "server/admin/gateway_status.h"
#include "server/admin/nodes/self_check.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/state_size.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/server.h"
#include "server/system/clock.h"

enum {
    STATE_FULL_PERCENT = 95,
    MIRROR_LAG_MS = 60000,
    BUSY_LAG_MS = 2000,    /* a follower that is merely busy may lag by this much */
    GRACE_MS = 10000,      /* for a start or an election; meanwhile a node's health is unknown */
    BRIEF_STALL_MS = 1500, /* a shorter stall of a disk leaves the cluster healthy */
    PAST_EVENTS_MS = SELF_CHECK_MINUTES * 60000,
    MESSAGE_BYTES = 512,
};

/* What a finding is about, and where it is written. */
struct subject {
    struct buf *out;
    bool *is_found;
    const struct server *server;
    const struct collector *collector;
    const char *scope;   /* "cluster", "node" or "gateway" */
    uint64_t node_id;    /* 0 unless the scope is "node" */
    const char *advice;  /* NULL: that of findings.def */
    const char *command; /* shows the details; may be NULL */
};

static void add(const struct subject *subject, enum cluster_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void add(const struct subject *subject, enum cluster_code code, const char *format, ...)
{
    char message[MESSAGE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    char id[24];
    snprintf(id, sizeof id, "%llu", (unsigned long long)subject->node_id);

    const struct cluster_finding_kind *kind = &node_report_kinds[code];
    struct buf *out = subject->out;
    json_writer_begin_object(out);
    json_writer_set_string(out, "scope", subject->scope);
    json_writer_set_string(out, "name",
                           subject->node_id != 0 ? id : subject->server->config->cluster_id);
    json_writer_set_string(out, "code", kind->code);
    json_writer_set_string(out, "severity", finding_severities[kind->severity]);
    json_writer_set_string(out, "message", message);
    json_writer_set_string(out, "advice", subject->advice != NULL ? subject->advice : kind->advice);
    json_writer_set_string(out, "command", subject->command);
    json_writer_end_object(out);
    subject->is_found[code] = true;
}

/* ---- The nodes' reports ---- */

/* Returns the node that reports that it leads, or else this node's leader, or 0. */
static uint64_t find_leader(const struct subject *subject)
{
    for (const struct reporter *reporter = TAILQ_FIRST(&subject->collector->reporters);
         reporter != NULL; reporter = TAILQ_NEXT(reporter, link)) {
        if (reporter->report.replication.leader_id == reporter->node_id) {
            return reporter->node_id;
        }
    }
    return subject->server->driver.leader_id;
}

static unsigned long long index_of(const struct subject *subject, uint64_t node_id)
{
    struct raftlog_progress progress = {0};
    raftlog_progress(subject->server->driver.log, node_id, &progress);
    return progress.applied_index;
}

/* Whether the node has had a report, or has lacked one, for the grace period. Accepts NULL. */
static bool is_settled(const struct reporter *reporter)
{
    return reporter != NULL && clock_monotonic_ms() - reporter->since_ms >= GRACE_MS;
}

static void check_replication(const struct subject *node, const struct node_replication *own)
{
    uint64_t leader_id = find_leader(node);
    if (leader_id == 0) {
        return; /* no node can be current, and no_leader says why */
    }
    /* With a long election timeout, heartbeats may be rare too. */
    uint64_t election_ms = (uint64_t)node->server->driver.election_timeout_ms;
    bool is_current = own->has_caught_up && own->lag_ms <= BUSY_LAG_MS + election_ms;
    if (is_current && own->leader_id != 0) {
        return;
    }
    bool has_lasted = own->lag_ms > GRACE_MS + election_ms;
    /* The cluster has a leader. A node that knows none may be cut off from it, but may also be
     * catching up, with the heartbeats queued behind its backlog. */
    const char *condition =
        own->leader_id == 0 ? "does not hear from the leader in time" : "is behind the leader";
    add(node, has_lasted ? CLUSTER_NODE_BEHIND : CLUSTER_NODE_NOT_READY,
        "The node %s. It is at index %llu of %llu, and has not been current for %llu s", condition,
        index_of(node, node->node_id), index_of(node, leader_id),
        (unsigned long long)own->lag_ms / 1000);
}

/* Two followers that cannot reach each other work until they have to elect a leader. */
static void check_links(const struct subject *node, const struct reporter *reporter)
{
    for (size_t i = 0; i < reporter->report.unreachable_count; i++) {
        uint64_t peer_id = reporter->report.unreachable[i];
        if (!collector_is_up(&node->server->driver, peer_id)) {
            continue; /* node_down */
        }
        bool has_lasted =
            is_settled(reporter) && is_settled(collector_find(node->collector, peer_id));
        add(node, has_lasted ? CLUSTER_PEER_UNREACHABLE : CLUSTER_NODE_NOT_READY,
            "The node cannot reach node %llu, which is running", (unsigned long long)peer_id);
    }
}

/* Whether a voter that is up could take over. */
static void check_readiness(const struct subject *node)
{
    const struct reporter *reporter = collector_find(node->collector, node->node_id);
    if (reporter == NULL || !reporter->has_report) {
        uint64_t own_id = node->server->driver.node_id;
        add(node, is_settled(reporter) ? CLUSTER_NODE_NOT_REPORTING : CLUSTER_NODE_NOT_READY,
            "The node is at index %llu, and does not report its health to node %llu, which is at "
            "%llu",
            index_of(node, node->node_id), (unsigned long long)own_id, index_of(node, own_id));
        return;
    }
    const struct node_report *report = &reporter->report;
    /* A node that is stopping reports nothing else. */
    bool is_stopping =
        report->findings_count > 0 && report->findings[0].code == CLUSTER_NODE_STOPPING;
    if (!is_stopping) {
        check_links(node, reporter);
        check_replication(node, &report->replication);
    }
}

static void add_reported(const struct subject *cluster, const struct subject *node)
{
    const struct reporter *reporter = collector_find(node->collector, node->node_id);
    for (size_t i = 0; reporter != NULL && i < reporter->report.findings_count; i++) {
        enum cluster_code code = reporter->report.findings[i].code;
        struct span message = reporter->report.findings[i].message;
        /* Several nodes notice these, and none of them need be at fault. */
        bool is_shared = code == CLUSTER_CLOCKS_DISAGREE || code == CLUSTER_LEADER_CHANGES;
        if (!is_shared || !cluster->is_found[code]) {
            add(is_shared ? cluster : node, code, "%.*s", (int)message.len,
                (const char *)message.data);
        }
    }
}

/* ---- The quorum ---- */

struct node_counts {
    int members;
    int voters;     /* those that are up, and may vote */
    bool has_space; /* one of the voters has enough free disk space */
};

/* The peers remember a stall, so this finding outlasts a node that has exited because of it. */
static void check_disk_stall(const struct subject *node, const struct raftlog_progress *progress)
{
    if (progress->disk_stall_ms == 0) {
        return;
    }
    double waited_s = progress->disk_stall_ms / 1000.0;
    if (progress->is_disk_stalled && progress->disk_stall_ms >= BRIEF_STALL_MS) {
        add(node, CLUSTER_DISK_STALLED,
            "The node last reported that a write has waited %.1f s for its disk", waited_s);
    } else if (progress->disk_stall_age_ms < PAST_EVENTS_MS) {
        add(node, CLUSTER_DISK_SLOW,
            "In the last ten minutes, a write has waited %.1f s for the node's disk", waited_s);
    }
}

/* Writes the findings about one member of the cluster, and counts it. */
static void check_node(const struct subject *node, struct node_counts *counts)
{
    const struct driver *driver = &node->server->driver;
    struct raftlog_progress progress = {0};
    raftlog_progress(driver->log, node->node_id, &progress);

    if (progress.is_disk_low) {
        add(node, CLUSTER_DISK_FULL,
            "The node last reported too little free disk space (disk.free.min.bytes)");
    }

    check_disk_stall(node, &progress);
    if (progress.lacks_descriptors) {
        add(node, CLUSTER_DESCRIPTORS_EXHAUSTED,
            "The node last reported that it can open no file or connection");
    }

    bool is_up = collector_is_up(driver, node->node_id);
    if (is_up && progress.loses_large_packets) {
        add(node, CLUSTER_LARGE_PACKETS_LOST,
            "Small packets pass between this node and the others, but full-size ones are lost");
    }

    counts->members++;
    if (!is_up) {
        add(node, CLUSTER_NODE_DOWN, "The node does not respond to node %llu",
            (unsigned long long)driver->node_id);
    } else if (!progress.may_vote) {
        add(node, CLUSTER_NODE_NOT_VOTING,
            "The node's data directory is new, so it cannot vote until it has caught up");
    } else {
        counts->voters++;
        if (!progress.is_disk_low) {
            counts->has_space = true;
            check_readiness(node);
        }
    }
}

static void check_nodes(struct subject cluster)
{
    const struct driver *driver = &cluster.server->driver;
    struct raftlog_node nodes[RAFTLOG_NODES_MAX];
    size_t nodes_count = raftlog_nodes(driver->log, nodes);
    struct node_counts counts = {0};
    for (size_t i = 0; i < nodes_count; i++) {
        struct subject node = cluster;
        node.scope = "node";
        node.node_id = nodes[i].id;
        if (nodes[i].is_member) {
            add_reported(&cluster, &node);
            check_node(&node, &counts);
        } else {
            add(&node, CLUSTER_NODE_NOT_MEMBER, "The node is running, but is not a member");
        }
    }

    bool has_majority = 2 * counts.voters > counts.members;
    if (!has_majority) {
        add(&cluster, CLUSTER_NO_LEADER,
            "Node %llu has no quorum: it reaches %d of %d voters, itself included",
            (unsigned long long)driver->node_id, counts.voters, counts.members);
    } else if (!counts.has_space) {
        cluster.advice = "Free disk space on the nodes above. The cluster then recovers by itself.";
        add(&cluster, CLUSTER_NO_LEADER,
            "No node can accept commits, because their disks are full");
    }
}

/* ---- The gateway ---- */

static void add_move(struct subject gateway, const struct group_route *route, bool is_held)
{
    bool is_to_kafka = route->kind == GROUP_ROUTE_LEAVING_ROSTER;
    const char *side = is_to_kafka ? "Kafka" : "Roster";
    struct log_text name;
    if (!is_held) {
        add(&gateway, CLUSTER_GROUP_MOVING,
            "Group %s is moving to %s, and stops reading until it has moved",
            log_text(&name, route->name), side);
        return;
    }
    gateway.advice =
        "The leader's log has the obstacle as move_waiting, and the move completes when that is "
        "gone. The opposite move cancels it, and may skip records in partitions without an offset.";
    add(&gateway, CLUSTER_GROUP_MOVING,
        "Group %s reads nothing, and its move to %s cannot complete. It waits, so that it skips no "
        "records",
        log_text(&name, route->name), side);
}

/* Not a finding of the group, since Roster has no group that is still Kafka's. */
static void check_moves(struct subject gateway, const struct exchange *exchange)
{
    gateway.command = "rosterctl gateway groups";
    const struct state *state = driver_state(&gateway.server->driver);
    /* Every user gets the cluster's findings, but not the names of other teams' groups. */
    bool sees_all = authz_may_describe(exchange, ACL_CLUSTER, ACL_CLUSTER_NAME);
    int moving = 0;
    int named = 0;
    uint64_t at = 0;
    const struct group_route *route;
    while ((route = group_routes_next(state, &at)) != NULL) {
        bool is_held = gateway_status_move_hold(gateway.server, route->name).len > 0;
        if (!is_held && !group_routes_is_leaving(state, route->name)) {
            continue;
        }
        moving++;
        if (named == ADMIN_NAMED_MOVES) {
            continue;
        }
        if (sees_all || authz_may_describe(exchange, ACL_GROUP, route->name)) {
            add_move(gateway, route, is_held);
            named++;
        }
    }
    if (moving > named) {
        add(&gateway, CLUSTER_GROUP_MOVING, "Moving groups that are not named here: %d",
            moving - named);
    }
}

static void check_gateway(struct subject gateway)
{
    const struct server *server = gateway.server;
    const struct metadata_sync_status *refresh = gateway_status_refresh(server);
    if (refresh->problem == METADATA_SYNC_NOT_YET) {
        add(&gateway, CLUSTER_KAFKA_NOT_OBSERVED, "This leader has not heard from Kafka yet");
        return;
    }
    if (refresh->problem != METADATA_SYNC_OK) {
        bool is_unreachable = refresh->problem == METADATA_SYNC_NO_RESPONSE;
        gateway.advice = gateway_status_advice(refresh);
        add(&gateway, is_unreachable ? CLUSTER_KAFKA_UNREACHABLE : CLUSTER_KAFKA_REFRESH_FAILED,
            "The leader cannot refresh Kafka's metadata");
        return; /* the rest would be symptoms */
    }

    gateway.command = "rosterctl gateway status";
    const struct broker_map *map = gateway_status_frontend(server)->broker_map;
    for (int32_t i = 0; map != NULL && i < map->brokers_count; i++) {
        if (map->brokers[i].is_listed && gateway_status_is_unserved(server, &map->brokers[i])) {
            add(&gateway, CLUSTER_BROKER_UNSERVED,
                "Clients cannot reach a broker through any node");
            break;
        }
    }
    if (refresh->hidden.count > 0) {
        add(&gateway, CLUSTER_TOPICS_HIDDEN, "Groups cannot use some of Kafka's topics");
    }

    /* Members in Kafka block the mirror, and the group's finding split_group reports them. */
    const struct offset_sync_counters *mirror = gateway_status_sync_counters(server);
    if (mirror->lag_ms > MIRROR_LAG_MS && mirror->groups_bypassing == 0) {
        add(&gateway, CLUSTER_MIRROR_BEHIND,
            "Offsets have not been mirrored to Kafka for a minute");
    }
}

void cluster_findings_write(struct exchange *exchange,
                            const struct admin *admin,
                            bool is_found[CLUSTER_CODES])
{
    const struct server *server = admin->server;
    struct buf *out = &exchange->text;
    memset(is_found, 0, CLUSTER_CODES * sizeof *is_found);
    struct subject subject = {
        .out = out,
        .is_found = is_found,
        .server = server,
        .collector = &admin->collector,
        .scope = "cluster",
    };
    json_writer_set_array(out, "findings");
    check_nodes(subject);

    uint64_t state_bytes = state_size_total(state_totals(driver_state(&server->driver)));
    if (state_bytes > (uint64_t)server->config->state_bytes_max / 100 * STATE_FULL_PERCENT) {
        add(&subject, CLUSTER_STATE_FULL,
            "The state is at or near its limit, where new groups, topics and offsets are rejected");
    }

    /* Only the leader refreshes Kafka's metadata, and mirrors offsets. */
    if (server->to_kafka != NULL && driver_is_leading(&server->driver)) {
        subject.scope = "gateway";
        check_gateway(subject);
        check_moves(subject, exchange);
    }
    json_writer_end_array(out);
}
