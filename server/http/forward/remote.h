/* The leader's side of request forwarding (envelope.h); forward.h is the follower's.
 *
 * Each forwarded request becomes a remote connection: an http_conn without a socket, with the
 * address and user of the original client. It shares the port's run queue, timeouts, quotas and
 * per-client limits with direct connections, and route handlers see no difference. */
#ifndef SERVER_HTTP_FORWARD_REMOTE_H
#define SERVER_HTTP_FORWARD_REMOTE_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "server/http/conn/keepalive.h"

struct leader_call_targets;
struct port;

struct remote {
    struct downstream *downstream; /* NULL: the stream has ended */
    uint32_t id;
    bool is_blocked; /* the client has not taken the last chunk yet */
};

/* This byte requests the node's report. It differs from LEADER_CALL_TYPE and every envelope type.
 */
enum { REMOTE_REPORT_TYPE = 0x81 };

struct remote_targets {
    const struct leader_call_targets *calls;
    struct port **ports; /* ends with NULL; a disabled port is zeroed */
    void (*write_report)(void *ctx, struct buf *out);
    void *report_ctx;
};

/* Serves requests that other nodes forward. [targets] must outlive the log. */
void remote_listen(struct remote_targets *targets);

/* Replaces keepalive_step() for a remote connection. */
enum keepalive_need remote_step(struct http_conn *conn);
/* Resets the connection's stream, unless it has ended. */
void remote_close(struct http_conn *conn);

#endif
