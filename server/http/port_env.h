/* The parts of a node that an HTTP port uses. All are borrowed and outlive the port. */
#ifndef SERVER_HTTP_PORT_ENV_H
#define SERVER_HTTP_PORT_ENV_H

#include "server/backup/backup_status.h"
#include "server/config/config.h"
#include "server/driver/driver.h"
#include "server/driver/quota_meter.h"
#include "server/net/conns.h"
#include "server/system/stop_phase.h"
#include "server/system/tasks/scheduler.h"

struct port_env {
    struct server *server; /* opaque here; passed on to the route handlers */
    const struct config *config;
    uv_loop_t *loop;
    struct driver *driver;
    struct quota_meter *meter;
    struct scheduler *scheduler;
    struct conns *conns; /* counts each user's connections on all listeners */
    struct tls_listeners *tls;
    struct authenticator *auth;
    struct backup_status *backups;
    const enum stop_phase *stop_phase;
    /* Passes a large write to the coordinator, once the log has room for it. */
    void (*submit_write)(struct server *server, struct request *req);
};

#endif
