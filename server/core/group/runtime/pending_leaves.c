#include "server/core/group/runtime/pending_leaves.h"

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"

/* Fails the requests that have timed out. The list is not sorted by deadline, because some requests
 * have waited elsewhere before. */
static void expire(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct pending_leaves *leaves = container_of(deadline, struct pending_leaves, due);
    int64_t next_ms = INT64_MAX;
    for (size_t n = leaves->scheduled.count; n > 0; n--) {
        struct request *req = request_list_pop(&leaves->scheduled);
        if (req->deadline_ms <= c->now_ms) {
            ready_timed_out(c, req);
        } else {
            next_ms = min(next_ms, req->deadline_ms);
            request_list_push(&leaves->scheduled, req);
        }
    }
    if (next_ms != INT64_MAX) {
        deadline_set(&c->deadlines, deadline, next_ms);
    }
}

void pending_leaves_init(struct pending_leaves *leaves)
{
    request_list_init(&leaves->scheduled);
    request_list_init(&leaves->proposed);
    deadline_init(&leaves->due, expire);
}

bool pending_leaves_is_empty(const struct pending_leaves *leaves)
{
    return leaves->scheduled.count == 0 && leaves->proposed.count == 0;
}

void pending_leaves_add(struct coordinator *c,
                        struct pending_leaves *leaves,
                        struct request *req,
                        const void *response)
{
    /* The proposal has a timeout of its own, which must still fit. */
    req->deadline_ms = req->arrived_ms + LIMIT_WAITS_MS - LIMIT_PROPOSAL_TIMEOUT_MS;
    if (req->deadline_ms <= c->now_ms) {
        ready_timed_out(c, req);
        return;
    }
    req->deferred.response = response;
    request_list_push(&leaves->scheduled, req);
    if (!deadline_is_set(&leaves->due) ||
        req->deadline_ms < deadline_at_ms(&c->deadlines, &leaves->due)) {
        deadline_set(&c->deadlines, &leaves->due, req->deadline_ms);
    }
}

void pending_leaves_mark_proposed(struct coordinator *c, struct pending_leaves *leaves)
{
    ensure(leaves->proposed.count == 0);
    deadline_clear(&c->deadlines, &leaves->due);
    request_list_move(&leaves->proposed, &leaves->scheduled);
}

static void complete(struct coordinator *c, struct request_list *list, int16_t error)
{
    while (list->count > 0) {
        struct request *req = request_list_pop(list);
        if (error == KAFKA_NONE) {
            ready_response(c, req, req->deferred.response);
        } else {
            ready_error(c, req, error);
        }
    }
}

void pending_leaves_complete_scheduled(struct coordinator *c,
                                       struct pending_leaves *leaves,
                                       int16_t error)
{
    deadline_clear(&c->deadlines, &leaves->due);
    complete(c, &leaves->scheduled, error);
}

void pending_leaves_complete_proposed(struct coordinator *c,
                                      struct pending_leaves *leaves,
                                      int16_t error)
{
    complete(c, &leaves->proposed, error);
}
