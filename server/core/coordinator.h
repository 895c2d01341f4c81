/* The coordinator of groups, offsets and topics: the state machine above Raft. The leader turns
 * requests into records, and every node applies the committed records.
 *
 *   request ---> handler ---> EFFECT_PROPOSE ---> Raft
 *                                                   |
 *                                 coordinator_apply() on every node
 *                                                   |
 *   EFFECT_RESPONSE <--- the delayed request <---------'
 *
 * The coordinator is deterministic: it uses no clock, socket, thread or random source. The driver
 * calls one of the inputs below and executes the resulting effects (request/effect.h) before it
 * calls the next input.
 *
 * There are three kinds of data:
 * - The state (state/state.h) is replicated. Only coordinator_apply() and a restore change it.
 * - A group runtime (group/runtime/runtime.h) holds the leader-local data of a group, such as
 *   delayed requests and timers. It is discarded when the node loses leadership.
 * - Effects are the pending output for the driver.
 *
 * A node has one of three roles:
 *
 *   FOLLOWING --winning--> LOADING --elected--> LEADING --deposed--> FOLLOWING
 *                             ^                    |
 *                             '-----suspended------'
 *
 * - FOLLOWING: requests fail immediately, R20 (follower responses).
 * - LOADING: the node has won an election, or was paused as leader, R9 (frozen leader). Requests
 *   are delayed until it has committed an entry of its own and, in a new cluster, set the first
 *   feature level. The delay is bounded: R11 (deadlines).
 * - LEADING: the node serves requests.
 *
 * [now_ms] is this node's monotonic clock. It is not comparable across nodes. */
#ifndef SERVER_CORE_COORDINATOR_H
#define SERVER_CORE_COORDINATOR_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "server/core/limits.h"
#include "server/core/request/counters.h"
#include "server/core/request/effect.h"
#include "server/core/request/request.h"
#include "server/core/state/usage.h"

struct access;
struct coordinator;
struct job;
struct state;

/* Returns a follower with an empty state, never NULL. Copies [limits], but not their strings. */
struct coordinator *coordinator_new(const struct coordinator_limits *limits, uint64_t node_id);
/* Copies new limits. server/config/config_reload.c lists those that may change at run time. */
void coordinator_set_limits(struct coordinator *c, const struct coordinator_limits *limits);
void coordinator_free(struct coordinator *c);

/* ---- Inputs ---- */

/* Submits a decoded request. coordinator_serves() must be true for its API key. The request gets
 * exactly one EFFECT_RESPONSE, now or later. */
void coordinator_request(struct coordinator *c, struct request *req, int64_t now_ms);

/* The request's connection has closed. The request still gets its EFFECT_RESPONSE. If it is the
 * first join of a client that does not know its member id, the member is removed: R3 (unlearned
 * member ids). */
void coordinator_disconnected(struct coordinator *c, struct request *req, int64_t now_ms);

/* Ends the long poll of a worker heartbeat: it completes as soon as its changes are applied. */
void coordinator_end_long_poll(struct coordinator *c, struct request *req, int64_t now_ms);

/* Builds the response for an EFFECT_BUILD_RESPONSE. Other inputs may run while it yields. */
const void *coordinator_build_response(struct coordinator *c,
                                       struct request *req,
                                       struct yield *yield);
/* Completes the request with that response, even if leadership was lost after the read barrier.
 * [response] is NULL if the server has cancelled the build; the EFFECT_RESPONSE then has NULL too.
 */
void coordinator_response_built(struct coordinator *c,
                                struct request *req,
                                const void *response,
                                int64_t now_ms);

/* A committed proposal. Every node applies all of them in log order. */
struct applied {
    uint64_t index; /* of the log entry that contains it */
    uint64_t term;
    uint64_t number;
    int64_t stamp_ms; /* the leader's wall clock; never decreases */
    bool own;         /* proposed by this process: R10 (matching responses) */
    struct span records;
};
void coordinator_apply(struct coordinator *c, const struct applied *applied, int64_t now_ms);
/* The log has confirmed a read of this term without an entry (effect.is_read). */
void coordinator_confirmed(struct coordinator *c, uint64_t number, int64_t now_ms);

/* Runs due timers and the ready queue. [wall_ms] is the wall clock for offset expiry, or -1 if it
 * is unreliable: R19 (wall clock). */
void coordinator_tick(struct coordinator *c, int64_t now_ms, int64_t wall_ms);
/* While the reader of the log is behind, lines about moves wait (request/move_log.h). */
void coordinator_hold_moves(struct coordinator *c, bool is_held);

/* This node has won an election. It cannot serve before the first entry of its term is committed.
 */
void coordinator_winning(struct coordinator *c, uint64_t term, int64_t now_ms);
/* The first entry of [term] is committed, so all earlier entries are applied (Raft thesis, section
 * 6.4). The node starts to serve, restarts all session timeouts, and scans the groups for
 * unfinished work: R1 (state implies action). */
void coordinator_elected(struct coordinator *c, uint64_t term, int64_t now_ms);
/* The process was paused for longer than an election timeout: R9 (frozen leader). */
void coordinator_suspended(struct coordinator *c, int64_t now_ms);
/* For [ms] this node could not tell whether there was a leader. Call it with the length of a pause,
 * before coordinator_suspended(). It has no effects. */
void coordinator_no_contact(struct coordinator *c, int64_t ms);
/* This node has lost leadership. Frees its proposals and group runtimes, and redirects all delayed
 * requests through the ready queue (request/ready_queue.h). */
