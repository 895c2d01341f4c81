/* Room in the state: coordinator.max.state.bytes.
 *
 * A decision that makes the facts heavier (facts/weight.h) asks for room first. The room is
 * promised to its call, and then to its proposal, until the facts have grown. So decisions that are
 * in flight together cannot pass the limit. What adds no weight is never refused.
 *
 * A full cluster must go on serving the groups that it has. So each use below may go further than
 * the one before it, by a reserve that the earlier ones cannot take (LIMIT_STATE_RESERVE_PART). */
#ifndef SERVER_CORE_ROOM_H
#define SERVER_CORE_ROOM_H

#include "server/core/call/call.h"
#include "server/core/facts/weight.h"

enum room_use {
    ROOM_NEW,      /* topics, partitions, groups and offsets: up to the limit */
    ROOM_METADATA, /* longer metadata of offsets that exist */
    ROOM_MEMBERS,  /* members of groups that exist */
    ROOM_SHARES,   /* assignments and targets of these members */
};

/* For replies that can say why. */
#define ROOM_REFUSAL                                                               \
    SPAN_LITERAL(                                                                  \
        "The cluster's state is full: delete groups, offsets or topics, or raise " \
        "coordinator.max.state.bytes.")

/* Promises [weight] more to the call, until it is answered or decided again. False: there is no
 * room, which is counted and logged with [name], that of the group or topic.
 *
 * [call] is NULL if the leader decides by itself. It then gives its proposal to room_keep(). */
bool room_take(struct coordinator *c,
               struct call *call,
               enum room_use use,
               struct span name,
               int64_t weight);
/* Does the same for a new group. */
bool room_take_group(struct coordinator *c, struct call *call, struct span name);

/* Promises [weight] more to a call or a proposal, of which [promised] is the field. */
void room_keep(struct coordinator *c, int64_t *promised, int64_t weight);
/* Ends that promise. Returns its weight. */
int64_t room_release(struct coordinator *c, int64_t *promised);

#endif
