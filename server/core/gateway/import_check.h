/* Runs before the handlers that read or write offsets or join a group, and delays the request if
 * its group must first be imported from Kafka (gateway/import_waits.h): R28 (import).
 *
 * It also rejects the requests for groups that Kafka coordinates: R32 (moves). */
#ifndef SERVER_CORE_IMPORT_CHECK_H
#define SERVER_CORE_IMPORT_CHECK_H

#include "rpc/kafka/api.h"
#include "server/core/request/request.h"

#define IMPORT_CHECK_APPLIES(key)                                                                  \
    ((key) == (int)API_JoinGroup || (key) == (int)API_ConsumerGroupHeartbeat ||                    \
     (key) == (int)WORKER_REQUEST_WorkerHeartbeat || (key) == (int)API_OffsetCommit ||             \
     (key) == (int)API_OffsetFetch || (key) == (int)API_OffsetDelete ||                            \
     (key) == (int)API_DescribeGroups || (key) == (int)API_ConsumerGroupDescribe ||                \
     (key) == (int)API_DeleteGroups || (key) == (int)REQUEST_READ ||                               \
     (key) == (int)API_Heartbeat || (key) == (int)API_SyncGroup || (key) == (int)API_LeaveGroup || \
     (key) == (int)REQUEST_OFFSET_SYNC_TXN_CHECK || (key) == (int)REQUEST_OFFSET_SYNC_TXN_MARK ||  \
     (key) == (int)SHARD_REQUEST_GroupSeek)

/* Passes the request to its handler, now or after the import, or responds with an error. */
request_fn import_check_handle;

#endif
