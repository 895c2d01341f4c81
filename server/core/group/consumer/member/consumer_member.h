/* Builds a member record from a ConsumerGroupHeartbeat, and checks it against the stored member and
 * the group's limits. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_MEMBER_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_CONSUMER_MEMBER_H

#include "server/core/group/runtime/runtime.h"

/* The request's member id. If a version 0 request has none, it is derived from req->entropy. */
struct span consumer_member_id(struct request *req);

/* Builds the record. Fields that the request omits are taken from [member], which is NULL for a new
 * member. The record points into both. */
struct record_consumer_member consumer_member_record(struct coordinator *c,
                                                     struct request *req,
                                                     const struct group *group,
                                                     const struct member *member);

enum consumer_member_change {
    MEMBER_SAME,
    MEMBER_OTHER,      /* changed, but not its subscription */
    MEMBER_SUBSCRIBES, /* the subscription changed, which bumps the group epoch */
};
/* Also sorts the record's topics. */
enum consumer_member_change consumer_member_compare(const struct state *state,
                                                    struct request *req,
                                                    const struct group *group,
                                                    const struct member *member,
                                                    struct record_consumer_member *record);
/* Whether the request leaves the member's topics and its regex as they are. */
bool consumer_member_keeps_subscription(struct request *req, const struct member *member);

/* Rejects the request and returns true if the group would exceed
 * group.consumer.max.metadata.bytes. */
bool consumer_member_is_too_large(struct coordinator *c,
                                  struct group_runtime *runtime,
                                  struct request *req,
                                  const struct member *member,
                                  const struct record_consumer_member *record);
/* Returns true if the regex is new to the group. The request is then delayed until a job has
 * validated the regex, or is rejected. */
bool consumer_member_waits_for_pattern(struct coordinator *c,
                                       struct group_runtime *runtime,
                                       struct request *req,
                                       const struct record_consumer_member *record);

#endif
