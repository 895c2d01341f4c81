#include "server/gateway/client/response_errors.h"

#include "rpc/kafka/errors.h"
#include "rpc/kafka/value.h"

static void classify(struct response_errors *errors, int16_t error)
{
    switch (error) {
        case KAFKA_NOT_COORDINATOR:
        case KAFKA_COORDINATOR_NOT_AVAILABLE:
        case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
            errors->not_coordinator = error;
            break;
        case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        case KAFKA_GROUP_AUTHORIZATION_FAILED:
        case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
        case KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
            errors->denied = error;
            break;
        default:
            break;
    }
}

void response_errors_collect(struct response_errors *errors,
                             const struct kafka_schema *schema,
                             const void *response,
                             struct yield *yield)
{
    const uint8_t *in = response;
    yield_steps(yield, 1);
    for (const struct kafka_field *field = schema->fields;
         field < schema->fields + schema->field_count; field++) {
        if (field->kind == KIND_i16 && strcmp(field->name, "error_code") == 0) {
            classify(errors, (int16_t)value_load(KIND_i16, in + field->offset));
        }
        for (int32_t i = 0; field->kind == KIND_array && i < value_get_count(field, in); i++) {
            const struct kafka_schema *element = field->element();
            response_errors_collect(errors, element,
                                    value_pointer(field, in) + (size_t)i * element->size, yield);
        }
    }
}
