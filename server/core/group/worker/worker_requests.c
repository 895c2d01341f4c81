#include "server/core/group/worker/worker_requests.h"

#define BODY(name_) HEAD(name_, 0, 0, 0)
#define SCHEMA_ROWS "server/core/state/records/worker_requests.def"
#include "rpc/kafka/schema_tables.h"

const struct api *worker_requests_find(int key)
{
    static const struct api heartbeat = {.name = "WorkerHeartbeat",
                                         .key = WORKER_REQUEST_WorkerHeartbeat,
                                         .request = worker_heartbeat_request_schema,
                                         .response = worker_heartbeat_response_schema};
    static const struct api leave = {.name = "WorkerLeave",
                                     .key = WORKER_REQUEST_WorkerLeave,
                                     .request = worker_leave_request_schema,
                                     .response = worker_leave_response_schema};
    switch (key) {
        case WORKER_REQUEST_WorkerHeartbeat:
            return &heartbeat;
        case WORKER_REQUEST_WorkerLeave:
            return &leave;
        default:
            return NULL;
    }
}
