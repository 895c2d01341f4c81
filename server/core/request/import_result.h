/* In gateway mode, the result of the upstream operation for each group of a multi-group request. */
#ifndef SERVER_CORE_REQUEST_IMPORT_RESULT_H
#define SERVER_CORE_REQUEST_IMPORT_RESULT_H

#include "rpc/kafka/errors.h"
#include "server/core/request/request.h"

enum import_result {
    IMPORT_RESULT_NONE,
    IMPORT_RESULT_FAILED,   /* this group gets COORDINATOR_LOAD_IN_PROGRESS; the others proceed */
    IMPORT_RESULT_DELETED,  /* Kafka has deleted the group */
    IMPORT_RESULT_UPSTREAM, /* Kafka coordinates the group, which gets NOT_COORDINATOR */
};

/* [at] is the group's index in the request. */
static inline enum import_result import_result_of(const struct request *req, int32_t at)
{
    if (req->import.results == NULL) {
        return IMPORT_RESULT_NONE;
    }
    return (enum import_result)req->import.results[at];
}

/* The error with which to respond for the group, or KAFKA_NONE. */
static inline int16_t import_result_error(const struct request *req, int32_t at)
{
    switch (import_result_of(req, at)) {
        case IMPORT_RESULT_FAILED:
            return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        case IMPORT_RESULT_UPSTREAM:
            return KAFKA_NOT_COORDINATOR;
        default:
            return KAFKA_NONE;
    }
}

#endif
