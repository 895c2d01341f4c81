/* Asynchronous HTTP client for the leader's worker port, using libcurl on a libuv loop.
 *
 * A request goes to the node that responded last, the target of a redirect, or the next node of
 * --bootstrap. The client never retries by itself, because a lease starts at the send time of the
 * heartbeat that was accepted.
 *
 * One name or virtual address may lead to several nodes, of which one is silent. So TCP handshakes
 * have a short timeout of their own, and a retry uses a new connection, except during an election.
 *
 * libcurl resolves no name here. When it needs a new connection, the request waits for resolver.h,
 * and starts over with the name's last addresses. Without TLS, such an address may be only
 * remembered: see "Remembered addresses" in docs/reference/workers.md. */
#ifndef SERVER_CTL_WORK_TRANSPORT_H
#define SERVER_CTL_WORK_TRANSPORT_H

#include <jansson.h>
#include <stdint.h>
#include <uv.h>

#include "server/ctl/client/nodes.h"

struct work_transport;

/* Valid during done(). */
struct transport_response {
    long status;         /* 0: no leader responded; retry after pause_ms */
    json_t *body;        /* NULL: there was no JSON */
    const char *node;    /* the URL of the node that was queried */
    const char *message; /* of an error, fit for a log line */
    int64_t pause_ms;
    bool was_closed; /* the node closed the connection without a response */
};

struct transport_request {
    const char *method;
    const char *path;
    const json_t *body; /* NULL: none */
    int64_t wait_ms;    /* long-poll timeout */
    /* It joins or changes shards, so it must not go to a remembered address. */
    bool needs_confirmed_address;
    /* Whether a 2xx response is a node's. Any other comes from a proxy, and counts as none. */
    bool (*is_valid)(const struct transport_response *response);
    /* Called from the loop, never from inside transport_send(). It must not call into the client.
     */
    void (*done)(void *ctx, const struct transport_response *response);
    void *ctx;
};

/* Needs last_good.h. Borrows [nodes]. [timeout_ms] is the request timeout; it grows up to fourfold
 * after timeouts. */
struct work_transport *transport_new(uv_loop_t *loop,
                                     const struct nodes *nodes,
                                     int64_t timeout_ms);
/* The loop must run once more afterwards. */
void transport_free(struct work_transport *transport);

/* Copies [request]. It supersedes a request in flight, whose done() is then never called. */
void transport_send(struct work_transport *transport, const struct transport_request *request);

/* Whether the request waits for a lookup without a time limit. Superseding it cancels it. */
bool transport_is_held_back(const struct work_transport *transport);

/* An is_valid() for requests whose success is 204. */
bool transport_is_no_content(const struct transport_response *response);

/* Returns [before], the escaped [name] and [after] as one string, which the caller frees. */
char *transport_path(const char *before, const char *name, const char *after);

#endif
