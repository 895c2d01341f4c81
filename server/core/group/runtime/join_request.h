/* Version-independent accessors for a JoinGroup request, and logging of rejected joins. */
#ifndef SERVER_CORE_GROUP_RUNTIME_JOIN_REQUEST_H
#define SERVER_CORE_GROUP_RUNTIME_JOIN_REQUEST_H

#include "rpc/kafka/schema.h"
#include "server/core/request/request.h"
#include "server/core/state/group/group.h"
#include "server/core/state/records/record.h"

/* The first version whose clients know MEMBER_ID_REQUIRED (KIP-394). */
enum { JOIN_REQUEST_MEMBER_ID_REQUIRED_SINCE = 4 };

/* The rebalance timeout. Version 0 has none, and uses the session timeout. */
int32_t join_request_timeout_ms(const struct request *req);
/* Why the client joins (KIP-800), cut to the length that the history keeps; null if not given. */
struct span join_request_reason(const struct join_group_request *request);
/* The total size of its protocol names and metadata. */
int64_t join_request_bytes(const struct join_group_request *request);
/* The same for a committed member. */
int64_t join_request_member_bytes(const struct member *member);
/* The bytes that the new member would add to the state. */
int64_t join_request_state_size(struct request *req);
/* Whether it has the protocols of the member, in the same order. */
bool join_request_has_same_names(const struct join_group_request *request,
                                 const struct member *member);
/* Whether their metadata are the same, too. */
bool join_request_is_unchanged(const struct join_group_request *request,
                               const struct member *member);

/* Whether the client learns its member id only from the response, so that a lost response loses the
 * id: R3 (unlearned member ids). */
bool join_request_is_without_id(const struct request *req);
/* Whether the client only gets an id, and joins with its next request (KIP-394). A static member
 * needs none, since its retries are recognized by its instance id. */
bool join_request_needs_id(const struct request *req);
/* Builds the member's record, which borrows from the request. [id]: member->id; 0: a new member. */
struct record_member join_request_record(struct request *req, struct span member_id, uint64_t id);
/* Whether the request leaves the committed member unchanged. */
bool join_request_keeps_member(const struct request *req, const struct member *member);

/* Counts and logs a join that exceeds a limit. [limit] is the configuration key. */
void join_request_log_rejected(struct coordinator *c,
                               uint64_t *counter,
                               const char *limit,
                               struct span group,
                               const struct request *req);

/* Logs an invalid or incompatible join. [reason] is a sentence. [blockers] comes from
 * join_request_add_blocker(), and may be empty. */
void join_request_log_invalid(struct coordinator *c,
                              const struct request *req,
                              const char *reason,
                              const char *blockers);

enum { JOIN_REQUEST_BLOCKERS_BYTES = 600 };

/* Adds "protocol:member" to a list: that member does not support the protocol. */
void join_request_add_blocker(struct coordinator *c,
                              char list[JOIN_REQUEST_BLOCKERS_BYTES],
                              struct span protocol,
                              struct span member_id);

#endif
