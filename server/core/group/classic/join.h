/* JoinGroup for a classic group. See join_check.h for validation, and group/runtime/join_request.h
 * for the request's accessors. */
#ifndef SERVER_CORE_GROUP_CLASSIC_JOIN_H
#define SERVER_CORE_GROUP_CLASSIC_JOIN_H

#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/runtime.h"

struct session_view;

/* Handles a JoinGroup for an existing group. */
void join_group(struct coordinator *c, struct group_slot *slot, struct request *req);

/* ---- join_new.c ---- */

/* Creates the group, then continues with the request. */
void join_missing_group(struct coordinator *c, struct request *req);
/* Commits a new pending member id, then returns it with MEMBER_ID_REQUIRED (KIP-394). */
void join_issue_member_id(struct coordinator *c, struct group_slot *slot, struct request *req);

/* ---- join_static.c ---- */

/* Replaces the static member [old], whose instance id the request names without a member id. */
void join_replace(struct coordinator *c,
                  struct group_slot *slot,
                  const struct member *old,
                  struct request *req);
/* The same if it names the instance id of a candidate. */
void join_replace_candidate(struct coordinator *c, struct member_session *old, struct request *req);

/* ---- join_response.c ---- */

struct join_result {
    int32_t generation;
    struct span protocol_type;
    struct span protocol_name;
    struct span leader;
    struct span member_id;
    bool skip_assignment;
    const struct session_view *members; /* for the leader, else NULL */
    int32_t members_count;
};
void join_response(struct coordinator *c, struct request *req, const struct join_result *result);
/* Responds with the current generation. */
void join_respond_current(struct coordinator *c,
                          const struct group_slot *slot,
                          const struct member *member,
                          struct request *req);
/* Responds with an error and [member_id], which may be SPAN_EMPTY. */
void join_respond_error(struct coordinator *c,
                        struct request *req,
                        int16_t error,
                        struct span member_id);

#endif
