#include "server/driver/audit_response.h"

#include "rpc/kafka/errors.h"
#include "rpc/kafka/value.h"
#include "server/system/log/audit_log.h"

struct search {
    struct audit_event event;
    int version;
    int failures;
    int items;
    bool has_success;
};

/* Denials are audited by the authorizer. The other errors listed here are retriable. */
static bool is_audited(int16_t error)
{
    switch (error) {
        case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        case KAFKA_GROUP_AUTHORIZATION_FAILED:
        case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
        case KAFKA_NOT_COORDINATOR:
        case KAFKA_NOT_CONTROLLER:
        case KAFKA_COORDINATOR_NOT_AVAILABLE:
        case KAFKA_REQUEST_TIMED_OUT:
            return false;
        default:
            return true;
    }
}

static void visit(struct search *search, const struct kafka_schema *schema, const uint8_t *item);

/* Returns the number of elements that were visited. */
static int32_t visit_array(struct search *search,
                           const struct kafka_field *field,
                           const uint8_t *item)
{
    const struct kafka_schema *element = field->element();
    int32_t visited = 0;
    while (visited < value_get_count(field, item) && search->items < AUDIT_RESPONSE_ITEMS) {
        search->items++;
        visit(search, element, value_pointer(field, item) + (size_t)visited * element->size);
        visited++;
    }
    return visited;
}

/* An item's first string is its resource name, unless the request has one name for all items. */
static void take_string(struct audit_event *event,
                        const struct kafka_field *field,
                        const uint8_t *item)
{
    const struct span *text = (const void *)(item + field->offset);
    if (strcmp(field->name, "error_message") == 0) {
        event->why = *text;
    } else if (span_is_null(event->resource)) {
        event->resource = *text;
    }
}

/* Logs the failures of [item], which is a response or a struct within one, and of its children. */
static void visit(struct search *search, const struct kafka_schema *schema, const uint8_t *item)
{
    struct audit_event event = search->event;
    bool has_error_code = false;
    int32_t children = 0;
    for (unsigned i = 0; i < schema->field_count; i++) {
        const struct kafka_field *field = &schema->fields[i];
        if (!value_is_on_wire(field, search->version)) {
            continue;
        }
        if (field->kind == KIND_i16 && strcmp(field->name, "error_code") == 0) {
            event.error = (int16_t)value_load(KIND_i16, item + field->offset);
            has_error_code = true;
        } else if (field->kind == KIND_string) {
            take_string(&event, field, item);
        } else if (field->kind == KIND_array) {
            children += visit_array(search, field, item);
        }
    }

    if (event.error == KAFKA_NONE) {
        /* A parent may report no error although all of its children have failed. */
        if (has_error_code && children == 0) {
            search->has_success = true;
        }
    } else if (is_audited(event.error) && search->failures < AUDIT_RESPONSE_FAILURES) {
        search->failures++;
        audit_log_write(&event);
    }
}

static struct span first_leaving_member(const struct leave_group_request *leave)
{
    if (leave->members_count <= 0) {
        return leave->member_id; /* before version 3 */
    }
    if (leave->members[0].member_id.len > 0) {
        return leave->members[0].member_id;
    }
    return leave->members[0].group_instance_id;
}

/* Returns the group of a request that a non-member may have sent; else null. An empty group accepts
 * any commit without a generation. Anyone who knows a member id can remove that member, which looks
 * like its own leave. [*member] is the first leaving member. */
static struct span audited_group(const struct request *req, struct span *member)
{
    const struct offset_commit_request *commit = req->body;
    const struct leave_group_request *leave = req->body;
    const struct consumer_group_heartbeat_request *heartbeat = req->body;
    switch (req->api_key) {
        case API_OffsetCommit:
            return commit->generation_id_or_member_epoch < 0 ? commit->group_id : SPAN_NULL;
        case API_LeaveGroup:
            *member = first_leaving_member(leave);
            return leave->group_id;
        case API_ConsumerGroupHeartbeat:
            *member = heartbeat->member_id;
            return heartbeat->member_epoch < 0 ? heartbeat->group_id : SPAN_NULL;
        default:
            return SPAN_NULL;
    }
}

/* The resource type that an admin API changes; NULL for other APIs. */
static const char *resource_type_of(int16_t key)
{
    switch (key) {
        case API_CreateTopics:
        case API_DeleteTopics:
        case API_CreatePartitions:
            return "topic";
        case API_DeleteGroups:
        case API_OffsetDelete:
            return "group";
        case API_CreateAcls:
        case API_DeleteAcls:
            return "acl";
        case API_AlterUserScramCredentials:
            return "user";
        case API_AlterClientQuotas:
            return "quota";
        default:
            return NULL;
    }
}

void audit_response_write(const struct api *api, const struct request *req, const void *response)
{
    if (!audit_log_is_open() || response == NULL || req->body == NULL) {
        return;
    }
    struct span member = SPAN_NULL;
    struct span group = audited_group(req, &member);
    const char *type = span_is_null(group) ? resource_type_of(api->key) : "group";
    if (type == NULL) {
        return;
    }
    struct search search = {.version = req->api_version,
                            .event = {.kind = AUDIT_REQUEST,
                                      .outcome = AUDIT_FAILED,
                                      .who = req->principal,
                                      .listener = req->principal->listener,
                                      .client = req->client_id,
                                      .action = span_from_cstr(api->name),
                                      .resource_type = span_from_cstr(type),
                                      .resource = group,
                                      .detail = member,
                                      .is_frequent = true}};
    if (req->api_key == API_OffsetDelete) {
        search.event.resource = ((const struct offset_delete_request *)req->body)->group_id;
    }
    visit(&search, api->response(), response);
    if (!span_is_null(group) && search.has_success) {
        search.event.kind = AUDIT_UPDATE;
        search.event.outcome = AUDIT_DONE;
        audit_log_write(&search.event);
    }
}
