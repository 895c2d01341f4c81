#include "server/http/error_status.h"

#include <llhttp.h>

#include "rpc/kafka/errors.h"

unsigned error_status_of(int16_t error)
{
    switch (error) {
        case KAFKA_INVALID_COMMIT_OFFSET_SIZE:
        case KAFKA_INVALID_CONFIG:
        case KAFKA_INVALID_GROUP_ID:
        case KAFKA_INVALID_PARTITIONS:
        case KAFKA_INVALID_REQUEST:
        case KAFKA_INVALID_SESSION_TIMEOUT:
        case KAFKA_INVALID_TOPIC_EXCEPTION:
        case KAFKA_OFFSET_METADATA_TOO_LARGE:
        case KAFKA_OFFSET_OUT_OF_RANGE:
        case KAFKA_SECURITY_DISABLED:
        case KAFKA_UNACCEPTABLE_CREDENTIAL:
        case KAFKA_UNSUPPORTED_SASL_MECHANISM:
            return HTTP_STATUS_BAD_REQUEST;
        case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
        case KAFKA_GROUP_AUTHORIZATION_FAILED:
        case KAFKA_TOPIC_AUTHORIZATION_FAILED:
            return HTTP_STATUS_FORBIDDEN;
        case KAFKA_GROUP_ID_NOT_FOUND:
        case KAFKA_RESOURCE_NOT_FOUND:
        case KAFKA_UNKNOWN_TOPIC_ID:
        case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
            return HTTP_STATUS_NOT_FOUND;
        case KAFKA_FENCED_INSTANCE_ID:
        case KAFKA_UNKNOWN_MEMBER_ID:
            return HTTP_STATUS_GONE;
        case KAFKA_GROUP_MAX_SIZE_REACHED:
        case KAFKA_POLICY_VIOLATION:
        case KAFKA_THROTTLING_QUOTA_EXCEEDED:
            return HTTP_STATUS_TOO_MANY_REQUESTS;
        case KAFKA_UNKNOWN_SERVER_ERROR:
            return HTTP_STATUS_INTERNAL_SERVER_ERROR;
        case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
        case KAFKA_COORDINATOR_NOT_AVAILABLE:
        case KAFKA_NOT_CONTROLLER:
        case KAFKA_NOT_COORDINATOR:
        case KAFKA_REQUEST_TIMED_OUT:
            return HTTP_STATUS_SERVICE_UNAVAILABLE;
        default:
            /* A worker retries after this status, whereas 400 would stop it for good. */
            return HTTP_STATUS_CONFLICT;
    }
}
