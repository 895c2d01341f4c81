/* Converts between partition ranges and the embedded consumer protocol of classic members. */
#ifndef SERVER_CORE_STATE_CONSUMER_CONSUMER_ASSIGNMENT_H
#define SERVER_CORE_STATE_CONSUMER_CONSUMER_ASSIGNMENT_H

#include "rpc/base/arena.h"
#include "server/core/state/state.h"

/* Encodes [owned] in [arena], omitting deleted topics. Pass the [version] of the member's
 * subscription. */
struct span consumer_assignment_write(const struct state *state,
                                      struct assigned_ranges owned,
                                      int16_t version,
                                      struct arena *arena);

enum classic_list {
    CLASSIC_LIST_ASSIGNED, /* what the group leader has assigned to the member */
    CLASSIC_LIST_OWNED,    /* what the member has reported as owned in its subscription */
};

/* Decodes the partitions of a classic member, omitting those that do not exist. Malformed bytes
 * yield an empty set. */
struct range_set consumer_assignment_read(const struct state *state,
                                          const struct group *group,
                                          const struct member *member,
                                          enum classic_list list,
                                          struct arena *arena);

#endif
