#include "server/core/request/read_barrier.h"

#include "rpc/base/memory.h"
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

/* The requests that wait for a barrier besides the one that proposed it. It is the proposal's data.
 * Many long polls end while one barrier is in flight, and it confirms all of them. */
struct shared_barrier {
    struct coordinator *c;
    struct request_list requests;
};

static void shared_failed(struct coordinator *c,
                          struct proposal *proposal,
                          int16_t error,
                          bool is_rejected)
{
    struct shared_barrier *shared = proposal->data;
    while (shared->requests.count > 0) {
        struct request *req = request_list_pop(&shared->requests);
        if (is_rejected) {
            req->is_audited = false; /* change_set.h logs nothing for a rejected proposal */
            ready_error(c, req, error);
        } else {
            c->counters.proposals_timed_out++;
            ready_error(c, req, req->handler->timeout);
        }
    }
}

/* Requests are left only if the node has lost leadership. */
static void shared_drop(void *data)
{
    struct shared_barrier *shared = data;
    ready_redirect_all(shared->c, &shared->requests);
    free(shared);
}

/* Whether [proposal] is a barrier that was proposed after [req] arrived, and has not timed out. */
static bool can_share(const struct proposal *proposal, const struct request *req)
{
    bool is_awaited_barrier = proposal->next_step != NULL && proposal->req != NULL;
    bool is_enough = !proposal->is_read || req->handler->reads_without_entry;
    return is_awaited_barrier && is_enough && proposal->number >= req->first_proposal;
}

static void share(struct coordinator *c, struct proposal *barrier, struct request *req)
{
    struct shared_barrier *shared = barrier->data;
    if (shared == NULL) {
        shared = memory_new(sizeof *shared);
        shared->c = c;
        request_list_init(&shared->requests);
        barrier->data = shared;
        barrier->failed = shared_failed;
        barrier->drop = shared_drop;
    }
    request_list_push(&shared->requests, req);
}

bool read_barrier_delays(struct coordinator *c, struct request *req)
{
    if (req != c->unconfirmed) {
        return false;
    }
    /* Only the last proposal is shared, so the request resumes after all that are in flight, as it
     * would with a barrier of its own. */
    struct proposal *last = TAILQ_LAST(&c->proposals.all, proposal_list);
    if (last != NULL && can_share(last, req)) {
        share(c, last, req);
    } else {
        read_barrier_then(c, req, ready_decide_again);
    }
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

    struct shared_barrier *shared = proposal->data;
    if (shared != NULL) {
        while (shared->requests.count > 0) {
            struct request *req = request_list_pop(&shared->requests);
            ready_decide_again(c, req);
        }
        free(shared);
    }
}

/* Each term gets one entry, by which the followers rule out an outage, R29 (mirror), and which
 * puts the versions of its standbys above those of earlier terms. */
static bool needs_entry(const struct coordinator *c, const struct request *req)
{
    return req == NULL || !req->handler->reads_without_entry || c->applied_entry == 0;
}

void read_barrier_then(struct coordinator *c, struct request *req, request_fn *next)
{
    struct proposal *proposal;
    if (needs_entry(c, req)) {
        proposal = proposal_submit_span(c, req, SPAN_EMPTY, confirmed);
    } else {
        proposal = proposal_submit_read(c, req, confirmed);
    }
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
