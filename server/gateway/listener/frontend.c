#include "server/gateway/listener/frontend.h"

#include "server/core/coordinator.h"
#include "server/core/state/kafka_cluster.h"
#include "server/gateway/listener/intercept.h"
#include "server/gateway/listener/kafka_authz.h"
#include "server/gateway/listener/listener_session.h"
#include "server/gateway/listener/topic_wait.h"
#include "server/gateway/listener/unknown_topic.h"

/* A removed node serves its clients until the operator stops it, and no peer learns when that is.
 * Endpoints have aliases for this long after the removal. */
enum { REMOVED_NODE_MS = 60 * 60 * 1000 };

/* A killed node refuses connections at once, but driver_is_peer_active() stays true for seconds.
 * Traffic on its endpoints would stall for that long. */
static bool is_up(const struct server *server, uint64_t node_id)
{
    if (!driver_is_peer_active(&server->driver, node_id)) {
        return false;
    }
    struct raftlog_progress progress;
    bool is_known = raftlog_progress(server->driver.log, node_id, &progress);
    return is_known && !progress.is_down;
}

/* A node that is shutting down advertises itself only if there is no other. */
static struct broker_map_node node_of(const struct server *server, const struct node *registration)
{
    if (registration->id == server->self->id) {
        return (struct broker_map_node){registration, server->stop_phase == STOP_RUNNING};
    }
    return (struct broker_map_node){registration, is_up(server, registration->id)};
}

/* Lists them by ascending id. Includes this node even if its registration is not committed yet. */
static size_t list_nodes(const struct server *server,
                         struct broker_map_node nodes[FRONTEND_NODES_MAX])
{
    const struct state *state = driver_state(&server->driver);
    const struct node *self = state_node(state, server->self->id) == NULL ? server->self : NULL;
    size_t count = 0;
    uint64_t at = 0;
    while (count < FRONTEND_NODES_MAX - 2) { /* an iteration may add two */
        const struct node *node = state_next_node(state, &at);
        if (node == NULL) {
            break;
        }
        if (self != NULL && self->id < node->id) {
            nodes[count++] = node_of(server, self);
            self = NULL;
        }
        nodes[count++] = node_of(server, node);
    }
    if (self != NULL) {
        nodes[count++] = node_of(server, self);
    }
    return count;
}

static void warn_of_high_ids(const struct frontend *frontend)
{
    const struct broker_map *broker_map = frontend->broker_map;
    int32_t highest =
        broker_map->brokers_count > 0 ? broker_map->brokers[broker_map->brokers_count - 1].id : 0;
    if (highest > frontend->server->config->gateway_node_id_base) {
        log_event(LOG_LEVEL_ERROR,
                  "broker_id_too_high broker=%d effect=\"clients cannot reach it\" advice=\"raise "
                  "gateway.node.id.base above this id, on all nodes\"",
                  highest);
    }
}

/* Compares the nodes with those of the last tick. Returns whether one was removed recently. */
static bool track_removals(struct frontend *frontend,
                           const struct broker_map_node *nodes,
                           size_t count)
{
    const struct server *server = frontend->server;
    int64_t now_ms = driver_now_ms(&server->driver);
    for (size_t i = 0; i < frontend->nodes_count; i++) {
        uint64_t id = frontend->node_ids[i];
        bool is_registered = state_node(driver_state(&server->driver), id) != NULL;
        if (!is_registered && id != server->self->id) {
            frontend->removed_node_until_ms = now_ms + REMOVED_NODE_MS;
        }
    }
    for (size_t i = 0; i < count; i++) {
        frontend->node_ids[i] = nodes[i].registration->id;
    }
    frontend->nodes_count = count;
    return now_ms < frontend->removed_node_until_ms;
}

/* Covers all that a broker map is built from, so that most ticks need not build one. */
static uint64_t hash_inputs(const struct kafka_cluster *cluster,
                            const struct broker_map_node *nodes,
                            size_t count,
                            bool has_removed_node)
{
    const uint64_t multiplier = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t hash = cluster == NULL ? 0 : cluster->hash;
    if (has_removed_node) {
        hash++;
    }
    for (size_t i = 0; i < count; i++) {
        uint64_t alive_bit = nodes[i].is_alive ? 1 : 0;
        hash = hash * multiplier + nodes[i].registration->hash * 2 + alive_bit;
    }
    return hash;
}

