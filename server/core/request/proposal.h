/* Tracks the records that were proposed to the log, and the requests that wait for them.
 *
 * The proposals of a term are applied in order, so they form a FIFO queue. A request may time out,
 * R11 (deadlines), but its proposal stays queued until the log applies or rejects it. When the node
 * loses leadership, it redirects all requests and drops their proposals. */
#ifndef SERVER_CORE_REQUEST_PROPOSAL_H
#define SERVER_CORE_REQUEST_PROPOSAL_H

#include <stdint.h>
#include <sys/queue.h>

#include "rpc/base/buf.h"
#include "server/core/request/request.h"
#include "server/core/state/state.h"

struct coordinator;
struct write_result;
struct group_runtime;
struct proposal;

/* Called when the proposal has been applied, with one result per record. Unless proposal->req is
 * NULL, the callback must respond to it or delay it again. */
typedef void proposal_fn(struct coordinator *c,
                         struct proposal *proposal,
                         const struct apply_result *apply_results,
                         int count);

/* Called when the proposal has failed, after its request got [error]. If [is_rejected], it will
 * never be applied. Otherwise it has timed out, and may still be applied. */
typedef void proposal_failure_fn(struct coordinator *c,
                                 struct proposal *proposal,
                                 int16_t error,
                                 bool is_rejected);

/* Called with the result of a group's write (group/runtime/pending_write.h). */
typedef void write_result_fn(struct coordinator *c,
                             struct group_runtime *runtime,
                             const struct write_result *outcome);

struct proposal {
    uint64_t number;
    struct request *req; /* waits for the proposal; NULL: none does */
    proposal_fn *done;
    proposal_failure_fn *failed; /* may be NULL */
    void *data;                  /* for the callbacks; in the request's arena, or [done] frees it */
    void (*drop)(void *data);    /* frees data if [done] is never called; may be NULL */
    int64_t deadline_ms;
    bool may_linger;
    bool is_read;
    struct reservation reserved; /* moved from the request (state_quota.h) */

    /* For group/runtime/pending_write.c. */
    uint64_t group; /* the group that is written; 0: none */
    write_result_fn *applied;
    write_result_fn *write_failed;

    request_fn *next_step; /* for request/read_barrier.c */

    TAILQ_ENTRY(proposal) link;
};

/* Proposes [records] and empties the buffer. [req], which may be NULL, is delayed until the result.
 * An empty proposal is a read barrier. The node must not be FOLLOWING. The queue owns the returned
 * proposal. */
struct proposal *proposal_submit(struct coordinator *c,
                                 struct request *req,
                                 struct buf *records,
                                 proposal_fn *done);
/* The same for records that the caller keeps. */
struct proposal *proposal_submit_span(struct coordinator *c,
                                      struct request *req,
                                      struct span records,
                                      proposal_fn *done);
/* The same for a write that no client waits for yet. The log may delay it by up to [linger_ms], or
 * until the next proposal without a linger. */
struct proposal *proposal_submit_lingering(struct coordinator *c,
                                           struct request *req,
                                           struct span records,
                                           int32_t linger_ms,
                                           proposal_fn *done);
/* A read barrier that may get no entry, and then leaves the state's index and timestamp as they
 * are: R37 (confirmed reads). */
struct proposal *proposal_submit_read(struct coordinator *c,
                                      struct request *req,
                                      proposal_fn *done);

/* ---- For coordinator.c and leadership.c ---- */

/* The queue of proposals; the oldest is the first. */
struct proposals {
    TAILQ_HEAD(proposal_list, proposal) all;
    struct proposal *due; /* the oldest that has not timed out; NULL: none */
};

void proposals_init(struct proposals *proposals);
/* The log has applied or confirmed the proposal with this number. */
void proposals_applied(struct coordinator *c,
                       uint64_t number,
                       const struct apply_result *apply_results,
                       int count);
/* The log has rejected this proposal. Its request gets COORDINATOR_NOT_AVAILABLE if the log is
 * [full], and NOT_COORDINATOR otherwise. Later parts of the same write are cancelled: R8 (large
 * decisions). */
void proposals_rejected(struct coordinator *c, uint64_t number, bool full);
/* Fails the requests whose proposals have timed out: R11 (deadlines). */
void proposals_expire(struct coordinator *c);
/* When proposals_expire() is due; INT64_MAX: never. */
int64_t proposals_next_deadline(const struct coordinator *c);
/* On loss of leadership: frees all proposals and redirects their requests. */
void proposals_drop(struct coordinator *c);

#endif
