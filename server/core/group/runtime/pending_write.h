/* Serializes the writes that change a group's membership or assignment: a generation, an
 * assignment, a removal, or a batch of a consumer group.
 *
 * Handlers see only applied state, so a group has one such write in flight at a time. Requests that
 * need another one wait in a queue, and are dispatched in order when the write completes.
 * Replacements of different static members are independent, and may be in flight together. */
#ifndef SERVER_CORE_GROUP_RUNTIME_PENDING_WRITE_H
#define SERVER_CORE_GROUP_RUNTIME_PENDING_WRITE_H

#include "server/core/group/runtime/runtime.h"

/* The argument of a write's callbacks. */
struct write_result {
    struct request *req; /* if not NULL, the callback must respond to it or delay it */
    void *data;          /* proposal->data */
    int16_t error;       /* applied: the result of the last record; failed: the error for clients */
    /* failed: it will never be applied; otherwise it timed out, and the outcome is unknown */
    bool is_rejected;
    const struct apply_result *apply_results; /* applied: one per record */
    int apply_results_count;
};

/* Whether a request must wait for a pending write. [replacement] is the request if it replaces a
 * static member, and NULL otherwise. */
bool pending_write_blocks(const struct group_slot *slot, const struct request *replacement);

/* Delays a request until the pending writes complete. Responds with COORDINATOR_NOT_AVAILABLE if
 * LIMIT_WAITING_REQUESTS are already queued. */
void pending_write_wait(struct coordinator *c, struct group_runtime *runtime, struct request *req);

/* Proposes a write. Takes ownership of [records], and splits them if they exceed one log entry: R8
 * (large decisions).
 *
 * [on_applied] runs after apply, when the write is no longer pending. [on_failed] runs on rejection
 * or timeout. Both may be NULL. Neither runs if the group has been deleted; the proposal's request
 * is then dispatched again.
 *
 * Without [on_failed], the group backs off after a rejection. An [on_failed] must call
 * pending_write_retry() itself, unless only a new request can cause another write.
 *
 * The caller may set req, data and drop of the returned proposal. drop always frees data. */
struct proposal *pending_write_propose(struct coordinator *c,
                                       struct group_runtime *runtime,
                                       struct buf *records,
                                       write_result_fn *on_applied,
                                       write_result_fn *on_failed);

/* Backs off for LIMIT_RETRY_MS after the log has rejected a write of this group. */
void pending_write_retry(struct coordinator *c, struct group_runtime *runtime);

/* Blocks the group for a millisecond because it has used up its budget for this loop iteration. New
 * requests queue behind the waiting ones. No write may be pending. */
void pending_write_yield(struct coordinator *c, struct group_runtime *runtime);

/* Timer callback: fails the queued requests that have timed out. */
deadline_fn pending_write_expire_waiting;

#endif
