#include "server/core/handlers.h"

#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "server/core/access/change_users.h"
#include "server/core/cluster/raise_epoch.h"
#include "server/core/cluster/raise_level.h"
#include "server/core/gateway/group_move.h"
#include "server/core/gateway/import_check.h"
#include "server/core/gateway/kafka_requests.h"
#include "server/core/gateway/offset_sync_requests.h"
#include "server/core/group/admin/linearizable_read.h"
#include "server/core/group/consumer/target/group_plan.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/topics/shard_requests.h"

/* Values of the column [permission]. */
#define NOTHING .is_checked_by_handler = true
#define EACH_ITEM .is_checked_by_handler = true
#define CLUSTER(operation_) .operation = ACL_##operation_, .resource = ACL_CLUSTER
#define GROUP(operation_, body)                           \
    .operation = ACL_##operation_, .resource = ACL_GROUP, \
    .name_at = offsetof(struct body##_request, group_id)
#define TOPIC(operation_, body)                           \
    .operation = ACL_##operation_, .resource = ACL_TOPIC, \
    .name_at = offsetof(struct body##_request, topic)

/* The reads and the heartbeats. Their handlers must not rely on the barrier to advance the state's
 * timestamp. */
#define READS_WITHOUT_ENTRY(key)                                                              \
    ((key) == (int)API_Heartbeat || (key) == (int)API_ConsumerGroupHeartbeat ||               \
     (key) == (int)API_OffsetFetch || (key) == (int)API_DescribeGroups ||                     \
     (key) == (int)API_ConsumerGroupDescribe || (key) == (int)API_ListGroups ||               \
     (key) == (int)WORKER_REQUEST_WorkerHeartbeat || (key) == (int)REQUEST_READ ||            \
     (key) == (int)SHARD_REQUEST_ShardDescribe || (key) == (int)SHARD_REQUEST_ShardHolders || \
     (key) == (int)SHARD_REQUEST_GroupSeekStatus)

const struct request_handler *handlers_find(int16_t api_key)
{
    switch (api_key) {
#define REQUEST(key, name, target_, loading_, timeout_, permission_)                   \
    case key: {                                                                        \
        static const struct request_handler handler = {                                \
            .handle = IMPORT_CHECK_APPLIES(key) ? import_check_handle : name##_handle, \
            .guarded = name##_handle,                                                  \
            .error = name##_error,                                                     \
            .target = SENT_TO_##target_,                                               \
            .loading = KAFKA_##loading_,                                               \
            .timeout = KAFKA_##timeout_,                                               \
            .reads_without_entry = READS_WITHOUT_ENTRY(key),                           \
            .permission = {permission_},                                               \
        };                                                                             \
        return &handler;                                                               \
    }
#include "server/core/handlers.def"
#undef REQUEST
        default:
            return NULL;
    }
}
