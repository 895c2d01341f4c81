/* Data structures of the simulated TCP: tcp.c transmits segments, endpoint.c implements the socket
 * calls, and listener.c the accept queue. */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_TCP_H
#define TESTS_SIMULATION_CLUSTER_WORLD_TCP_H

#include "tests/simulation/cluster/world/kernel.h"

enum { TCP_RECEIVE_BYTES_MAX = 256 * 1024, TCP_SEGMENT_BYTES_MAX = 16 * 1024 };

struct segment {
    struct segment *next;
    int64_t sent_us;
    int64_t arrives_us;
    size_t len;
    bool is_fin;
    bool was_lost; /* at least once */
    uint8_t bytes[];
};

struct connection;

struct endpoint {
    struct connection *connection;
    struct endpoint *peer;
    struct endpoint_owner owner;
    int host;
    uint16_t port;
    enum endpoint_state state;
    int error;
    bool is_owned; /* a process or a client owns it */
    bool has_vanished;
    bool is_closed; /* closed by its owner, who sends nothing more */
    int64_t user_timeout_us;
    int64_t keepalive_us;
    uint64_t keepalive_event;
    uint64_t reset_event; /* an RST is on its way to it */
    int64_t received_us;

    /* Bytes that have arrived and that nobody has read. */
    uint8_t *received;
    size_t received_at, received_end, received_cap;
    bool has_fin;

    /* What it has sent. */
    struct segment *first; /* not acknowledged */
    struct segment *next;  /* has not arrived */
    struct segment **last;
    size_t unsent; /* bytes not acknowledged */
    int64_t last_arrival_us;
    int64_t retry_us;
    uint64_t event;  /* the arrival of [next], or another try of its acknowledgement */
    bool is_waiting; /* waits for a link that is held, or for room */
};

struct connection {
    struct connection *next_all, **link_all;
    uint64_t number;
    struct endpoint ends[2]; /* 0 connected to 1 */
    struct listener *queued; /* where ends[1] waits to be accepted */
    struct connection *next_queued;
    int tries; /* of SYN */
    uint64_t syn_event;
};

struct listener {
    struct listener *next;
    int host;
    uint16_t port;
    int backlog, waiting;
    struct connection *first, **last;
    struct endpoint_owner owner;
};

/* ---- tcp.c ---- */

/* Forgets the segments that were sent and are not acknowledged. */
void tcp_free_segments(struct endpoint *end);
/* Frees the connection if nobody owns it and nothing is in flight. */
void tcp_maybe_free(struct connection *connection);
/* Notifies the owner that the endpoint has changed. */
void tcp_notify(struct endpoint *end);
/* Tells the owner that the connection is broken. This end gets nothing any more. */
void tcp_break(struct endpoint *end, int error);
/* Sends an RST from the other end to this one. */
void tcp_send_reset(struct endpoint *to);
/* Continues the segments that waited. */
void tcp_resume(struct endpoint *end);
void tcp_send_segment(struct endpoint *end, const void *bytes, size_t len, bool is_fin);
/* Sends keepalives from now on, if the connection is open and its owner wants them. */
void tcp_watch_keepalive(struct endpoint *end);
/* The first of all connections, linked through next_all. */
struct connection *tcp_first(void);

/* ---- listener.c ---- */

struct listener *listener_find(int host, uint16_t port);
void listener_free_all(void);

#endif
