/* Requests that change who coordinates a group (state/group_routes.h). They wait for the gateway's
 * offset sync, which does the work (server/gateway/offsets/move.c).
 *
 * Both return a struct request_error. POLICY_VIOLATION is a rejection, with the reason as its text.
 * After COORDINATOR_LOAD_IN_PROGRESS, repeat the request. The text of a success is a warning. */
#ifndef SERVER_CORE_GATEWAY_GROUP_MOVE_H
#define SERVER_CORE_GATEWAY_GROUP_MOVE_H

#include "rpc/base/span.h"
#include "server/core/state/group/group_start.h"

enum {
    REQUEST_GROUP_MOVE = 20410,
    /* On behalf of a client of a share or streams group. Uses only [group_id]. */
    REQUEST_GROUP_MARK,
};

#define GROUP_MOVE_NO_OFFSETS \
    SPAN_LITERAL("The group has no offsets. Unless it is new, check its name.")

/* The warning begins with this if the request ends the opposite move, and so moves nothing. */
#define GROUP_MOVE_CANCELS "This cancels the opposite move."

struct group_move_request {
    struct span group_id;
    bool to_kafka;
    bool is_dry_run;
    enum group_start start; /* in assigned partitions that have records and no offset */
};

#endif
