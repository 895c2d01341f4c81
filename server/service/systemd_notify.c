#include "server/service/systemd_notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "server/server.h"
#include "server/system/log/log.h"

enum { POLL_MS = 100, PINGS_PER_WATCHDOG = 4 };

static void log_failure(const char *reason)
{
    log_event(LOG_LEVEL_WARN,
              "notify_failed reason=\"NOTIFY_SOCKET: %s\" effect=\"the service manager gets no "
              "status updates\"",
              reason);
}

/* Each message carries the full status, so the next one repairs a failed send. */
static void on_timer(uv_timer_t *timer)
{
    struct systemd_notify *notify = timer->data;
    char status[PROBES_TEXT_BYTES];
    bool is_ready = probes_is_ready(notify->server, status);
    uint64_t now_ms = uv_now(timer->loop);
    bool is_due = notify->watchdog_ms > 0 && now_ms - notify->sent_ms >= notify->watchdog_ms;
    if (!is_due && strcmp(status, notify->sent) == 0) {
        return;
    }
    char message[PROBES_TEXT_BYTES + 40];
    int len = snprintf(message, sizeof message, "%sSTATUS=%s\nWATCHDOG=1\n",
                       is_ready ? "READY=1\n" : "", status);
    bool is_sent = sendto(notify->fd, message, (size_t)len, 0,
                          (const struct sockaddr *)&notify->address, notify->address_len) == len;
    if (is_sent) {
        snprintf(notify->sent, sizeof notify->sent, "%s", status);
        notify->sent_ms = now_ms;
    } else if (!notify->is_failing) {
        log_failure(strerror(errno));
    }
    notify->is_failing = !is_sent;
}

static bool open_socket(struct systemd_notify *notify, const char *path)
{
    size_t len = strlen(path);
    bool is_unix_socket = path[0] == '/' || path[0] == '@';
    if (!is_unix_socket || len >= sizeof notify->address.sun_path) {
        log_failure("not a Unix socket address");
        return false;
    }
    notify->address.sun_family = AF_UNIX;
    memcpy(notify->address.sun_path, path, len);
    if (path[0] == '@') {
        notify->address.sun_path[0] = '\0'; /* an abstract address: unix(7) */
    }
    notify->address_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
    notify->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (notify->fd < 0) {
        log_failure(strerror(errno));
    }
    return notify->fd >= 0;
}

void systemd_notify_init(struct systemd_notify *notify, struct server *server)
{
    const char *path = getenv("NOTIFY_SOCKET");
    const char *watchdog_us = getenv("WATCHDOG_USEC");
    *notify = (struct systemd_notify){.server = server, .fd = -1};
    if (path == NULL) {
        return;
    }
    if (!open_socket(notify, path)) {
        return;
    }
    if (watchdog_us != NULL) {
        notify->watchdog_ms = strtoull(watchdog_us, NULL, 10) / 1000 / PINGS_PER_WATCHDOG;
    }
    ensure(uv_timer_init(&server->loop, &notify->timer) == 0);
    notify->timer.data = notify;
    ensure(uv_timer_start(&notify->timer, on_timer, 0, POLL_MS) == 0);
}

void systemd_notify_close(struct systemd_notify *notify)
{
    if (notify->fd >= 0) {
        uv_close((uv_handle_t *)&notify->timer, NULL);
        close(notify->fd);
    }
}
