#include "server/core/request/authorize.h"

#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/read_barrier.h"
#include "server/core/state/consumer/consumer_group.h"

bool authorize_allows(const struct coordinator *c,
                      const struct request *req,
                      enum acl_operation operation,
                      enum acl_resource resource,
                      struct span name)
{
    return access_allows(&c->access, req->principal, operation, resource, name);
}

struct request_error authorize_item(const struct coordinator *c,
                                    struct request *req,
                                    enum acl_operation operation,
                                    enum acl_resource resource,
                                    struct span name)
{
    if (access_check(&c->access, req->principal, operation, resource, name)) {
        return REQUEST_ERROR_NONE;
    }
    return response_format_error(
        req, access_error(resource),
        "Permission denied: user \"%.*s\" needs \"%s\" on the %s \"%.*s\".",
        RESPONSE_SPAN(req->principal->name), acl_value_name(ACL_FIELD_OPERATION, (int)operation),
        acl_value_name(ACL_FIELD_RESOURCE, (int)resource), RESPONSE_SPAN(name));
}

struct request_error authorize_topic_or_cluster(const struct coordinator *c,
                                                struct request *req,
                                                enum acl_operation operation,
                                                struct span name)
{
    if (authorize_allows(c, req, operation, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return REQUEST_ERROR_NONE;
    }
    return authorize_item(c, req, operation, ACL_TOPIC, name);
}

bool authorize_rejects(struct coordinator *c,
                       struct request *req,
                       enum acl_operation operation,
                       enum acl_resource resource,
                       struct span name)
{
    if (authorize_allows(c, req, operation, resource, name)) {
        return false;
    }
    /* R27 (authorization): a deposed leader may lack the ACL that allows this. */
    if (!read_barrier_delays(c, req)) {
        struct request_error failure = authorize_item(c, req, operation, resource, name);
        req->auth.denial = failure.text;
        response_send_error(c, req, failure.error);
    }
    return true;
}

/* The name of the resource on which the request needs its permission. */
static struct span name_of(const struct request *req)
{
    const struct request_permission *permission = &req->handler->permission;
    struct span name = ACL_CLUSTER_NAME;
    if (permission->resource != ACL_CLUSTER) {
        memcpy(&name, (const uint8_t *)req->body + permission->name_at, sizeof name);
    }
    return name;
}

bool authorize_is_other_user(const struct request *req, const struct member *member)
{
    bool is_worker = member != NULL && consumer_is_worker(member);
    if (req->principal == NULL || !is_worker) {
        return false;
    }
    struct span user = consumer_worker_of(member)->user;
    return !span_is_null(user) && !span_equal(user, req->principal->name);
}

bool authorize_rejects_other_user(struct coordinator *c,
                                  struct request *req,
                                  const struct member *member)
{
    if (!authorize_is_other_user(req, member)) {
        return false;
    }
    req->auth.denial =
        response_text(req,
                      "This member does not belong to the user \"%.*s\". Log in as the user that "
                      "joined, or join with a new UUID.",
                      RESPONSE_SPAN(req->principal->name));
    struct audit_event event = {
        .kind = AUDIT_REQUEST,
        .outcome = AUDIT_DENIED,
        .who = req->principal,
        .listener = req->principal->listener,
        .client = req->client_id,
        .action = SPAN_LITERAL("act_as_member"),
        .resource_type = SPAN_LITERAL("group"),
        .resource = name_of(req),
        .detail = member->member_id,
        .why = req->auth.denial,
        .error = KAFKA_GROUP_AUTHORIZATION_FAILED,
    };
    c->counters.access_denials++;
    effects_audit(&c->effects, &event);
    response_send_error(c, req, event.error);
    return true;
}

bool authorize_allows_api(const struct coordinator *c, const struct request *req)
{
    const struct request_permission *permission = &req->handler->permission;
    return permission->is_checked_by_handler ||
           authorize_allows(c, req, permission->operation, permission->resource, name_of(req));
}

bool authorize_rejects_api(struct coordinator *c, struct request *req)
{
    const struct request_permission *permission = &req->handler->permission;
    /* Kafka's ACLs apply to a relayed login even while Roster's authorizer is disabled. */
    bool is_relayed = req->principal != NULL && req->principal->is_relayed;
    bool has_acls = is_relayed || access_is_on(&c->access);
    if (!has_acls || permission->is_checked_by_handler) {
        return false;
    }
    return authorize_rejects(c, req, permission->operation, permission->resource, name_of(req));
}
