#include "server/server.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/coordinator.h"
#include "server/core/state/node.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/state.h"
#include "server/driver/driver_log.h"
#include "server/system/clock.h"
#include "server/system/log/audit_log.h"
#include "server/system/log/log.h"

/* File descriptors other than client connections: log files, peers, listeners, the event loop. */
enum { DESCRIPTORS_RESERVED = 128 };
/* Upper bound for the gateway's broker listeners and pipes. */
enum { DESCRIPTORS_OF_GATEWAY = 8192 };

/* Raises the limit on open files as far as possible, and returns it. */
static rlim_t raise_descriptors(void)
{
    struct rlimit limit;
    ensure(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    limit.rlim_cur = limit.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0) {
        ensure(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    }
    return min(limit.rlim_cur, INT32_MAX);
}

static int64_t descriptors_beside_clients(const struct config *config)
{
    return (int64_t)raise_descriptors() - config->connections_max - DESCRIPTORS_RESERVED;
}

int64_t server_admin_descriptors(const struct config *config)
{
    int64_t limit = descriptors_beside_clients(config) / 8;
    limit = max(limit, config->admin_requests_max);
    limit = min(limit, config->admin_connections_max);
    return config->has_admin ? limit : 0;
}

int64_t server_spare_descriptors(const struct config *config)
{
    return descriptors_beside_clients(config) - server_admin_descriptors(config);
}

/* An upstream connection for each Kafka client, and both ends of each proxied connection. */
static int64_t gateway_sockets(const struct config *config)
{
    return config->connections_max + 2 * config->gateway_connections_max;
}

int64_t server_gateway_descriptors(const struct config *config)
{
    int64_t spare = server_spare_descriptors(config);
    int64_t share = config->has_workers ? spare / 2 : spare;
    int64_t wanted = gateway_sockets(config) + DESCRIPTORS_OF_GATEWAY;
    return config->gateway.is_on ? min(wanted, share) : 0;
}

/* If descriptors are scarce, a quarter is kept for listeners and pipes. The rest is divided in
 * proportion to the connection limits. */
int64_t server_upstream_descriptors(const struct config *config)
{
    int64_t wanted = gateway_sockets(config);
    int64_t available = server_gateway_descriptors(config);
    available -= min(available / 4, DESCRIPTORS_OF_GATEWAY);
    if (available >= wanted) {
        return config->connections_max;
    }
    return available * config->connections_max / wanted;
}

bool server_has_descriptors(const struct config *config, char *message, size_t message_len)
{
    int64_t max = (int64_t)raise_descriptors();
    int64_t needed = max - server_spare_descriptors(config);
    if (max >= needed) {
        return true;
    }
    snprintf(message, message_len,
             "max.connections=%lld needs %llu open files, but the limit is %llu; raise the limit "
             "(LimitNOFILE= in a systemd unit, ulimit -Hn in a shell) or lower max.connections",
             (long long)config->connections_max, (unsigned long long)needed,
             (unsigned long long)max);
    return false;
}

static void make_registration(struct server *server)
{
    const struct config *config = server->config;
    struct node_listener listeners[CONFIG_LISTENERS_MAX];
    struct node node = {
        .id = (uint64_t)config->node_id,
        .rack = config->broker_rack[0] == '\0' ? SPAN_NULL : span_from_cstr(config->broker_rack),
        .listeners = listeners,
        .listeners_count = (int32_t)config->listeners_count,
        .feature_level = feature_level_highest,
    };
    if (config->has_admin) {
        node.admin_host = span_from_cstr(config->admin_redirect.host);
        node.admin_port = config->admin_redirect.port;
        node.has_admin_tls = config->listener[CONFIG_LISTENER_ADMIN].has_tls;
    }
    if (config->has_workers) {
        node.workers_host = span_from_cstr(config->workers_redirect.host);
        node.workers_port = config->workers_redirect.port;
        node.has_workers_tls = config->listener[CONFIG_LISTENER_WORKERS].has_tls;
    }
    for (size_t i = 0; i < config->listeners_count; i++) {
        const struct endpoint_listener *advertised = &config->advertised[i];
        listeners[i] = (struct node_listener){.name = span_from_cstr(advertised->name),
                                              .host = span_from_cstr(advertised->at.host),
                                              .port = advertised->at.port,
                                              .gateway_port = config->gateway.ports[i].advertised,
                                              .gateway_ports = config->gateway.ports[i].count};
    }
    server->registration = BUF_EMPTY;
    node_encode_registration(&node, &server->registration);
    server->self = node_new(node.id, buf_span(&server->registration));
    ensure(server->self != NULL);
}

void server_announce_unserved(struct server *server, int32_t *brokers, int32_t count)
{
    struct node node = *server->self;
    node.unserved = brokers;
    node.unserved_count = count;
    server->registration.len = 0;
    node_encode_registration(&node, &server->registration);
    raftlog_set_registration(server->driver.log, buf_span(&server->registration));
    driver_set_registration(&server->driver, buf_span(&server->registration));
}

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

static void on_signal(uv_signal_t *handle, int number)
{
    struct server *server = handle->data;
    switch (number) {
        case SIGUSR1:
            if (server->admin.report != NULL) {
                server->admin.report(server->admin.ctx);
            }
            break;
        case SIGHUP:
            audit_log_reopen();
            if (server->service.reload != NULL && server->stop_phase == STOP_RUNNING) {
                server->service.reload(server->service.ctx);
            }
            break;
        default:
            shutdown_begin(server);
            break;
    }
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
    signal(SIGPIPE, SIG_IGN);
    for (size_t i = 0; i < SIGNALS_COUNT; i++) {
        ensure(uv_signal_init(&server->loop, &server->signals[i]) == 0);
        server->signals[i].data = server;
        ensure(uv_signal_start(&server->signals[i], on_signal, signals_numbers[i]) == 0);
    }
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
    if (per_ip == 0) {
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
        .descriptors_max = (int)raise_descriptors() - DESCRIPTORS_RESERVED / 4,
    };
}

void server_reload_limits(struct server *server)
{
    struct coordinator_limits limits = config_limits(server->config);
    coordinator_set_limits(server->driver.coordinator, &limits);
    server->conns.limits = limits_of(server->config);
    server->dispatch.meter.percent_per_ip = (int32_t)server->config->request_percent_per_ip_max;
}

enum start_result server_open(struct server *server,
                              const struct config *config,
                              char *message,
                              size_t message_len)
{
    static const struct conns_events events = {dispatch_request,
                                               dispatch_disconnected,
                                               {clock_thread_cpu_us, clock_monotonic_us},
                                               dispatch_admits};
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
    struct coordinator_limits core_limits = config_limits(config);
    struct conns_limits conns_limits = limits_of(config);
    driver_init(&server->driver, &server->loop, &core_limits, (uint64_t)config->node_id,
                (struct driver_events){dispatch_response, dispatch_make, &server->dispatch});
    dispatch_init(&server->dispatch, &server->driver, config->cluster_id,
                  (uint64_t)config->node_id);
    conns_init(&server->conns, &server->loop, &conns_limits, &events, &server->dispatch);
    server->conns.tls = &server->tls;
    server->dispatch.meter.percent_per_ip = (int32_t)config->request_percent_per_ip_max;
    shutdown_init(server);
    watch_loop(server);

    /* The registration precedes the log, which sends it to the peers in its handshakes. */
    make_registration(server);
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