static void update_broker_map(struct frontend *frontend)
{
    const struct server *server = frontend->server;
    const struct kafka_cluster *cluster = kafka_cluster_of(driver_state(&server->driver));
    struct broker_map_node nodes[FRONTEND_NODES_MAX];
    size_t count = list_nodes(server, nodes);
    bool has_removed_node = track_removals(frontend, nodes, count);
    uint64_t inputs_hash = hash_inputs(cluster, nodes, count, has_removed_node);
    if (frontend->broker_map != NULL && inputs_hash == frontend->inputs_hash) {
        return;
    }
    frontend->inputs_hash = inputs_hash;
    broker_map_release(frontend->broker_map);
    frontend->broker_map = broker_map_new(server->config, cluster, nodes, count, has_removed_node);
    warn_of_high_ids(frontend);
    if (frontend->changed != NULL) {
        frontend->changed(frontend->changed_ctx, frontend->broker_map);
    }
}

static void tick(void *ctx)
{
    struct frontend *frontend = ctx;
    alarm_schedule(&frontend->alarm, driver_now_ms(&frontend->server->driver) + FRONTEND_TICK_MS);
    if (frontend->server->stop_phase != STOP_CLOSING) {
        update_broker_map(frontend);
        intercept_resume_all(frontend);
        topic_wait_resume_all(frontend);
    }
}

void frontend_init(struct frontend *frontend,
                   struct server *server,
                   struct kafka_client *kafka,
                   struct metadata_sync *metadata_sync,
                   struct offset_sync *offset_sync,
                   struct rewrite_hooks hooks)
{
    *frontend = (struct frontend){.server = server,
                                  .kafka = kafka,
                                  .metadata_sync = metadata_sync,
                                  .offset_sync = offset_sync,
                                  .hooks = hooks};
    frontend->opened_ms = driver_now_ms(&server->driver);
    TAILQ_INIT(&frontend->awaiting_metadata);
    TAILQ_INIT(&frontend->awaiting_move);
    TAILQ_INIT(&frontend->awaiting_refresh);
    for (int i = 0; i < FRONTEND_QUEUES; i++) {
        TAILQ_INIT(&frontend->queues[i].waiting);
    }
    upstream_conn_init_all(&frontend->upstreams, server, kafka);
    alarm_init(&frontend->alarm, &server->loop, tick, frontend);
    tick(frontend);
    coordinator_access(server->driver.coordinator)->has_relayed_logins =
        server->config->listener[CONFIG_LISTENER_KAFKA].has_sasl;
    server->dispatch.gateway =
        (struct dispatch_gateway){.intercept = listener_session_intercept,
                                  .look_up = kafka_authz_look_up,
                                  .awaits_kafka = kafka_authz_awaits,
                                  .names_unknown_topic = unknown_topic_is_named,
                                  .awaits_refresh = listener_session_awaits_refresh,
                                  .check_commit = offset_sync_check_commit,
                                  .commit = listener_session_commit,
                                  .ctx = frontend,
                                  .config = server->config};
}

void frontend_close(struct frontend *frontend)
{
    frontend->server->dispatch.gateway.intercept = NULL;
    alarm_close(&frontend->alarm);
    upstream_conn_close_all(&frontend->upstreams);
    broker_map_release(frontend->broker_map);
    frontend->broker_map = NULL;
}

void frontend_watch(struct frontend *frontend,
                    void (*changed)(void *ctx, struct broker_map *broker_map),
                    void *ctx)
{
    frontend->changed = changed;
    frontend->changed_ctx = ctx;
    changed(ctx, frontend->broker_map);
}

bool frontend_expects_metadata(struct frontend *frontend)
{
    bool has_metadata = !span_is_null(frontend->broker_map->cluster_id);
    bool is_starting =
        driver_now_ms(&frontend->server->driver) < frontend->opened_ms + FRONTEND_START_MS;
    if (has_metadata || !is_starting) {
        return false;
    }
    struct endpoint broker;
    return kafka_client_pick(frontend->kafka, &broker);
}
