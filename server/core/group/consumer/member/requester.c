#include "server/core/group/consumer/member/requester.h"

#include "rpc/kafka/schema.h"
#include "server/core/group/consumer/member/long_poll.h"

static void *failure(struct request *req, int16_t error, struct span text)
{
    struct consumer_group_heartbeat_response *response = req->handler->error(req, error);
    response->error_message = text;
    return response;
}

struct requester requester_of(const struct request *req)
{
    if (req->heartbeat.long_poll != NULL) {
        return req->heartbeat.long_poll->requester;
    }
    const struct consumer_group_heartbeat_request *request = req->body;
    return (struct requester){request->group_id, request->member_id, request->instance_id, failure};
}
