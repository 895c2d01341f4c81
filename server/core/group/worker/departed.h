/* A cache of the workers that have recently left.
 *
 * A delayed duplicate of a first heartbeat would recreate the member, and its shards would be idle
 * for a session timeout. The cache is lossy and not replicated: a miss costs time but is safe. */
#ifndef SERVER_CORE_GROUP_WORKER_DEPARTED_H
#define SERVER_CORE_GROUP_WORKER_DEPARTED_H

#include "server/core/group/worker/worker_requests.h"
#include "server/core/request/coordinator_private.h"

void departed_add(struct coordinator *c, struct span group_id, struct span member_id);
bool departed_has(const struct coordinator *c, struct span group_id, struct span member_id);
/* A second cache remembers, for a session, which processes this leader has admitted to a group. */
void departed_add_process(struct coordinator *c, const struct worker_heartbeat_request *request);
bool departed_has_process(const struct coordinator *c,
                          const struct worker_heartbeat_request *request);
/* Whether the worker predates a restore. Its shards may have moved to others after the backup, so
 * no request of this worker may free them. */
bool departed_by_restore(const struct coordinator *c, const struct member *member);

#endif
