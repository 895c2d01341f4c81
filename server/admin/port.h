/* The admin port: HTTP and JSON for operators, on the node's own event loop.
 *
 * libmicrohttpd runs without a thread of its own. The loop watches the library's epoll descriptor
 * and lets the library work when that becomes readable. Only main.c adds this port to a node
 * (struct server_part), so simulated nodes have none.
 *
 * The port asks for no password, just as the clients' port does not. Only operators may reach
 * it. */
#ifndef SERVER_ADMIN_PORT_H
#define SERVER_ADMIN_PORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "server/system/alarm.h"
#include "server/system/log.h"

struct MHD_Daemon;
struct server;

/* A connection is closed admin.request.timeout.ms after it began, after its last answer, or after
 * its request began to wait. All connections have the same limit, so the list is in the order in
 * which their time ends.
 *
 * Silent connections must not keep a health probe out. So while admin.max.connections are in use,
 * those whose request has not arrived are closed after ADMIN_SILENT_MS. */
struct admin_conn {
    struct admin *admin;
    int fd;
    int64_t since_ms; /* when it began, or had its last answer */
    bool is_linked;
    bool is_waiting; /* the node works on its request, so it does not count as silent */
    struct admin_conn *next;
    struct admin_conn *prev;
};

/* X(name, help): counters for metrics/. */
#define ADMIN_COUNTERS(X)                                                                 \
    X(connections, "connections accepted")                                                \
    X(requests, "requests answered")                                                      \
    X(redirected, "requests sent to the leader")                                          \
    X(unavailable, "requests refused because there is no leader or no majority")          \
    X(limit_connections, "times that all connections were in use: admin.max.connections") \
    X(limit_silent, "silent connections closed to let others in: admin.max.connections")  \
    X(limit_time, "connections closed: admin.request.timeout.ms")                         \
    X(limit_body_bytes, "requests refused: admin.request.max.bytes")

struct admin_counters {
#define X(name, help) uint64_t name;
    ADMIN_COUNTERS(X)
#undef X
};

struct admin {
    struct server *server;
    int64_t started_ms; /* by the wall clock */
    struct MHD_Daemon *daemon;
    uv_poll_t poll;
    struct alarm alarm;
    struct admin_conn *first;
    struct admin_conn *last;
    size_t conns_count;
    struct admin_counters counters;
    struct log_rate complaints; /* limits the lines that pass on the library's complaints */
    struct log_rate limits;
};

/* Opens the port, if the configuration has one, and adds it to [server], which is open already.
 * [admin] must live until the loop has ended. Returns false if that fails; [message] then says why
 * and what to do. */
bool port_open(struct admin *admin, struct server *server, char *message, size_t message_len);

#endif
