/* The stages of a worker heartbeat in the coordinator (docs/reference/workers.md).
 *
 * A worker is a member of a consumer group. As with ConsumerGroupHeartbeat
 * (group/consumer/consumer_runtime.h), the handler runs again after each wait:
 *
 * 1. worker_check.c validates and authorizes the request.
 * 2. worker_join.c adds the member if it is new, after worker_lost_offsets.c has paused the group
 *    if the worker's offsets are missing.
 * 3. worker_offsets.c and worker_reconcile.c fill in at most one record. If that releases shards,
 *    worker_successors.c adds their grants to the same entry.
 * 4. worker_poll.c long-polls while the assignment is unchanged, then returns to 3.
 * 5. worker_response.c builds the response.
 *
 * HTTP heartbeats may be delayed, duplicated or reordered. So omitting a shard never releases it: a
 * heartbeat must name it with its owner epoch. */
#ifndef SERVER_CORE_GROUP_WORKER_WORKER_HEARTBEAT_H
#define SERVER_CORE_GROUP_WORKER_WORKER_HEARTBEAT_H

#include "server/core/group/consumer/member/long_poll.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/request/response.h"
#include "server/core/request/state_quota.h"

/* The request context. Lives in the request's arena. */
struct worker_heartbeat {
    struct long_poll long_poll;
    struct coordinator *c;
    struct request *req;
    const struct worker_heartbeat_request *request;
    struct worker_heartbeat_response *response;
    int64_t received_ms;
    uint64_t renewed;  /* the member whose session it has renewed; 0: none yet */
    bool is_reported;  /* its offsets and releases were written or rejected */
    bool has_written;  /* it has proposed a record */
    bool is_permitted; /* its principal may read the topics of its member */
    bool has_proposed_drain;
    bool has_proposed_pause; /* for lost offsets, and has not logged it yet */

    int32_t writable_count; /* of its offsets, at worker_offsets_collect() */

    /* Each exceeded state quota is logged, so the heartbeat tries each only once. */
    bool is_full[STATE_QUOTA_METADATA + 1];

    /* The lengths of the response's lists, and the hash of the assignment that they come from. */
    int32_t shards_count, release_count;
    uint64_t assignment_hash;

    /* Valid for one run of the handler. */
    struct group_runtime *runtime;
    struct member_session *session;
    const struct group *group;
    const struct member *member;
    struct arena *scratch;
    bool is_step_deferred; /* the worker has a step to take, but the batch cannot accept it */
};

/* Validate the fields of any heartbeat, and the additional fields of a join. */
struct request_error worker_check_heartbeat(const struct worker_heartbeat *hb);
struct request_error worker_check_join(const struct worker_heartbeat *hb);
/* Requires READ on the topics of [member], or of the request if [member] is NULL. Returns true if
 * the request was rejected or delayed. */
bool worker_check_denies(struct worker_heartbeat *hb, const struct member *member);
/* Whether the request has a `process`, and [member] joined with the same one. */
bool worker_is_same_process(const struct worker_heartbeat *hb, const struct member *member);
/* Send an error response. */
void worker_respond_error(const struct worker_heartbeat *hb, struct request_error failure);
/* FENCED_INSTANCE_ID. */
void worker_respond_replaced(const struct worker_heartbeat *hb);
/* UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if another worker has taken the name. */
void worker_respond_unknown_member(const struct worker_heartbeat *hb, const char *why);

/* Adds the worker to the group; [slot] may be NULL. Delays or rejects the request. */
void worker_join(struct worker_heartbeat *hb, struct group_slot *slot);
/* Pauses the group if the joining worker had offsets on another cluster, and this one lacks them.
 * Returns true if the request was delayed or rejected. Requires [runtime]. */
bool worker_lost_offsets_delays(struct worker_heartbeat *hb);
/* Clears the subscription of a worker that is leaving, and gives it a release timeout if it has
 * none. Delays or rejects the request. */
void worker_join_unsubscribe(struct worker_heartbeat *hb);
/* Starts the drain that the worker asks for. Delays or rejects the request. */
void worker_join_drain(struct worker_heartbeat *hb);

/* Adds changed offsets to the record, and rejected ones to the response. */
void worker_offsets_collect(struct worker_heartbeat *hb, struct record_worker_heartbeat *record);
/* Notes the unwritten offsets, if any, of a worker that is no longer a member. [slot] may be
 * NULL. */
void worker_offsets_note_late(const struct worker_heartbeat *hb, const struct group_slot *slot);
/* Proposes only the offsets of [record], and delays or rejects the request. Like OffsetCommit, it
 * does not wait for the group's pending write. Returns false if they exceed one log entry. */
bool worker_offsets_propose(struct worker_heartbeat *hb,
                            const struct record_worker_heartbeat *record);
/* Adds the released, revoked and gained shards to the record. */
void worker_reconcile(const struct worker_heartbeat *hb, struct record_worker_heartbeat *record);
/* The next step of another worker, for the time when this one has released [released]. */
struct record_worker_heartbeat worker_reconcile_successor(const struct worker_heartbeat *hb,
                                                          const struct member *successor,
                                                          const struct range_set *released);
/* Call when the heartbeat's record has been added to the batch. */
void worker_successors_grant(const struct worker_heartbeat *hb,
                             const struct record_worker_heartbeat *record);

/* Stores the request's `ready`, and asks for a new target if it has more shards than before. */
void worker_prepare_report(const struct worker_heartbeat *hb);
/* Writes the shards for `prepare`, at most LIMIT_PREPARE_SHARDS, and returns their number. */
int32_t worker_prepare_list(const struct worker_heartbeat *hb, struct shard_id *ids);

/* Stores the request's `standby_version` and `standby_ready`. */
void worker_standby_report(const struct worker_heartbeat *hb);
/* Whether the response has something for a standby, and so is due. */
bool worker_standby_has_news(const struct worker_heartbeat *hb);
/* Adds `standby` and `standby_positions` to the response. */
void worker_standby_respond(const struct worker_heartbeat *hb);

/* The time at which the long poll ends at the latest. */
int64_t worker_poll_deadline_ms(const struct worker_heartbeat *hb);
/* How long the heartbeat's write may linger; 0 if the response is due. Requires [has_written]. */
int32_t worker_poll_linger_ms(const struct worker_heartbeat *hb);
/* Long-polls or responds. Call when nothing is left to write. */
void worker_poll(struct worker_heartbeat *hb);

/* The assignment version and number of shards that a response would carry now. The version is below
 * the worker's if the new shards do not fit into one response. */
struct assignment_update {
    uint64_t version;
    int32_t shards;
};
struct assignment_update worker_respond_update(const struct worker_heartbeat *hb);
/* What a worker needs to load a shard that it does not own. */
struct worker_prepare worker_response_position(const struct worker_heartbeat *hb,
                                               struct shard_id id);
void worker_response(struct worker_heartbeat *hb, struct assignment_update update);

#endif
