/* Logs why a SyncGroup, OffsetFetch or LeaveGroup is rejected. The client only gets an error
 * code. */
#ifndef SERVER_CORE_GROUP_RUNTIME_REJECTION_LOG_H
#define SERVER_CORE_GROUP_RUNTIME_REJECTION_LOG_H

#include "rpc/kafka/schema.h"
#include "server/core/request/coordinator_private.h"

#define REJECTION_LOG_FENCED_HINT \
    "if this persists, the client is too slow for its timeouts, or not the owner"

/* Logs only INCONSISTENT_GROUP_PROTOCOL; other errors are normal during a rebalance. */
void rejection_log_sync(struct coordinator *c, const struct request *req, int16_t error);

void rejection_log_fetch(struct coordinator *c,
                         const struct request *req,
                         const struct offset_fetch_request_group *asked,
                         int16_t error);

/* The request names an unknown member or group. */
void rejection_log_leave(struct coordinator *c,
                         const struct request *req,
                         struct span member_id,
                         struct span instance_id,
                         int16_t error);

#endif
