/* Parses and validates a classic JoinGroup that is sent to a consumer group, and converts it to a
 * member record. */
#ifndef SERVER_CORE_GROUP_MIGRATION_CLASSIC_JOINER_H
#define SERVER_CORE_GROUP_MIGRATION_CLASSIC_JOINER_H

#include "server/core/group/consumer/member/consumer_member.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/state/consumer/consumer_protocol.h"

struct classic_joiner {
    struct span member_id;    /* from the request, or generated */
    const struct member *old; /* the rejoining or replaced member, or NULL */
    int16_t version;          /* of its subscription */
    struct consumer_protocol_subscription subscription; /* of its first protocol */
};

/* Sets member_id. A generated id is the same each time the request is handled. */
void classic_joiner_init(struct classic_joiner *joiner, struct request *req);
/* The next three functions return false if they have rejected the request. */
/* Finds [old]. */
bool classic_joiner_find_old(struct classic_joiner *joiner,
                             struct coordinator *c,
                             struct group_slot *slot,
                             struct request *req);
/* Checks the group's limits, and that a common protocol exists. */
bool classic_joiner_may_join(const struct classic_joiner *joiner,
                             struct coordinator *c,
                             const struct group_runtime *runtime,
                             struct request *req);
/* Decodes the subscription into the effects arena. */
bool classic_joiner_read_subscription(struct classic_joiner *joiner,
                                      struct coordinator *c,
                                      struct request *req);

/* The partitions that the subscription says the client owns. */
struct range_set classic_joiner_report(const struct classic_joiner *joiner, struct coordinator *c);

/* Builds the member record, which points into the request and the subscription. */
struct record_consumer_member classic_joiner_record(const struct classic_joiner *joiner,
                                                    const struct group *group,
                                                    struct request *req);
/* Compares the record with [old]. Ignores the subscription's owned partitions and generation, which
 * change with every join. */
enum consumer_member_change classic_joiner_compare(const struct classic_joiner *joiner,
                                                   const struct state *state,
                                                   const struct group *group,
                                                   struct request *req,
                                                   struct record_consumer_member *record);

#endif
