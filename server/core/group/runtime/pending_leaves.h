/* LeaveGroup requests that are delayed until all their removals have been applied.
 *
 * A request first waits until the removals are proposed, for example while a consumer group
 * computes a target. It then waits for that proposal. Both waits together end within LIMIT_WAITS_MS
 * of its arrival: R11 (deadlines). The removals stay scheduled if it times out. */
#ifndef SERVER_CORE_GROUP_RUNTIME_PENDING_LEAVES_H
#define SERVER_CORE_GROUP_RUNTIME_PENDING_LEAVES_H

#include <stdint.h>

#include "server/core/containers/deadline.h"
#include "server/core/request/request.h"

struct coordinator;

struct pending_leaves {
    struct request_list scheduled; /* some of their removals are not proposed yet */
    struct request_list proposed;  /* their removals are in flight */
    struct deadline due;           /* the earliest deadline in [scheduled] */
};

void pending_leaves_init(struct pending_leaves *leaves);
bool pending_leaves_is_empty(const struct pending_leaves *leaves);

/* Delays a request that has called session_schedule_removal(), and stores its response. */
void pending_leaves_add(struct coordinator *c,
                        struct pending_leaves *leaves,
                        struct request *req,
                        const void *response);
/* Call when all scheduled removals have been proposed. */
void pending_leaves_mark_proposed(struct coordinator *c, struct pending_leaves *leaves);

/* Each responds to the requests of one list with [error]. With KAFKA_NONE, they get their stored
 * responses. */
void pending_leaves_complete_scheduled(struct coordinator *c,
                                       struct pending_leaves *leaves,
                                       int16_t error);
void pending_leaves_complete_proposed(struct coordinator *c,
                                      struct pending_leaves *leaves,
                                      int16_t error);

#endif
