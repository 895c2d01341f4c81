#include "server/core/group/admin/linearizable_read.h"

#include "server/core/handlers.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"

void read_handle(struct coordinator *c, struct request *req)
{
    read_barrier_then(c, req, respond_ok);
}

void *read_error(struct request *req, int16_t error)
{
    struct read_response *response = arena_alloc(req->arena, sizeof *response);
    response->error_code = error;
    return response;
}
