/* Tells systemd how the node stands, by the protocol of sd_notify(3): READY=1 once it serves, the
 * line that `systemctl status` shows, and signs of life for the watchdog. These come from the event
 * loop, whether the node has a majority or not.
 *
 * libsystemd is not used, because its sd_notify() blocks while systemd does not read. */
#ifndef SERVER_SERVICE_NOTIFY_H
#define SERVER_SERVICE_NOTIFY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <uv.h>

#include "server/admin/probes.h"

struct notify {
    const struct server *server;
    int fd; /* -1: nobody listens */
    struct sockaddr_un address;
    socklen_t address_len;
    uv_timer_t timer;
    uint64_t watchdog_ms; /* time between two signs of life; 0: there is no watchdog */
    uint64_t sent_ms;
    char sent[PROBES_TEXT_BYTES]; /* the status that was sent last */
    bool is_failing;
};

/* Begins to send, if the environment has NOTIFY_SOCKET. */
void notify_init(struct notify *notify, struct server *server);
void notify_close(struct notify *notify);

#endif
