/* The simulated network: directed links between node and client hosts, and TCP over them. A packet
 * is dropped on arrival if the link is cut, or at random. Retransmission backs off from 200 ms to 3
 * s. A connection breaks if data is unacknowledged for its user timeout (2.5 s between peers,
 * otherwise 15 min). Connections are independent, so data of an old one may arrive after a new one
 * is established.
 *
 * A process exit closes its connections. A power failure leaves them half open, and the machine
 * responds with RST after it reboots. */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_NETWORK_H
#define TESTS_SIMULATION_CLUSTER_WORLD_NETWORK_H

#include <stddef.h>
#include <stdint.h>

#include "tests/simulation/cluster/world/world.h"

enum { NETWORK_HOSTS = 1 + WORLD_NODES_MAX + WORLD_CLIENTS_MAX };

/* ---- Hosts: 1 to WORLD_NODES_MAX are the nodes ---- */

static inline int network_client_host(int client) /* 0 to WORLD_CLIENTS_MAX - 1 */
{
    return 1 + WORLD_NODES_MAX + client;
}

/* ---- Connections of simulated clients ---- */

struct network_conn;

enum network_closing {
    NETWORK_REJECTED, /* nobody listens there, or there is no such host */
    NETWORK_TIMEOUT,  /* there was no response, or nobody acknowledged the bytes */
    NETWORK_FINISHED, /* the other side closed it */
    NETWORK_BROKEN    /* RST */
};
const char *network_closing_text(enum network_closing closing);

/* These functions are called from events of the world. After closed() the connection does not exist
 * any more. */
struct network_events {
    void (*opened)(void *ctx, struct network_conn *conn);
    /* The stream may be split at any byte. */
    void (*bytes)(void *ctx, struct network_conn *conn, const uint8_t *bytes, size_t len);
    void (*closed)(void *ctx, struct network_conn *conn, enum network_closing closing);
};

/* Connects from a client's host to "n1".."n5". Never returns NULL: closed() reports errors. Gives
 * up after [timeout_us]; 0: after 2 minutes. */
struct network_conn *network_connect(int client,
                                     const char *host,
                                     uint16_t port,
                                     int64_t timeout_us,
                                     const struct network_events *events,
                                     void *ctx);
/* Copies the bytes. Takes any amount, also before opened(). */
void network_write(struct network_conn *conn, const void *bytes, size_t len);
/* Bytes that were written and are not acknowledged yet. */
size_t network_unsent(const struct network_conn *conn);
/* The client stops reading, or continues. If it does not read, the sender has to wait. */
void network_pause(struct network_conn *conn, bool is_paused);
/* Ends the connection with a FIN behind the written bytes, or with an RST at once. closed() is not
 * called, and the owner must not use the connection any more. This may be called from within the
 * connection's own events. */
void network_close(struct network_conn *conn);
void network_reset(struct network_conn *conn);

/* ---- Faults ---- */

struct network_link {
    int64_t min_us, max_us; /* the time that a packet takes */
    int tail_per_mille;     /* this many packets take up to tail_us longer */
    int64_t tail_us;
    int loss_per_mille;
    /* The segments of all connections on the link wait for it in one queue. 0: no limit. */
    int64_t bytes_per_second;
};
/* By default a packet takes 100 to 400 us, 1 in 1000 up to 5 ms more, and none is lost. A link
 * carries 1 Gbit/s. */
extern const struct network_link network_link_default;

/* If a host is 0, this applies to all hosts. */
void network_set_link(int from, int to, const struct network_link *link);
/* Cuts one direction: nothing arrives any more. */
void network_cut(int from, int to, bool is_cut);
/* Separates the nodes with their bit in [side] (1 << id) from all others. Clients still reach all
 * nodes. */
void network_partition(unsigned side);
/* Keeps what arrives, and delivers it in order when the link is released. */
void network_hold(int from, int to, bool is_held);
/* Repairs all links. With [resets_links] they also get the default latency again. */
void network_heal(bool resets_links);
/* Breaks all connections between two hosts by RST (0: any host). Returns how many. */
unsigned network_break(int a, int b);
/* This many per mille of the arriving pieces are cut in two at a random place; by default 250. */
void network_set_splitting(int per_mille);

bool network_is_cut(int from, int to);
/* The bytes that were sent on a link so far, without retransmissions. */
int64_t network_bytes_sent(int from, int to);
/* Packets delivered, lost. */
uint64_t network_delivered(void);
uint64_t network_lost(void);

#endif
