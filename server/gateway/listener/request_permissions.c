#include "server/gateway/listener/request_permissions.h"

#include "rpc/kafka/api.h"
#include "rpc/kafka/schema.h"
#include "server/core/handlers.h"
#include "server/core/state/state.h"

struct lookup {
    const struct access *access;
    const struct request *req;
    struct yield *yield;
};

static void need(const struct lookup *l,
                 enum acl_operation operation,
                 enum acl_resource resource,
                 struct span name)
{
    access_decide(l->access, l->req->principal, operation, resource, name);
    yield_steps(l->yield, ACCESS_STEPS);
}

static void need_each(const struct lookup *l,
                      enum acl_operation operation,
                      enum acl_resource resource,
                      const struct span *names,
                      int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        need(l, operation, resource, names[i]);
    }
}

static void of_commit(const struct lookup *l, const struct offset_commit_request *request)
{
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct offset_commit_request_topic *named = &request->topics[i];
        bool by_id = l->req->api_version >= 10;
        const struct topic *topic =
            by_id ? state_topic_by_uuid(l->access->state, &named->topic_id) : NULL;
        if (topic != NULL || !by_id) {
            need(l, ACL_READ, ACL_TOPIC, by_id ? topic->name : named->name);
        }
        yield_steps(l->yield, 1);
    }
}

static void of_leave(const struct lookup *l, const struct leave_group_request *request)
{
    const struct group_slot *slot = state_group(l->access->state, request->group_id);
    if (slot != NULL && slot->committed->consumer != NULL &&
        slot->committed->consumer->workers_count > 0) {
        need(l, ACL_DELETE, ACL_GROUP, request->group_id);
    }
}

void request_permissions_look_up(const struct access *access,
                                 const struct request *req,
                                 struct yield *yield)
{
    const struct lookup *l = &(struct lookup){access, req, yield};
    const struct request_handler *handler = handlers_find(req->api_key);
    if (handler != NULL && !handler->permission.is_checked_by_handler &&
        handler->permission.resource == ACL_GROUP) {
        struct span group;
        memcpy(&group, (const uint8_t *)req->body + handler->permission.name_at, sizeof group);
        need(l, handler->permission.operation, ACL_GROUP, group);
    }
    if (req->api_key == API_OffsetCommit) {
        of_commit(l, req->body);
    } else if (req->api_key == API_LeaveGroup) {
        of_leave(l, req->body);
    } else if (req->api_key == API_ConsumerGroupHeartbeat) {
        const struct consumer_group_heartbeat_request *request = req->body;
        need_each(l, ACL_DESCRIBE, ACL_TOPIC, request->subscribed_topic_names,
                  request->subscribed_topic_names_count);
    } else if (req->api_key == API_DeleteGroups) {
        const struct delete_groups_request *request = req->body;
        need_each(l, ACL_DELETE, ACL_GROUP, request->groups_names, request->groups_names_count);
    } else if (req->api_key == API_OffsetDelete) {
        const struct offset_delete_request *request = req->body;
        for (int32_t i = 0; i < request->topics_count; i++) {
            need(l, ACL_READ, ACL_TOPIC, request->topics[i].name);
        }
    } else if (req->api_key == API_TxnOffsetCommit) {
        const struct txn_offset_commit_request *request = req->body;
        need(l, ACL_READ, ACL_GROUP, request->group_id);
        for (int32_t i = 0; i < request->topics_count; i++) {
            need(l, ACL_READ, ACL_TOPIC, request->topics[i].name);
        }
    } else if (req->api_key == API_ListGroups) {
        need(l, ACL_DESCRIBE, ACL_CLUSTER,
             ACL_CLUSTER_NAME); /* it may spare asking for each group */
    }
}
