#include "server/server.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/build.h"
#include "server/core/coordinator.h"
#include "server/core/state/state.h"
#include "server/descriptors.h"
#include "server/driver/driver_log.h"
#include "server/system/clock.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"

/* NULL: any address. */
static const char *peer_bind_host(const struct config *config)
{
    if (config->peer_listen[0] != '\0') {
        return config->peer_listen;
    }
    bool is_alone = config->cluster_nodes[0] == '\0';
    return is_alone ? "127.0.0.1" : NULL;
}

static enum start_result open_log(struct server *server, char *message, size_t message_len)
{
    const struct config *config = server->config;
    struct raftlog_peer *peers = server->peers;
    for (size_t i = 0; i < config->peers_count; i++) {
        const struct endpoint_peer *peer = &config->peers[i];
        peers[i] =
            (struct raftlog_peer){.id = peer->id, .host = peer->at.host, .port = peer->at.port};
    }
    struct raftlog_options options = {
        .release = ROSTER_VERSION,
        .dir = server->datadir.raft,
        .cluster_id = config->cluster_id,
        .node_id = (uint64_t)config->node_id,
        .peers = peers,
        .peers_count = config->peers_count,
        .allows_unknown_nodes = config->allows_unknown_nodes,
        .bind_host = peer_bind_host(config),
        .security =
            config_secrets_to_security(&config->secrets), /* service/peer_security.h adds TLS */
        .registration = buf_span(&server->registration),
        .has_initial_snapshot = config->cluster.restores > 0,
        .election_timeout_ms = (unsigned)config->election_timeout_ms,
        .heartbeat_ms = (unsigned)config->heartbeat_ms,
        .proposal_bytes_max = LIMIT_PROPOSAL_BYTES,
        .batch_bytes_max = (size_t)config->raft_batch_bytes_max,
        .queue_bytes_max = (size_t)config->raft_queue_bytes_max,
        .snapshot_threshold_bytes = (size_t)config->snapshot_threshold_bytes,
        .snapshot_trailing_bytes = (size_t)config->snapshot_trailing_bytes,
        .free_bytes_min = (uint64_t)config->disk_free_min_bytes,
    };
    return driver_log_open(&server->driver, &options, message, message_len);
}

/* A failure is not fatal; the node retries at its next start. */
static void save_feature_level(struct server *server)
{
    char message[DATADIR_PATH_BYTES];
    int32_t level = state_totals(driver_state(&server->driver))->feature_level;
    if (level <= server->datadir.feature_level) {
        return;
    }
    if (!datadir_set_feature_level(&server->datadir, level, message, sizeof message)) {
        log_event(LOG_LEVEL_WARN, "feature_level_not_saved feature_level=%d reason=\"%s\"", level,
                  message);
    }
}

static void end_iteration(struct server *server)
{
    conns_end_iteration(&server->conns);
    driver_poll(&server->driver);
    shutdown_advance(server);
    /* shutdown_advance() may have queued work for connections. */
    if (server->stop_phase != STOP_RUNNING && server->stop_phase != STOP_CLOSING) {
        conns_end_iteration(&server->conns);
    }
}

static void on_check(uv_check_t *check)
{
    struct server *server = check->data;
    server->iteration_began_ms = (int64_t)uv_now(&server->loop);
    signal_handlers_run_pending(server);
    end_iteration(server);
}

/* The timers have run, and the loop is about to wait for events. */
static void on_prepare(uv_prepare_t *prepare)
{
    struct server *server = prepare->data;
    save_feature_level(server);
    scheduler_run(&server->dispatch.scheduler);
    end_iteration(server);
    audit_log_tick((int64_t)uv_now(&server->loop));

    int64_t iteration_ms = clock_monotonic_ms() - server->iteration_began_ms;
    /* The loop's budget reads the CPU clock anyway, so its readings also measure the iteration. */
    int64_t began_us = server->conns.loop_budget.began_us;
    conns_begin_iteration(&server->conns);
    int64_t iteration_cpu_us = server->conns.loop_budget.began_us - began_us;
    if (server->iteration_began_ms == 0) {
        return; /* the loop has not polled yet */
    }
    durations_add(&server->iterations, iteration_cpu_us);
    server->longest_iteration_ms = max(server->longest_iteration_ms, iteration_ms);
    server->longest_iteration_cpu_us = max(server->longest_iteration_cpu_us, iteration_cpu_us);
}

static void do_nothing(uv_work_t *work)
{
    (void)work;
}

static void done_nothing(uv_work_t *work, int status)
{
    (void)work;
    (void)status;
}

/* Starts libuv's thread pool now, so that its threads inherit the blocked signal mask. */
static void start_pool(struct server *server)
{
    ensure(uv_queue_work(&server->loop, &server->first_work, do_nothing, done_nothing) == 0);
}

