/* A node: all its components, on one event loop.
 *
 *   sockets -- listener -- conns -- dispatch --+-- requests that any node serves (kafka/)
 *                                              '-- driver --+-- core/coordinator.h
 *                                                           '-- raftlog/raftlog.h
 *
 * Deferred work runs twice per loop iteration, in libuv's check and prepare phases: connections
 * resume, responses are flushed, and timers are rearmed. */
#ifndef SERVER_SERVER_H
#define SERVER_SERVER_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "rpc/base/buf.h"
#include "server/backup/backup_status.h"
#include "server/config/config.h"
#include "server/driver/driver.h"
#include "server/http/port_env.h"
#include "server/kafka/dispatch.h"
#include "server/net/conns.h"
#include "server/net/tls/tls_listeners.h"
#include "server/system/datadir.h"
#include "server/system/signals.h"
#include "server/system/start_result.h"
#include "server/system/stop_phase.h"
#include "server/system/tasks/thread_pool.h"

/* Lifecycle hooks of a component that main.c adds after server_open(), such as the admin or workers
 * listener. Each hook may be NULL. */
struct server_part {
    /* Closes the component's libuv handles. All requests have completed. */
    void (*close)(void *ctx);
    /* Logs the status line, on SIGUSR1. */
    void (*report)(void *ctx);
    /* A graceful shutdown has started. */
    void (*stopping)(void *ctx);
    /* Whether the shutdown should wait for unsent responses. */
    bool (*is_busy)(void *ctx);
    void *ctx;
};

/* Hooks for the service manager integration (service/service.h). They may be NULL. */
struct server_service {
    void (*reload)(void *ctx); /* on SIGHUP */
    void (*close)(void *ctx);  /* closes its libuv handles */
    void *ctx;
};

struct server {
    uv_loop_t loop;
    struct server_service service;
    struct server_part admin;
    struct server_part workers;
    struct server_part login;   /* its stopping() is called when the log has been closed */
    struct server_part gateway; /* closed before the components that it uses */
    struct gateway *to_kafka;   /* gateway/gateway.h; NULL unless in gateway mode */
    struct authenticator *auth;
    const struct config *config;
    struct datadir datadir;
    struct backup_status backups;
    struct raftlog_peer peers[CONFIG_PEERS_MAX]; /* the log reads these as long as it is open */
    struct thread_pool threads;                  /* for handshakes */
    struct tls_listeners tls;
    struct driver driver;
    struct conns conns;
    struct dispatch dispatch;
    struct buf registration; /* this node's encoded registration */
    struct node *self;       /* the decoded registration, as of startup */

    uv_prepare_t prepare;
    uv_check_t check;
    uv_signal_t signals[SIGNALS_COUNT];
    bool is_reload_pending; /* SIGHUP has arrived in this loop iteration */
    bool is_status_pending; /* SIGUSR1 has arrived in this loop iteration */
    uv_work_t first_work;
    struct alarm stop_alarm;
    /* Fires if the loop still waits for a thread long after the log was closed. Its timer must be
     * unreferenced. May be NULL. */
    struct alarm *exit_alarm;
    bool has_transferred;
    enum stop_phase stop_phase;
    int64_t stop_due_ms;              /* deadline of the shutdown phase */
    int64_t stop_limit_ms;            /* deadline of the whole shutdown */
    int64_t iteration_began_ms;       /* when the last poll returned; 0: none yet */
    int64_t longest_iteration_ms;     /* since the last status line, excluding idle time */
    int64_t longest_iteration_cpu_us; /* since the last status line */
    struct durations iterations;      /* CPU time per loop iteration */
};

/* Opens all components. On failure, [message] has the cause and the fix; the
 * process must then exit. */
enum start_result server_open(struct server *server,
                              const struct config *config,
                              char *message,
                              size_t message_len);
/* Runs the node until a signal ends it, then frees everything. */
void server_run(struct server *server);

/* Call this after server->auth is set. */
struct port_env server_port_env(struct server *server);

/* Applies the reloaded configuration to the coordinator and the connections. */
void server_reload_limits(struct server *server);

/* This node's registration: registration.c. */
void registration_init(struct server *server);
/* Announces this node's registration again, with the ids of the Kafka brokers that it cannot proxy
 * (core/state/node.h). The log must be open. */
void registration_announce_unserved(struct server *server, int32_t *brokers, int32_t count);

/* Signals: signal_handlers.c. */
void signal_handlers_init(struct server *server);
/* Handles SIGHUP and SIGUSR1, once for all that have arrived. Call this after each poll. */
void signal_handlers_run_pending(struct server *server);

/* Graceful shutdown: shutdown.c. */
void shutdown_init(struct server *server);
void shutdown_begin(struct server *server);
/* Call this at the end of each loop iteration. */
void shutdown_advance(struct server *server);

#endif
