#include "server/kafka/request_library.h"

#include "rpc/kafka/api.h"
#include "rpc/kafka/schema.h"

constexpr size_t UUID_WITH_DASHES_LEN = 36;

/* @platformatic/kafka names itself only on its first connection, which may lead to another node.
 * Every other known client that has these fields names itself on each connection, or fills them in
 * differently: with no reason, and with a member id in base64. */
static bool resembles_platformatic(const struct request *req)
{
    if (req->api_key == API_JoinGroup) {
        const struct join_group_request *join = req->body;
        return !span_is_null(join->reason) && join->reason.len == 0;
    }
    if (req->api_key == API_ConsumerGroupHeartbeat) {
        const struct consumer_group_heartbeat_request *heartbeat = req->body;
        return heartbeat->member_id.len == UUID_WITH_DASHES_LEN;
    }
    return false;
}

enum client_library request_library(const struct client_info *memo, const struct request *req)
{
    if (memo->library == LIBRARY_UNNAMED && resembles_platformatic(req)) {
        return LIBRARY_PLATFORMATIC;
    }
    return memo->library;
}
