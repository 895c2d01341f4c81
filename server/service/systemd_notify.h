/* Implements the sd_notify(3) protocol: READY=1, the status line and watchdog pings. The event loop
 * sends the pings, with or without a quorum.
 *
 * libsystemd is not used, because its sd_notify() blocks if systemd does not read. */
#ifndef SERVER_SERVICE_SYSTEMD_NOTIFY_H
#define SERVER_SERVICE_SYSTEMD_NOTIFY_H

#include <stdint.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <uv.h>

#include "server/admin/probes.h"

struct systemd_notify {
    const struct server *server;
    int fd; /* -1: disabled */
    struct sockaddr_un address;
    socklen_t address_len;
    uv_timer_t timer;
    uint64_t watchdog_ms; /* ping interval; 0: no watchdog */
    uint64_t sent_ms;
    char sent[PROBES_TEXT_BYTES]; /* the status that was sent last */
    bool is_failing;
};

/* Begins to send, if the environment has NOTIFY_SOCKET. */
void systemd_notify_init(struct systemd_notify *notify, struct server *server);
void systemd_notify_close(struct systemd_notify *notify);

#endif