void coordinator_deposed(struct coordinator *c, int64_t now_ms);
/* Completes all remaining requests at shutdown. The node must be FOLLOWING. */
void coordinator_flush(struct coordinator *c);
/* The log has rejected a proposal, so it will never be applied. [full] is true if the log lacks
 * space, and false if this node is not the leader. */
void coordinator_proposal_rejected(struct coordinator *c,
                                   uint64_t number,
                                   bool full,
                                   int64_t now_ms);
/* Returns the finished job of an EFFECT_COMPUTE to the coordinator. */
void coordinator_computed(struct coordinator *c, struct job *job, int64_t now_ms);
/* Sets the known leader of [term], which may be this node; 0: none. */
void coordinator_leader(struct coordinator *c, uint64_t node_id, uint64_t term, int64_t now_ms);
/* A node has announced its [registration] (state/node.h). The leader writes it to the log. */
void coordinator_node(struct coordinator *c,
                      uint64_t node_id,
                      struct span registration,
                      int64_t now_ms);
/* Starts a graceful shutdown. New requests, and those that wait for other clients, get
 * NOT_COORDINATOR. Requests with a proposal in flight still get its result. */
void coordinator_stopping(struct coordinator *c, int64_t now_ms);

/* ---- Outputs ---- */

struct effects *coordinator_effects(struct coordinator *c);
/* When to call coordinator_tick() next; INT64_MAX: no timer is set. */
int64_t coordinator_next_deadline(const struct coordinator *c);

/* ---- Accessors ---- */

/* Whether handlers.def has a row for this key. */
bool coordinator_serves(int16_t api_key);
/* That row, or NULL. */
const struct request_handler *coordinator_find_handler(int16_t api_key);
bool coordinator_is_leading(const struct coordinator *c);
/* Whether the group with this id was created under an earlier leader. Only while it is LEADING. */
bool coordinator_has_inherited(const struct coordinator *c, uint64_t group);
/* The term in which this node is LOADING or LEADING; 0 while it is FOLLOWING. */
uint64_t coordinator_term(const struct coordinator *c);
uint64_t coordinator_leader_id(const struct coordinator *c);
size_t coordinator_delayed_requests(const struct coordinator *c);
/* Whether earlier requests are queued for a decision. If so, coordinator_request() may spend time
 * on them too. */
bool coordinator_has_undecided_requests(const struct coordinator *c);
/* How much of the leader's shared tables is in use. */
struct coordinator_tables {
    int64_t failures;       /* LIMIT_FAILURES */
    int64_t crash_shards;   /* LIMIT_CRASH_SHARDS */
    int64_t shard_reports;  /* LIMIT_SHARD_REPORTS */
    int64_t shard_waits;    /* LIMIT_SHARD_WAITS */
    int64_t import_waiters; /* LIMIT_IMPORT_WAITERS */
};
struct coordinator_tables coordinator_tables(const struct coordinator *c);
/* The quotas of an account (state/usage.h). The stored size covers all its bytes; 0: unlimited. */
struct usage coordinator_quota_of(const struct coordinator_limits *limits, uint64_t account);
const struct state *coordinator_state(const struct coordinator *c);
struct access *coordinator_access(struct coordinator *c); /* request/access.h */
const struct offset_history *coordinator_offset_history(
    const struct coordinator *c); /* offsets/offset_history.h */
const struct rejected_commits *coordinator_rejected_commits(
    const struct coordinator *c); /* request/rejected_commits.h */
const struct shard_returns *coordinator_shard_returns(
    const struct coordinator *c); /* topics/shard_returns.h */
/* Returns the number of invalid entries in the latest list that this leader has got for the topic.
 * If there are any, [*first] is the beginning of one, until the coordinator next runs. */
int32_t coordinator_invalid_entries(const struct coordinator *c,
                                    uint64_t topic,
                                    struct span *first);
/* How long a shard with this shard_label.unlisted_ms is still kept, at least
 * (topics/unlisted_expiry.h). */
int64_t coordinator_retention_left_ms(const struct coordinator *c, int64_t unlisted_ms);
const struct coordinator_limits *coordinator_limits(const struct coordinator *c);
const struct coordinator_counters *coordinator_counters(const struct coordinator *c);

/* ---- Snapshots: R17 (frozen snapshots) ---- */

/* Returns a copy-on-write view of the state, valid until coordinator_release(). Another thread may
 * encode it while entries are applied. */
void *coordinator_freeze(struct coordinator *c);
void coordinator_encode(void *frozen, struct buf *out);
void coordinator_release(struct coordinator *c, void *frozen);
/* Does a part of the next coordinator_restore() early: see state_read_ahead(). */
bool coordinator_read_ahead(struct coordinator *c, struct span snapshot, size_t bytes);
/* Replaces the state. The node must be FOLLOWING. Returns 0, or -1 for an invalid snapshot; the
 * state is then undefined, and the process must exit. */
int coordinator_restore(struct coordinator *c, struct span snapshot);
/* Equal on all nodes that have applied the same entries. Takes constant time. */
uint64_t coordinator_state_hash(const struct coordinator *c);
/* For tests: aborts if a hash, counter or index is inconsistent with the state. */
void coordinator_check(const struct coordinator *c);

/* Sets whether this node keeps the group with this id for the offset retention after its last
 * member, even without offsets. It is not replicated, and has no effects to execute. The caller
 * must also clear it for a deleted group. */
void coordinator_retain_group(struct coordinator *c, uint64_t group, bool is_retained);

/* Notifies [observer] of every ownership change, on followers too (state/state.h). */
struct owners_observer;
void coordinator_observe_owners(struct coordinator *c, const struct owners_observer *observer);

#endif
