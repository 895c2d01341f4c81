/* Connections on a real socket and their clients. The test plays the part of
 * server/kafka/dispatch.c. */
#ifndef TESTS_UNIT_SERVER_NET_FIXTURE_H
#define TESTS_UNIT_SERVER_NET_FIXTURE_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "rpc/base/buf.h"
#include "server/net/conn_response.h"
#include "server/net/conns.h"

enum {
    FIXTURE_RUNNING_MAX = 1024,
    FIXTURE_RESPONSE_BYTES = 10,
    FIXTURE_LARGE_BYTES = 30000,
    FIXTURE_DESCRIPTORS = 128
};

/* There is one for each test, because each test is a process of its own. */
struct fixture {
    uv_loop_t loop;
    struct conns conns;
    struct conns_limits limits;
    uint16_t port;

    /* If this is set, it gets the requests instead of the test. */
    void (*receiver)(void *ctx, struct conn_request *request);
    void *receiver_ctx;

    /* The requests that the connections have handed to the test, in order. */
    struct conn_request *running[FIXTURE_RUNNING_MAX];
    size_t started;
    size_t gone;
    bool responds_at_once;
    int32_t hold_ms;      /* of Fetch */
    int16_t rejected_key; /* -1: none */
    int64_t cpu_us;       /* CPU time that the loop's thread has used so far */
    int64_t request_us;   /* and a request does */
    size_t large_bytes;   /* about the size of a response to Metadata */

    /* bytes that a client has sent and the node has not looked at, by descriptor */
    struct inbox received[FIXTURE_DESCRIPTORS];
};

extern struct fixture fixture;

void fixture_set_up(void);
/* Call this after the test has changed fixture.limits. */
void fixture_begin(void);
void fixture_end(void);

void fixture_iteration(void);
void fixture_run_for(int64_t ms);
/* The [i]th request. */
void fixture_respond(size_t i);

/* ---- Clients ---- */

/* Its descriptor. */
int fixture_dial(void);
/* The same from an IPv4 address on the loopback interface, in host byte order. */
int fixture_dial_from(uint32_t host);
void fixture_put_request(struct buf *out, int16_t key, int16_t version, int32_t correlation_id);
void fixture_send_all(int fd, const struct buf *bytes);
/* Sends OffsetCommits in one write, numbered from 0. Does not run a loop iteration. */
void fixture_send_commits(int fd, size_t count);
/* Sends requests with these keys in one piece, numbered from [first]. */
void fixture_call(int fd, int32_t first, size_t count, const int16_t *keys);
void fixture_send_heartbeats(int fd, int32_t first, size_t count);
/* Sends the first [sent] bytes of a frame that claims to have [claim] bytes, and runs an iteration.
 */
void fixture_send_part(int fd, uint32_t claim, size_t sent);
/* Returns the correlation id of the next response, -1 if none has arrived, or -2 at the end of the
 * connection. */
int32_t fixture_next_response(int fd);
/* Runs iterations until the node has closed the connection. There must be no response. */
void fixture_run_until_closed(int fd);
/* Makes the connection that was accepted last that of [user], as a login does. */
void fixture_log_in(const char *user);
/* The node's side of the only connection. */
struct conn *fixture_only_conn(void);

#endif
