#include "server/core/request/read_barrier.h"

#include "server/core/request/coordinator_private.h"
#include "server/core/request/response.h"

bool read_barrier_is_needed(const struct coordinator *c)
{
    return c->unconfirmed != NULL;
}

bool read_barrier_delays_error(struct coordinator *c, struct request *req, int16_t error)
{
    if (!response_is_fencing_error(error)) {
        return false;
    }
    return read_barrier_delays(c, req);
}

bool read_barrier_delays(struct coordinator *c, struct request *req)
{
    if (req != c->unconfirmed) {
        return false;
    }
    read_barrier_then(c, req, ready_decide_again);
    return true;
}

static void confirmed(struct coordinator *c,
                      struct proposal *proposal,
                      const struct apply_result *apply_results,
                      int count)
{
    (void)apply_results;
    (void)count;
    if (proposal->req != NULL) {
        proposal->next_step(c, proposal->req);
    }
}

void read_barrier_then(struct coordinator *c, struct request *req, request_fn *next)
{
    struct buf nothing = BUF_EMPTY;
    struct proposal *proposal = proposal_submit(c, req, &nothing, confirmed);
    proposal->next_step = next;
}

void read_barrier_end_linger(struct coordinator *c)
{
    const struct proposal *last = TAILQ_LAST(&c->proposals.all, proposal_list);
    if (last != NULL && last->may_linger) {
        read_barrier_then(c, NULL, NULL);
    }
}

static void begin_read(struct coordinator *c, struct request *req)
{
    response_build(c, req, req->deferred.build);
}

void read_barrier_read(struct coordinator *c, struct request *req, response_builder_fn *build)
{
    req->deferred.build = build;
    read_barrier_then(c, req, begin_read);
}
