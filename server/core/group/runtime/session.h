/* The leader-local session of a member, or of a client that is joining. There are three kinds:
 *
 * - PENDING: the client got MEMBER_ID_REQUIRED (KIP-394), and has one session timeout to rejoin
 *   with the id.
 * - CANDIDATE: it has joined, but is in no generation yet. Its JoinGroup is delayed for at most
 *   LIMIT_NEW_MEMBER_JOIN_MS.
 * - MEMBER: it is a committed member, and its session timeout is running. */
#ifndef SERVER_CORE_GROUP_RUNTIME_SESSION_H
#define SERVER_CORE_GROUP_RUNTIME_SESSION_H

#include <sys/queue.h>

#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/standby_copies.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/ranges/range_set.h"
#include "server/core/state/records/record.h"

struct group_runtime;

enum session_kind { SESSION_PENDING, SESSION_CANDIDATE, SESSION_MEMBER };

/* What the leader knows of a worker that can be a standby (group/consumer/placement/standbys.h). */
struct standby_session {
    int64_t version; /* of the listed copies and [refresh_ms] */
    int32_t refresh_ms;
    bool is_known;                /* false: it has yet to report the list of an earlier leader */
    bool has_unlisted;            /* some copies are DROPPED or RENEWED */
    struct standby_copies copies; /* on the heap */
};

/* Additional session data of a worker (group/worker/). */
struct worker_session {
    struct long_poll *long_poll;     /* its delayed heartbeat; NULL: none */
    uint64_t sent_version;           /* the version in the last response */
    int32_t sent_handovers;          /* how many shards it had to release or prepare at that time */
    int32_t handover_poll_ms;        /* length of the next long poll, if that number stays */
    uint64_t offsets_proposal;       /* the number of its last proposal outside a batch */
    int64_t grantable_until_ms;      /* without a heartbeat: see worker_successors.c */
    int64_t drained_ms;              /* when its bucket for LIMIT_IDLE_HEARTBEATS is empty */
    bool sent_drained;               /* the last response said so */
    bool sent_invitation;            /* to become a standby */
    bool is_warned;                  /* the truncation of its assignment has been logged */
    struct range_set awaited;        /* to be released by revoke_due; the ranges are on the heap */
    uint64_t awaited_version;        /* the worker's version when [awaited] was computed */
    struct range_set ready;          /* incoming shards that it has prepared; on the heap */
    struct standby_session *standby; /* owned; NULL: it has not announced that */
    /* A Bloom filter of the shards whose offsets its records in flight may change. */
    uint8_t written[128];
};

/* What a member's client has sent and acknowledged so far. */
struct client_progress {
    uint64_t acknowledged;              /* highest acknowledged owner epoch */
    uint64_t unacknowledged;            /* highest unacknowledged owner epoch; 0: unknown */
    uint32_t unacknowledged_heartbeats; /* since that epoch was sent */
    int32_t named_epoch;                /* the last epoch sent by a classic client */
    int32_t heartbeat_epoch;            /* the last one that it has sent in a Heartbeat */
    enum client_library library;        /* of a classic client's latest JoinGroup */
    bool has_ignored_subscription;      /* a late JoinGroup had another one, so it must rejoin */
    uint64_t joined;                    /* req->sequence of the latest join */
    uint64_t created;                   /* req->sequence when this incarnation was committed */
    uint64_t last_request; /* req->sequence of the latest heartbeat other than a join; for a
                            * classic client, of the latest JoinGroup */
};

