/* Batches the member records of a consumer group into one proposal.
 *
 * A batch holds the records of up to LIMIT_BATCH_REQUESTS requests, so ten thousand simultaneous
 * joins need only a few log entries. A proposed batch is the group's pending write
 * (group/runtime/pending_write.h), so at most one is in flight. */
#ifndef SERVER_CORE_GROUP_CONSUMER_BATCH_H
#define SERVER_CORE_GROUP_CONSUMER_BATCH_H

#include "server/core/group/runtime/runtime.h"

struct change_set;
struct batch_claim;

/* Responds to an operator's request as soon as its batch is applied. [error] is that of the batch's
 * last record. Returns false if the request's record had no effect, and it must be handled again.
 */
typedef bool batch_respond_fn(struct coordinator *c,
                              struct request *req,
                              const struct group_slot *slot,
                              int16_t error,
                              const void *data);

/* An operator's change, which is the last request of its batch. If that were handled again like a
 * heartbeat, a conflicting change could be applied in between, and it would repeat its own. */
struct batch_change {
    struct change_set *change_set;
    batch_respond_fn *respond;
    const void *data; /* for [respond], in the request's arena; may be NULL */
};

struct consumer_batch {
    uint64_t number; /* also stored in each session that has a record in this batch */
    struct buf records;
    int32_t requests;
    int32_t joins;              /* members that it adds to the group */
    int32_t combinations;       /* records that add a new combination of regex and topic names */
    enum rebalance_cause cause; /* one cause of an epoch bump; CAUSE_NONE: no bump */
    struct member_session **sessions; /* those with a record in it */
    int32_t sessions_count;
    struct batch_claim *claims;
};

/* Whether the group has no pending write and the batch is not full. */
bool batch_is_open(const struct group_runtime *runtime);
/* Whether the batch is open and the group epoch is not locked. */
bool batch_may_bump_epoch(const struct group_runtime *runtime);
/* The group epoch is locked during a subscription scan and while a target is being computed,
 * because a bump would make the result stale, R14 (computed results). */
bool batch_is_epoch_locked(const struct group_runtime *runtime);
/* The group epoch for a record that bumps it, and for a record that does not. */
int32_t batch_next_epoch(const struct group_runtime *runtime);
int32_t batch_epoch(const struct group_runtime *runtime);

/* Adds a record and delays [req] until it is applied. [session] is the record's member, or NULL for
 * a new one. Returns false if the request was delayed until the next batch, or has failed because
 * of a limit, a timeout or too many attempts. */
bool batch_add(struct coordinator *c,
               struct group_runtime *runtime,
               struct request *req,
               struct member_session *session,
               enum record_type type,
               const void *record);
/* Like batch_add(), for a join or rejoin; sets record->epoch. [old] is the member's session or that
 * of the static member it replaces, or NULL. The member has a session once the batch is applied. */
bool batch_add_join(struct coordinator *c,
                    struct group_runtime *runtime,
                    struct request *req,
                    struct member_session *old,
                    struct record_consumer_member *record,
                    bool bumps_epoch);
/* Adds the step of another worker, which [req] has made possible. That must be the batch's last
 * request, and the batch must be open. */
void batch_add_step(struct group_runtime *runtime,
                    struct request *req,
                    struct member_session *session,
                    const struct record_worker_heartbeat *record);
/* Whether the batch already has a record for this member. */
bool batch_has_session(const struct group_runtime *runtime, const struct member_session *session);

/* Proposes the collected records. */
void batch_propose(struct coordinator *c, struct group_runtime *runtime);
/* The same after the record of [change] was added. Takes ownership of its change set. */
void batch_propose_change(struct coordinator *c,
                          struct group_runtime *runtime,
                          struct batch_change change);
/* Frees the batch's bookkeeping and starts the next batch. */
void batch_close(struct consumer_batch *batch);

#endif
