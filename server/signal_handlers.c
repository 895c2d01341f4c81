/* What a node does on each signal of system/signals.h. */
#include <signal.h>

#include "rpc/base/ensure.h"
#include "server/server.h"
#include "server/system/log/audit_log.h"

/* libuv queues each signal, and calls this until that queue is empty. If the work were done here,
 * signals that arrive faster than they are handled would keep the loop from everything else. */
static void on_signal(uv_signal_t *handle, int number)
{
    struct server *server = handle->data;
    switch (number) {
        case SIGUSR1:
            server->is_status_pending = true;
            break;
        case SIGHUP:
            server->is_reload_pending = true;
            break;
        default:
            /* The earlier signals come first, because a node that is stopping does not reload. */
            signal_handlers_run_pending(server);
            shutdown_begin(server);
            break;
    }
}

void signal_handlers_init(struct server *server)
{
    /* A write to a closed connection must fail, and not end the process. */
    signal(SIGPIPE, SIG_IGN);
    for (size_t i = 0; i < SIGNALS_COUNT; i++) {
        ensure(uv_signal_init(&server->loop, &server->signals[i]) == 0);
        server->signals[i].data = server;
        ensure(uv_signal_start(&server->signals[i], on_signal, signals_numbers[i]) == 0);
    }
}

void signal_handlers_run_pending(struct server *server)
{
    if (server->is_reload_pending) {
        server->is_reload_pending = false;
        audit_log_reopen();
        if (server->service.reload != NULL && server->stop_phase == STOP_RUNNING) {
            server->service.reload(server->service.ctx);
        }
    }
    if (server->is_status_pending) {
        server->is_status_pending = false;
        if (server->admin.report != NULL) {
            server->admin.report(server->admin.ctx);
        }
    }
}