static void watch_loop(struct server *server)
{
    ensure(uv_prepare_init(&server->loop, &server->prepare) == 0);
    server->prepare.data = server;
    ensure(uv_prepare_start(&server->prepare, on_prepare) == 0);
    ensure(uv_check_init(&server->loop, &server->check) == 0);
    server->check.data = server;
    ensure(uv_check_start(&server->check, on_check) == 0);
}

static struct conns_limits limits_of(const struct config *config)
{
    int64_t per_ip = config->connections_per_ip_max;
    if (per_ip == 0) { /* no absolute limit is set */
        per_ip = limits_percent(config->connections_max, config->percent_per_ip_max);
    }
    return (struct conns_limits){
        .request_bytes_max = (size_t)config->request_bytes_max,
        .connections_max = (size_t)config->connections_max,
        .connections_per_ip_max = (size_t)per_ip,
        .unauth_max = (size_t)config->unauth_max,
        .unauth_timeout_ms = config->unauth_timeout_ms,
        .connections_per_user_max = (size_t)config->connections_per_user_max,
        .connection_rate_per_user_max = (size_t)config->connection_rate_per_user_max,
        .connection_rate_max = (size_t)config->connection_rate_max,
        .pipeline_max = (size_t)config->pipeline_max,
        .unsent_bytes_max = (size_t)config->unsent_bytes_max,
        .queued_bytes_max = (size_t)config->queued_bytes_max,
        .idle_ms = config->connection_idle_ms,
        .descriptors_max = descriptors_ceiling(),
    };
}

void server_reload_limits(struct server *server)
{
    struct coordinator_limits limits = config_limits(server->config);
    coordinator_set_limits(server->driver.coordinator, &limits);
    server->conns.limits = limits_of(server->config);
    server->dispatch.meter.percent_per_ip = (int32_t)server->config->request_percent_per_ip_max;
}

/* Wires the path of a request: conns, dispatch, driver. Opens no file or socket. */
static void connect_components(struct server *server)
{
    static const struct conns_events events = {dispatch_request,
                                               dispatch_disconnected,
                                               {clock_thread_cpu_us, clock_monotonic_us},
                                               dispatch_admits};
    const struct config *config = server->config;
    struct coordinator_limits core_limits = config_limits(config);
    struct conns_limits conns_limits = limits_of(config);
    driver_init(&server->driver, &server->loop, &core_limits, (uint64_t)config->node_id,
                (struct driver_events){dispatch_response, dispatch_make, &server->dispatch});
    dispatch_init(&server->dispatch, &server->driver, config->cluster_id,
                  (uint64_t)config->node_id);
    conns_init(&server->conns, &server->loop, &conns_limits, &events, &server->dispatch);
    server->conns.tls = &server->tls;
    server->dispatch.meter.percent_per_ip = (int32_t)config->request_percent_per_ip_max;
}

enum start_result server_open(struct server *server,
                              const struct config *config,
                              char *message,
                              size_t message_len)
{
    memset(server, 0, sizeof *server);
    server->config = config;
    enum start_result result = datadir_open(
        &server->datadir, config->data_dir, config->cluster_id, (uint64_t)config->node_id,
        raftlog_recovery_hint(config->peers_count), message, message_len);
    if (result != START_OK) {
        return result;
    }

    ensure(uv_loop_init(&server->loop) == 0);
    start_pool(server);
    thread_pool_init(&server->threads, &server->loop, 0, THREAD_POOL_BELOW_LOOP);
    connect_components(server);
    shutdown_init(server);
    signal_handlers_init(server);
    watch_loop(server);

    /* The registration precedes the log, which sends it to the peers in its handshakes. */
    registration_init(server);
    server->dispatch.self = server->self;
    driver_set_registration(&server->driver, buf_span(&server->registration));
    if (!tls_listeners_open(&server->tls, config, &server->threads, message, message_len)) {
        return START_FAILED;
    }
    result = open_log(server, message, message_len);
    if (result != START_OK) {
        return result;
    }
    if (!conns_listen(&server->conns, config, message, message_len)) {
        return START_FAILED;
    }
    return START_OK;
}

static void submit_write(struct server *server, struct request *req)
{
    dispatch_write(&server->dispatch, req);
}

struct port_env server_port_env(struct server *server)
{
    return (struct port_env){
        .server = server,
        .config = server->config,
        .loop = &server->loop,
        .driver = &server->driver,
        .meter = &server->dispatch.meter,
        .scheduler = &server->dispatch.scheduler,
        .conns = &server->conns,
        .tls = &server->tls,
        .auth = server->auth,
        .backups = &server->backups,
        .stop_phase = &server->stop_phase,
        .submit_write = submit_write,
    };
}

void server_run(struct server *server)
{
    uv_run(&server->loop, UV_RUN_DEFAULT);
    if (server->exit_alarm != NULL) {
        /* It had to outlive everything else. The loop runs again to finish closing its timer. */
        alarm_close(server->exit_alarm);
        uv_run(&server->loop, UV_RUN_DEFAULT);
    }
    ensure(uv_loop_close(&server->loop) == 0);
    buf_close(&server->registration);
    free(server->self);
    datadir_close(&server->datadir);
}
