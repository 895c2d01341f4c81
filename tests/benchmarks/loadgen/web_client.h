/* A client of the workers' port, with a connection of its own. It has one request under way, and
 * repeats it by the rule "retry" of reference/workers.md until a node responds with 200. Each
 * client finds the leader by itself. As the libraries do, it keeps the connection to a node that
 * has sent it elsewhere. Any response that no repetition would mend ends the process.
 *
 * Times are microseconds since 1970. A response counts from when the kernel has received it, so its
 * time does not include its wait for this program. */
#ifndef TESTS_BENCHMARKS_LOADGEN_WEB_CLIENT_H
#define TESTS_BENCHMARKS_LOADGEN_WEB_CLIENT_H

#include <jansson.h>
#include <uv.h>

#include "rpc/base/buf.h"

enum { WEB_CLIENT_NODES = 5 };

struct web_client;

struct web_client_kind {
    /* Calls web_client_send(). */
    void (*ask)(struct web_client *client);
    /* Gets the response body, NULL for 204. Returns whether to ask again, or else to disconnect. */
    bool (*take)(struct web_client *client, json_t *response);
};

struct web_client {
    uv_timer_t timer; /* must be the first field; ends a rest, or the wait for a response */
    const struct web_client_kind *kind;
    int fd;       /* -1: it has no connection */
    int node;     /* the place in the list of nodes */
    int stride;   /* from there to the next node; not all clients have the list in the same order */
    int failures; /* attempts since the last 200 */
    int idle[WEB_CLIENT_NODES]; /* a connection to each other node; 0: none */
    struct buf unsent, received;
    int64_t sent_us, received_us;
    int64_t accepted_us; /* when the last request that got 200 was sent */
    size_t response_bytes;
};

/* [nodes] is "127.0.0.1:9095,…". Returns false if it is not. */
bool web_client_init_all(uv_loop_t *loop, const char *nodes);
int64_t web_client_now_us(void);

/* The client must be zeroed, and live until the process ends. */
void web_client_start(struct web_client *client, const struct web_client_kind *kind, int node);
/* Abandons the request under way, and asks again on a new connection. */
void web_client_interrupt(struct web_client *client);
/* [req] is the method and the target. The node may hold the response for [hold_ms]. */
void web_client_send(struct web_client *client, const char *req, const char *body, int64_t hold_ms);

#endif
