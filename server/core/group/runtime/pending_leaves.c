#include "server/core/group/runtime/pending_leaves.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/runtime.h"

struct pending_leave {
    struct request *req;
    const void *response;
    struct pending_leave *next;
};

void pending_leaves_add(struct group_runtime *runtime, struct request *req, const void *response)
{
    struct pending_leave *leave = arena_alloc(req->arena, sizeof *leave);
    leave->req = req;
    leave->response = response;
    leave->next = runtime->pending_leaves;
    runtime->pending_leaves = leave;
}

void pending_leaves_mark_proposed(struct group_runtime *runtime)
{
    ensure(runtime->proposed_leaves == NULL);
    runtime->proposed_leaves = runtime->pending_leaves;
    runtime->pending_leaves = NULL;
}

/* The list is built newest first; this restores the order of arrival. */
static struct pending_leave *reverse(struct pending_leave *leave)
{
    struct pending_leave *reversed = NULL;
    for (struct pending_leave *next; leave != NULL; leave = next) {
        next = leave->next;
        leave->next = reversed;
        reversed = leave;
    }
    return reversed;
}

void pending_leaves_complete(struct coordinator *c,
                             struct pending_leave **pending_leaves,
                             int16_t error)
{
    struct pending_leave *leave = reverse(*pending_leaves);
    *pending_leaves = NULL;
    for (struct pending_leave *next; leave != NULL; leave = next) {
        next = leave->next; /* it is in the request's arena */
        if (error == KAFKA_NONE) {
            ready_response(c, leave->req, leave->response);
        } else {
            ready_error(c, leave->req, error);
        }
    }
}
