/* Logs why a member's SyncGroup or OffsetFetch is refused. The client only gets a number. */
#ifndef SERVER_CORE_REFUSAL_LOG_H
#define SERVER_CORE_REFUSAL_LOG_H

#include "rpc/schema.h"
#include "server/core/call/internal.h"

/* Logs nothing unless [error] is INCONSISTENT_GROUP_PROTOCOL: the others belong to rebalances. */
void refusal_log_sync(struct coordinator *c, const struct call *call, int16_t error);

void refusal_log_fetch(struct coordinator *c,
                       const struct call *call,
                       const struct offset_fetch_request_group *asked,
                       int16_t error);

#endif
