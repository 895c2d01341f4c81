#include "server/core/access/acl_change.h"

#include "rpc/kafka/errors.h"
#include "server/core/request/read_barrier.h"

/* SECURITY_DISABLED tells Kafka's tools that authorization is off. The admin port still accepts
 * changes, so that an operator can prepare ACLs before enabling them. */
bool acl_change_rejects(struct coordinator *c, struct request *req, int32_t items)
{
    if (!access_is_on(&c->access) && !req->is_operator) {
        request_reject(c, req, KAFKA_SECURITY_DISABLED);
        return true;
    }
    return change_set_rejects_count(c, req, items);
}

static_assert(LIMIT_CHANGES == 1000 && LIMIT_ACLS == 20000, "the texts below say so");

struct span acl_change_text(int16_t error)
{
    switch (error) {
        case KAFKA_SECURITY_DISABLED:
            return SPAN_LITERAL(ACCESS_OFF_TEXT);
        case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
            return SPAN_LITERAL("Permission denied: changing ACLs requires ALTER on the cluster.");
        case KAFKA_INVALID_REQUEST:
            return SPAN_LITERAL(
                "A request may change at most 1000 ACLs, or 1 MiB in total. Split the request.");
        case KAFKA_POLICY_VIOLATION:
            return SPAN_LITERAL(
                "The limit of 20000 ACLs is reached. Replace some with a prefixed ACL.");
        default:
            return SPAN_NULL;
    }
}

void acl_change_add(struct change_set *change_set,
                    int32_t item,
                    const struct acl *acl,
                    bool is_deleted)
{
    struct record_acl record = {.is_deleted = is_deleted, ACL_FIELDS(acl)};
    change_set->awaits_propagation = true;
    struct change_event event = {
        .kind = is_deleted ? AUDIT_DELETE : AUDIT_CREATE,
        .action = is_deleted ? "acl_deleted" : "acl_created",
        .resource_type = acl_value_name(ACL_FIELD_RESOURCE, acl->resource),
        .resource = acl->name,
    };
    change_set_add(change_set, item, RECORD_ACL, &record, event,
                   "%s=%s pattern=%s permission=%s operation=%s principal=%s from=%s",
                   event.resource_type, effect_text(change_set->effects, acl->name),
                   acl_value_name(ACL_FIELD_PATTERN, acl->pattern),
                   acl_value_name(ACL_FIELD_PERMISSION, acl->permission),
                   acl_value_name(ACL_FIELD_OPERATION, acl->operation),
                   effect_text(change_set->effects, acl->principal),
                   effect_text(change_set->effects, acl->host));
}
