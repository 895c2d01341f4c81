/* Identifies the sender of a request, for code shared by ConsumerGroupHeartbeat and worker
 * heartbeats. The spans point into the request. */
#ifndef SERVER_CORE_GROUP_CONSUMER_MEMBER_REQUESTER_H
#define SERVER_CORE_GROUP_CONSUMER_MEMBER_REQUESTER_H

#include "server/core/request/request.h"

struct requester {
    struct span group_id;
    struct span member_id;
    struct span instance_id; /* null: none */
    /* Builds an error response of the request's type. */
    void *(*failure)(struct request *req, int16_t error, struct span text);
};

struct requester requester_of(const struct request *req);

#endif
