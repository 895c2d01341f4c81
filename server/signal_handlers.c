/* What a node does on each signal of system/signals.h. */
#include <signal.h>

#include "rpc/base/ensure.h"
#include "server/server.h"
#include "server/system/log/audit_log.h"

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
