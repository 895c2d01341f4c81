/* Binds TCP endpoints, accepts connections and passes them to a protocol. The Kafka endpoints share
 * one listener, because they share their limits. Each HTTP port has its own.
 *
 * The sockets of a listener are served round-robin, in batches of at most LOOP_BUDGET_ACCEPTS
 * connections. While a listener is paused, new connections wait in the kernel's backlog. If an
 * accept fails, as when the process has no descriptor left, the listener resets the waiting
 * connections, so that their clients turn to another node. It tries again 100 ms later. */
#ifndef SERVER_NET_LISTENER_H
#define SERVER_NET_LISTENER_H

#include <stddef.h>
#include <uv.h>

#include "server/config/config_listener.h"
#include "server/config/endpoint.h"
#include "server/net/addresses.h"
#include "server/system/alarm.h"
#include "server/system/log/log.h"

enum { LISTENER_SOCKETS_MAX = 64 };

struct listener_spec {
    const struct config_listener *config; /* must outlive the connections */
    const struct endpoint *at;            /* an empty host means all interfaces */
    int backlog;
    const char *label; /* precedes host:port in an error message */
    const char *hint;  /* ends an error message: what the operator can do */
};

/* An accepted connection. */
struct listener_conn {
    int fd; /* non-blocking */
    struct address address;
    const struct config_listener *config; /* of its endpoint */
};

struct listener_protocol {
    /* Returns true if it has taken ownership of conn->fd. Otherwise the listener pauses, and
     * listener_resume() offers the same connection again. */
    bool (*accept)(void *ctx, const struct listener_conn *conn);
    void *ctx;
    uint64_t *file_descriptors_exhausted; /* counts accepts that failed for lack of a descriptor */
    uint64_t *accept_failed;              /* counts those that failed for another reason */
};

struct listener_socket {
    uv_poll_t poll;
    int fd;
    int backlog;
    const struct config_listener *config;
};

/* A zeroed struct has no sockets. */
struct listener {
    struct listener_socket sockets[LISTENER_SOCKETS_MAX];
    size_t count;
    size_t next; /* the socket to accept from next */
    struct listener_protocol protocol;
    struct listener_conn deferred; /* valid if [has_deferred] */
    struct alarm retry;            /* set after an error; polling stops until then */
    struct log_rate errors;
    bool has_deferred;
    bool is_paused;
    bool is_polling;
};

/* Adds a socket for each address of the endpoint that this machine has. Blocks to resolve the host,
 * and needs no loop. On failure, adds none, returns false and fills [message]. */
bool listener_bind(struct listener *listener,
                   const struct listener_spec *spec,
                   char *message,
                   size_t message_len);
/* Logs the event "listening". */
void listener_log_open(const struct config_listener *config,
                       const struct endpoint *at,
                       const struct endpoint *advertised);

/* Starts accepting on the bound sockets. [listener] must live until the loop has ended. */
void listener_start(struct listener *listener, uv_loop_t *loop, struct listener_protocol protocol);
/* Closes the sockets of a started listener, and its deferred connection. Idempotent. */
void listener_stop(struct listener *listener);

/* Both are idempotent. The protocol's accept() may pause, but not resume. */
void listener_pause(struct listener *listener);
void listener_resume(struct listener *listener);
/* The number of connections that wait in the kernel. */
size_t listener_backlog(const struct listener *listener);

#endif
