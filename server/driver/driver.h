/* Connects the replicated log and the coordinator, which are independent of each other. Log events
 * become coordinator inputs. The effects of each input become proposals, responses and log lines
 * before the next input.
 *
 * The driver also provides the coordinator's clock and timer, and is the one place that detects a
 * process pause longer than an election timeout: R9 (frozen leader). Responses to committed writes
 * stay valid after a pause. A proposal from before the pause is applied as this node's own only if
 * there was no other leader in between. */
#ifndef SERVER_DRIVER_H
#define SERVER_DRIVER_H

#include <stdint.h>
#include <uv.h>

#include "raftlog/raftlog.h"
#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "server/core/limits.h"
#include "server/core/request/request.h"
#include "server/driver/compute.h"
#include "server/driver/denial_log.h"
#include "server/driver/effect_log.h"
#include "server/system/alarm.h"

struct coordinator;
struct state;

/* raftlog_cluster_identity() as 16 hex digits. Unlike cluster.id, it differs after a cluster was
 * formed again with the same configuration. Empty: this node has not joined a cluster yet. */
struct cluster_identity {
    char text[17];
};

/* Callbacks for EFFECT_RESPONSE and EFFECT_BUILD_RESPONSE. They must not call a driver input. */
struct driver_events {
    void (*response)(void *ctx, struct request *req, const void *response);
    void (*build_response)(void *ctx, struct request *req);
    void *ctx;
};

struct driver {
    uv_loop_t *loop;
    struct raftlog *log; /* NULL: the log is not open */
    struct coordinator *coordinator;
    struct driver_events events;
    uint64_t node_id;
    struct cluster_identity cluster_identity; /* known at the latest when a leader is */
    uint64_t leader_id;                       /* as the log reports; 0: no known leader */
    uint64_t leader_changes; /* the number of terms in which this node has known a leader */
    uint64_t leader_term;    /* the last of these terms */
    int64_t leader_lost_ms;  /* when [leader_id] last became 0 */
    int64_t election_timeout_ms;
    int64_t polled_ms;   /* when the loop last ran, by the monotonic clock */
    bool is_draining;    /* the effects of an input are being executed */
    int64_t unbilled_us; /* excluded from driver_billing_us() */
    struct effect_log effect_log;
    struct denial_log denial_log;
    struct alarm alarm;
    struct compute compute;

    struct log_rate rejection_rate; /* rate limit for logging rejected proposals */

    unsigned frozen;           /* unreleased results of driver_log_freeze() */
    bool is_log_closed;        /* jobs may still run then */
    void (*closed)(void *ctx); /* the argument of driver_log_close() */
    void *closed_ctx;
};

void driver_init(struct driver *driver,
                 uv_loop_t *loop,
                 const struct coordinator_limits *limits,
                 uint64_t node_id,
                 struct driver_events events);
void driver_close(struct driver *driver); /* The log must be closed. */

/* Registers this node in the coordinator: [registration] holds its addresses (state/node.h). */
void driver_set_registration(struct driver *driver, struct span registration);

/* ---- Inputs from the daemon ---- */

/* Submits a request. events.response() gets the response, now or later. */
void driver_request(struct driver *driver, struct request *req);
/* Completes an EFFECT_BUILD_RESPONSE; see coordinator_response_built(). */
void driver_response_built(struct driver *driver, struct request *req, const void *response);
/* The connection of a delayed request has closed. events.response() is still called. */
void driver_disconnected(struct driver *driver, struct request *req);
/* See coordinator_end_long_poll(). */
void driver_end_long_poll(struct driver *driver, struct request *req);
/* Starts a graceful shutdown; see coordinator_stopping(). */
void driver_stopping(struct driver *driver);

/* Detects pauses and rearms the timer. Call this twice per loop iteration: before polling for
 * events, and after handling them. */
void driver_poll(struct driver *driver);

/* ---- For this folder ---- */

/* These two enclose every coordinator input. driver_begin_input() reports a process pause, if any,
 * and returns the current time. driver_end_input() executes the effects. */
int64_t driver_begin_input(struct driver *driver);
void driver_end_input(struct driver *driver, int64_t now_ms);

/* ---- Accessors ---- */

/* The loop's time, which is also the coordinator's. */
int64_t driver_now_ms(const struct driver *driver);
/* The monotonic clock for request quotas. It excludes the time in which a new request drains other
 * clients' requests from the ready queue: see ready_decide(). */
int64_t driver_billing_us(const struct driver *driver);
const struct state *driver_state(const struct driver *driver);
/* The authorizer (core/request/access.h). */
const struct access *driver_access(const struct driver *driver);
const struct coordinator_limits *driver_limits(const struct driver *driver);
/* The leader's id, or 0 if no leader is known. It is this node's own id only while this node
 * serves. */
uint64_t driver_leader_id(const struct driver *driver);
/* A failover takes at most this many election timeouts, even with a split vote. */
enum { DRIVER_FAILOVER_TIMEOUTS = 4 };
/* Whether this node has lost its leader less than a failover ago. */
bool driver_expects_leader(const struct driver *driver);
/* How long no leader has been known, at most since the start. 0 while one is. */
int64_t driver_leaderless_ms(const struct driver *driver);
/* Whether this node has applied everything that was committed before it started. Until then, a
 * topic that is missing from its state may still exist in the cluster. */
bool driver_has_caught_up(const struct driver *driver);
/* Whether this node has recently received messages from that peer. */
bool driver_is_peer_active(const struct driver *driver, uint64_t node_id);
bool driver_is_leading(const struct driver *driver);
size_t driver_delayed_requests(const struct driver *driver);

#endif
