#include "server/core/groups/read.h"

#include "rpc/errors.h"
#include "server/core/call/confirm.h"
#include "server/core/call/internal.h"
#include "server/core/call/reply.h"
#include "server/core/calls.h"

/* The caller reads the facts when it gets the reply. So that comes when the loop has time. */
static const void *allow(struct coordinator *c, struct call *call)
{
    (void)c;
    return read_error(call, KAFKA_NONE);
}

void read_handle(struct coordinator *c, struct call *call)
{
    confirm_read(c, call, allow);
}

void *read_error(struct call *call, int16_t error)
{
    struct read_response *response = arena_alloc(call->arena, sizeof *response);
    response->error_code = error;
    return response;
}