/* Additional session data of a consumer group member (group/consumer/, group/migration/). */
struct consumer_session {
    struct member_session *session;
    struct client_progress progress;
    struct worker_session *worker; /* owned; NULL before the first worker heartbeat */
    struct deadline revoke_due;    /* the revocation timeout */
    int64_t began_ms;              /* when the member joined, or this leader took it over */
    int64_t fenced_ms;             /* if it is fenced: since when this leader knows that */
    int64_t heard_ms;              /* the last renewal by the client; -1: none */
    int64_t worked_ms;           /* for how long it has had shards, between began_ms and heard_ms */
    int64_t failures;            /* of its work, as reported since began_ms */
    uint64_t batch;              /* the last batch of the group with a record of this member */
    struct principal *principal; /* a reference, for regex_acl.h; may be NULL */
    uint32_t delegate_version;   /* of [principal] at the last heartbeat */
    bool is_sample;              /* [principal] is a sample principal of the group */
    bool is_inherited;           /* it joined under an earlier leader */
    bool had_shards;             /* at heard_ms */
    bool is_revoke_extended;     /* the rebalance limiter extends revoke_due only once */
    bool awaits_first_response;  /* this member id has had no response, so it holds no lease */
    bool was_silent;             /* in its last heartbeat; see consumer_report_is_overdue() */
    int32_t uncertain_epoch;     /* the member epoch, if the client may never have received the
                                  * partitions that it must revoke in it; else 0 */
};

struct member_session {
    enum session_kind kind;
    enum rebalance_cause removal; /* why it is to be removed; CAUSE_NONE: it stays */
    uint64_t member;              /* MEMBER: member->id */
    struct group_runtime *runtime;
    TAILQ_ENTRY(member_session) link;

    struct deadline expiry;
    struct request *join; /* the delayed JoinGroup; NULL: none */
    struct request *sync; /* the delayed SyncGroup; NULL: none */
    int64_t bytes;        /* what the delayed JoinGroup would add to group->bytes */
    bool has_lost_lease;  /* the scheduled removal does not wait for the client to stop */
    bool has_synced;      /* it has sent a SyncGroup in this generation */
    bool was_pending;     /* CANDIDATE: the state has its id as a pending member */
    /* no request since the failover, so it may not know its id: R3 (unlearned member ids) */
    bool is_unconfirmed;
    bool is_inherited; /* PENDING: an earlier leader issued the id */
    bool is_replaced;  /* the replacement of this static member is in flight */

    struct member_session *next_removal; /* in runtime->removals */
    struct member_session **removal_link;

    /* For view/silence_view.h and the log. */
    int64_t contact_ms;     /* the client's last request, or when this leader loaded the group */
    int64_t heartbeat_ms;   /* its last classic Heartbeat; 0: none since its last JoinGroup */
    int64_t longest_gap_ms; /* between two of those; 0: not measured yet */

    /* For rebalance_limiter.h. */
    uint32_t joined_from; /* hash of the client's address; 0: it joined under another leader */
    uint32_t joined_s;

    struct principal *principal;       /* a reference, for member_principal.h; may be NULL */
    struct consumer_session *consumer; /* NULL: it has never been in a consumer group */
    uint32_t member_id_len;
    uint8_t member_id[];
};

static inline struct span session_id(const struct member_session *session)
{
    return span_of(session->member_id, session->member_id_len);
}

/* A classic client does not state its heartbeat interval, so the leader measures it. */
static inline void session_time_heartbeat(struct member_session *session, int64_t now_ms)
{
    bool follows_heartbeat = session->heartbeat_ms != 0;
    if (follows_heartbeat && now_ms - session->heartbeat_ms > session->longest_gap_ms) {
        session->longest_gap_ms = now_ms - session->heartbeat_ms;
    }
    session->heartbeat_ms = now_ms;
}

/* NULL: there is none. */
struct member_session *session_find(const struct group_runtime *runtime, struct span member_id);
struct member_session *session_of(const struct group_runtime *runtime, const struct member *member);
/* The candidate whose JoinGroup names this instance. */
struct member_session *session_find_candidate(const struct group_runtime *runtime,
                                              struct span instance_id);
/* Returns the committed member, or NULL if there is none. */
const struct member *session_member(const struct member_session *session);

/* Appends a session, which the runtime owns. Copies [member_id]. */
struct member_session *session_add(struct group_runtime *runtime,
                                   struct span member_id,
                                   enum session_kind kind);
