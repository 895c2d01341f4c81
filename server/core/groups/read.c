#include "server/core/groups/read.h"

#include "server/core/call/confirm.h"
#include "server/core/call/internal.h"
#include "server/core/call/reply.h"
#include "server/core/calls.h"

void read_handle(struct coordinator *c, struct call *call)
{
    confirm_then(c, call, reply_ok);
}

void *read_error(struct call *call, int16_t error)
{
    struct read_response *response = arena_alloc(call->arena, sizeof *response);
    response->error_code = error;
    return response;
}
