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

/* Values of the column [barrier]. */
#define BY_ROUND true
#define BY_ENTRY false

const struct request_handler *handlers_find(int16_t api_key)
{
    switch (api_key) {
#define REQUEST(key, name, target_, loading_, timeout_, barrier, permission_)          \
    case key: {                                                                        \
        static const struct request_handler handler = {                                \
            .handle = IMPORT_CHECK_APPLIES(key) ? import_check_handle : name##_handle, \
            .guarded = name##_handle,                                                  \
            .error = name##_error,                                                     \
            .target = SENT_TO_##target_,                                               \
            .loading = KAFKA_##loading_,                                               \
            .timeout = KAFKA_##timeout_,                                               \
            .reads_without_entry = BY_##barrier,                                       \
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
