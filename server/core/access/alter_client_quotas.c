/* AlterClientQuotas (49), v0-1 (KIP-546). Each entry is atomic.
 *
 * Client quotas are exempt from the state quota: LIMIT_QUOTAS bounds them, and they are needed most
 * when a client has filled the cluster. */
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/core/handlers.h"
#include "server/core/request/change_set.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/response.h"
#include "server/core/state/security/quotas.h"

#define UNCHANGED (-1.0)
#define REMOVED 0.0

struct change {
    struct quota_entity entity;
    double values[QUOTA_KEYS]; /* as in the record */
};

static const char *read_op(const struct alter_client_quotas_request_op *op, struct change *change)
{
    int key = quota_entity_find_key(op->key);
    if (key < 0) {
        return "Unknown quota. Valid quotas are request_percentage, controller_mutation_rate, "
               "producer_byte_rate, consumer_byte_rate and connection_creation_rate.";
    }
    if (change->values[key] >= 0) {
        return "Duplicate quota in one entry.";
    }
    if (op->remove) {
        change->values[key] = REMOVED;
        /* Its value is ignored, but the quota must still be one that this entity can have. */
        const double any_valid_value = 1;
        return quota_entity_validate_value(&change->entity, key, any_valid_value);
    }
    change->values[key] = op->value;
    return quota_entity_validate_value(&change->entity, key, op->value);
}

/* Parses an entry into [change]. Returns an error message, or NULL if it is valid. */
static const char *read_entry(struct request *req,
                              const struct alter_client_quotas_request_entry *entry,
                              struct change *change)
{
    const char *problem = NULL;
    *change = (struct change){.values = {UNCHANGED, UNCHANGED, UNCHANGED, UNCHANGED, UNCHANGED}};
    for (int32_t i = 0; i < entry->entity_count && problem == NULL; i++) {
        problem = quota_entity_add(&change->entity, entry->entity[i].entity_type,
                                   entry->entity[i].entity_name, req->arena);
    }
    if (problem == NULL) {
        problem = quota_entity_validate(&change->entity);
    }
    for (int32_t i = 0; i < entry->ops_count && problem == NULL; i++) {
        problem = read_op(&entry->ops[i], change);
    }
    return problem;
}

/* Formats the fields of the change's log line, each after a space. Returns its audit event. */
static struct change_event describe(struct effects *effects,
                                    const struct record_quota *change,
                                    char line[AUDIT_MESSAGE_BYTES])
{
    int32_t count;
    const struct client_quota_part *parts =
        quota_entity_parts(&QUOTA_ENTITY_OF(change), &effects->arena, &count);
    size_t len = 0;
    for (int32_t i = 0; i < count; i++) {
        const char *name = "<default>";
        if (!span_is_null(parts[i].entity_name)) {
            name = effect_text(effects, parts[i].entity_name);
        }
        len += (size_t)snprintf(line + len, AUDIT_MESSAGE_BYTES - len, " %.*s=%s",
                                RESPONSE_SPAN(parts[i].entity_type), name);
    }
    for (int key = 0; key < QUOTA_KEYS; key++) {
        if (change->values[key] >= 0) {
            len += (size_t)snprintf(line + len, AUDIT_MESSAGE_BYTES - len, " %s=%g",
                                    quota_entity_keys[key], change->values[key]);
        }
    }

    /* An entity has at least one part. */
    bool is_default = span_is_null(parts[0].entity_name);
    return (struct change_event){
        .kind = AUDIT_UPDATE,
        .action = "quota_changed",
        .resource_type = quota_entity_types[quota_entity_find_type(parts[0].entity_type)],
        .resource = is_default ? SPAN_LITERAL("<default>") : parts[0].entity_name,
    };
}

static_assert(LIMIT_QUOTAS == 10000 && LIMIT_CHANGES == 1000, "the texts below say so");

static const char *text_of(int16_t error)
{
    switch (error) {
        case KAFKA_POLICY_VIOLATION:
            return "The limit of 10000 entities with quotas is reached. Remove some, and use "
                   "default quotas.";
        case KAFKA_INVALID_REQUEST:
            return "A request may have at most 1000 entries. Nothing was changed.";
        default:
            return NULL;
    }
}

static void reject_item(struct request *req, void *response, int32_t item, int16_t error)
{
    struct alter_client_quotas_response *message = response;
    (void)req;
    message->entries[item].error_code = error;
    message->entries[item].error_message = span_from_cstr(text_of(error));
}

void alter_client_quotas_handle(struct coordinator *c, struct request *req)
{
    const struct alter_client_quotas_request *request = req->body;
    if (change_set_rejects_count(c, req, request->entries_count)) {
        return;
    }

    struct alter_client_quotas_response *response = alter_client_quotas_error(req, KAFKA_NONE);
    struct change_set *change_set = change_set_new(c, req, response);
    for (int32_t i = 0; i < request->entries_count; i++) {
        struct change change;
        const char *problem = read_entry(req, &request->entries[i], &change);
        if (problem != NULL) {
            response->entries[i].error_code = KAFKA_INVALID_REQUEST;
            response->entries[i].error_message = span_from_cstr(problem);
        } else if (!request->validate_only) {
            struct record_quota record = {QUOTA_ENTITY_FIELDS(&change.entity),
                                          .values = change.values, .values_count = QUOTA_KEYS};
            char line[AUDIT_MESSAGE_BYTES];
            struct change_event event = describe(&c->effects, &record, line);
            change_set_add(change_set, i, RECORD_QUOTA, &record, event, "%s", line + 1);
        }
    }

    change_set->awaits_propagation = true;
    change_set_propose_items(c, change_set, req, reject_item);
}

void *alter_client_quotas_error(struct request *req, int16_t error)
{
    const struct alter_client_quotas_request *request = req->body;
    struct alter_client_quotas_response *response =
        response_new(req, alter_client_quotas_response_schema());
    response->entries_count = request->entries_count;
    response->entries =
        response_elements(req, alter_client_quotas_response_entry_schema(), request->entries_count);
    for (int32_t i = 0; i < request->entries_count; i++) {
        response->entries[i].entity = request->entries[i].entity;
        response->entries[i].entity_count = request->entries[i].entity_count;
        reject_item(req, response, i, error);
        yield_steps(req->yield, 1);
    }
    return response;
}
