/* The group ids in requests to the coordinator of a share or streams group, and the error responses
 * to them. Roster serves none of these APIs, so rpc/ has no schemas for them. */
#ifndef SERVER_GATEWAY_REWRITE_SHARE_STREAMS_WIRE_H
#define SERVER_GATEWAY_REWRITE_SHARE_STREAMS_WIRE_H

#include "rpc/base/arena.h"
#include "server/core/request/response.h"
#include "server/gateway/rewrite/wire.h"

/* A request that names more groups closes its connection. */
enum { SHARE_STREAMS_GROUPS_MAX = 10000 };

struct share_streams_groups {
    struct span *ids;
    struct request_error *errors; /* one for each id; NOT_COORDINATOR until the caller changes it */
    int32_t count;
};

/* [request] is at the body. Copies the ids to [arena]. Returns false if the request is
 * malformed or names too many groups. */
bool share_streams_wire_read(struct wire request,
                             int16_t key,
                             struct arena *arena,
                             struct share_streams_groups *groups);
/* Appends the body of a response with the groups' errors. */
void share_streams_wire_write(const struct wire *response,
                              int16_t key,
                              const struct share_streams_groups *groups,
                              struct buf *out);

#endif