/* Allocates session->consumer if it is NULL. session_add() does so in a consumer group. */
void session_add_consumer(struct member_session *session);
/* Releases session->consumer->principal, which is then no longer a sample principal. */
void session_forget_principal(struct member_session *session);
/* The session must have no delayed request. */
void session_free(struct coordinator *c, struct member_session *session);
/* Delays the JoinGroup of a client that is not a member yet. */
void session_become_candidate(struct coordinator *c,
                              struct member_session *session,
                              struct request *join);
/* Call this for a candidate or member whose generation has been committed, after emptying
 * runtime->by_instance. */
void session_become_member(struct coordinator *c,
                           struct member_session *session,
                           const struct member *member);

/* Delay a request. An earlier one that it supersedes gets REBALANCE_IN_PROGRESS. */
void session_delay_join(struct coordinator *c, struct member_session *session, struct request *req);
void session_delay_sync(struct coordinator *c, struct member_session *session, struct request *req);
/* Detach the delayed request, to which the caller must respond; NULL: none. */
struct request *session_take_join(struct member_session *session);
struct request *session_take_sync(struct member_session *session);
/* Fail the delayed SyncGroup, or both delayed requests, and restart the session timeout. */
void session_fail_sync(struct coordinator *c, struct member_session *session, int16_t error);
void session_fail_requests(struct coordinator *c, struct member_session *session, int16_t error);

/* ---- session_timeout.c ---- */

/* Restarts the session timeout. */
void session_touch(struct coordinator *c,
                   struct member_session *session,
                   int32_t session_timeout_ms);
/* Like session_touch(), but never shortens the session. Another request of the member may have
 * extended it, and may still wait for the log. */
void session_renew(struct coordinator *c,
                   struct member_session *session,
                   int32_t session_timeout_ms);
/* The connection of the delayed request [req] has closed. The client has one session timeout to
 * reconnect. A candidate that cannot know its id is removed at once: R3 (unlearned member ids). */
void session_disconnected(struct coordinator *c,
                          struct member_session *session,
                          const struct request *req);
/* Handles a session timeout: removes the client unless it is known to be alive. */
void session_expire(struct coordinator *c, struct member_session *session);
/* The timer callback for session_expire(). */
deadline_fn session_timed_out;

/* Schedules the removal of a member or pending id. runtime_process_dirty() proposes all scheduled
 * removals together. Until they are applied, the member's requests wait: R6 (removal in flight). */
void session_schedule_removal(struct coordinator *c,
                              struct member_session *session,
                              enum rebalance_cause cause);
/* Does nothing if no removal is scheduled. */
void session_cancel_removal(struct member_session *session);
/* Fails a candidate's JoinGroup with [error] and frees the session. If its id is committed, the
 * session becomes PENDING instead, and is scheduled for removal unless [cause] is CAUSE_NONE. */
void session_reject(struct coordinator *c,
                    struct member_session *session,
                    int16_t error,
                    enum rebalance_cause cause);

/* ---- session_fence.c ---- */

/* The session of the member or candidate that holds the instance id; NULL: none does. */
struct member_session *session_find_holder(const struct group_runtime *runtime,
                                           struct span instance_id);
/* Whether a request's [instance_id] is the member's, or SPAN_NULL. */
static inline bool session_matches_instance(const struct member *member, struct span instance_id)
{
    return span_is_null(instance_id) || span_equal(instance_id, member->instance_id);
}
/* Whether [member_id] holds the instance id: KAFKA_NONE, UNKNOWN_MEMBER_ID if nobody holds it, or
 * FENCED_INSTANCE_ID if another member does, which is logged. */
int16_t session_check_instance(struct coordinator *c,
                               struct group_slot *slot,
                               struct span instance_id,
                               struct span member_id);
/* Finds the member or candidate that a request names. Returns KAFKA_NONE, UNKNOWN_MEMBER_ID or
 * FENCED_INSTANCE_ID. [instance_id] is checked unless it is SPAN_NULL. */
int16_t session_identify(struct coordinator *c,
                         struct group_slot *slot,
                         struct span instance_id,
                         struct span member_id,
                         struct member_session **session);

#endif
