/* Connection state, private to broker_conn.c (lifecycle) and broker_conn_io.c (reads and
 * writes). */
#ifndef SERVER_GATEWAY_CLIENT_BROKER_CONN_STATE_H
#define SERVER_GATEWAY_CLIENT_BROKER_CONN_STATE_H

#include "server/gateway/client/broker_conn.h"

enum broker_conn_phase {
    BROKER_CONN_RESOLVING,
    BROKER_CONN_DIALING, /* no socket; about to try the next address */
    BROKER_CONN_CONNECTING,
    BROKER_CONN_HANDSHAKING,
    BROKER_CONN_OPEN,
    BROKER_CONN_FAILED, /* failed() has not been called yet */
    BROKER_CONN_CLOSED
};

/* A queued or in-flight request. */
struct broker_conn_request {
    struct buf frame; /* empty once it is sent */
    size_t sent;
    struct broker_conn_response response;
    TAILQ_ENTRY(broker_conn_request) entry;
};

struct broker_conn {
    struct dns_lookup lookup; /* must be the first field */
    struct broker_conns *conns;
    struct endpoint broker;
    const struct broker_conn_callbacks *callbacks;
    void *ctx;

    enum broker_conn_phase phase;
    enum upstream_error error;
    bool has_connected;
    bool has_timed_out; /* data already in the socket is still read */
    bool is_due;
    TAILQ_ENTRY(broker_conn) in_due;
    uv_timer_t timer;

    int tried;       /* addresses */
    int socket;      /* -1: none */
    uv_poll_t *poll; /* of the socket */
    int events;      /* being polled */
    struct tls_session *tls;
    struct buf cipher; /* encrypted but unsent bytes */

    TAILQ_HEAD(, broker_conn_request) requests;
    struct broker_conn_request *unsent; /* the first not fully sent, or NULL */
    size_t in_flight;
    struct buf response; /* a partial response */
};

/* Whether it has a connected socket to read and write. */
static inline bool broker_conn_can_do_io(const struct broker_conn *conn)
{
    return conn->phase == BROKER_CONN_HANDSHAKING || conn->phase == BROKER_CONN_OPEN;
}

/* Closes the socket, and schedules the failed() callback. */
void broker_conn_fail(struct broker_conn *conn, enum upstream_error error, const char *detail);
/* Marks the connection as established. */
void broker_conn_open(struct broker_conn *conn);
/* Frees a completed request, and starts the timeout of the next. */
void broker_conn_retire(struct broker_conn *conn, struct broker_conn_request *request);

/* Writes and reads one chunk. A callback may free the connection, whose phase is then
 * BROKER_CONN_CLOSED. Returns whether any bytes were read. */
bool broker_conn_io_step(struct broker_conn *conn);
/* The libuv events to poll for. */
int broker_conn_io_events(const struct broker_conn *conn);

#endif
