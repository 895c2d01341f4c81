/* Member sessions of a consumer group: the session timeout, the revocation timeout, a worker's
 * lease, and removal. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_SESSION_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_SESSION_H

#include "server/core/group/runtime/runtime.h"

/* Finds the member of a request other than a join. The member's protocol must match [is_classic].
 * Returns KAFKA_NONE, UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID. */
int16_t consumer_session_identify(struct coordinator *c,
                                  struct group_slot *slot,
                                  struct span instance_id,
                                  struct span member_id,
                                  bool is_classic,
                                  const struct member **member);
/* Duration of a worker's lease, counted from when it sent the heartbeat, R24 (worker leases). */
int32_t consumer_session_lease_ms(const struct coordinator *c, const struct member *member);
/* For how long the leader holds a worker's heartbeat at most. */
int32_t consumer_session_hold_ms(const struct coordinator *c, const struct member *member);
/* How long the member's session lasts without a heartbeat. */
int32_t consumer_session_timeout_ms(const struct coordinator *c,
                                    const struct member_session *session,
                                    const struct member *member);

/* Restarts the session timeout. Call when the client gets a response. */
void consumer_session_touch(struct coordinator *c,
                            struct member_session *session,
                            const struct member *member);
/* Like consumer_session_touch(), but never shortens the session. Call this instead if another
 * request of the member may have extended the session, and may still wait for the log. */
void consumer_session_renew(struct coordinator *c,
                            struct member_session *session,
                            const struct member *member);
/* Restarts the session timeout, and adds the time for which a request may wait for the log. */
void consumer_session_extend(struct coordinator *c,
                             struct member_session *session,
                             const struct member *member);

/* Starts both timeouts, after the member's join was committed or after a failover. */
void consumer_session_arm(struct coordinator *c,
                          struct member_session *session,
                          const struct member *member);
/* Starts or stops the revocation timeout after the member's assignment has changed. */
void consumer_session_arm_revoke(struct coordinator *c,
                                 struct member_session *session,
                                 const struct member *member);
/* Removes the member at [at_ms], unless the deadline is cleared first. */
void consumer_session_set_revoke_deadline(struct coordinator *c,
                                          struct member_session *session,
                                          int64_t at_ms);
/* Call when the client has revoked in time. Extends the deadline, so that the member is not removed
 * while the record is in flight. */
void consumer_session_extend_revoke(struct coordinator *c,
                                    struct member_session *session,
                                    const struct member *member);

/* Call before the member's shards are freed. Gives them a strike (strikes.h) if it has crashed. */
void consumer_session_ended(struct coordinator *c,
                            struct member_session *session,
                            enum rebalance_cause cause);
/* Adds the removal of the flagged members to the batch. */
void consumer_session_remove(struct coordinator *c, struct group_runtime *runtime);
/* Call after the batch was applied. Frees the sessions of removed members and responds to their
 * requests. */
void consumer_session_removed(struct coordinator *c, struct group_runtime *runtime);
/* Logs member_left. */
void consumer_session_log_left(struct coordinator *c,
                               const struct member_session *session,
                               bool comes_back);

#endif
