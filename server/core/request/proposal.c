#include "server/core/request/proposal.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"

void proposals_init(struct proposals *proposals)
{
    *proposals = (struct proposals){0};
    TAILQ_INIT(&proposals->all);
}

static struct proposal *enqueue(struct coordinator *c, struct request *req, proposal_fn *done)
{
    ensure(c->role != ROLE_FOLLOWING);
    ensure(req == NULL || req->link == NULL);
    struct proposal *proposal = memory_new(sizeof *proposal);
    proposal->number = c->next_number++;
    proposal->req = req;
    proposal->done = done;
    proposal->deadline_ms = c->now_ms + LIMIT_PROPOSAL_TIMEOUT_MS;
    /* The request may time out while its records can still be applied, and need their quota. */
    if (req != NULL) {
        reservation_move(&proposal->reserved, &req->reserved);
    }

    TAILQ_INSERT_TAIL(&c->proposals.all, proposal, link);
    if (c->proposals.due == NULL) {
        c->proposals.due = proposal;
    }
    c->counters.proposals++;
    return proposal;
}

struct proposal *proposal_submit_lingering(struct coordinator *c,
                                           struct request *req,
                                           struct span records,
                                           int32_t linger_ms,
                                           proposal_fn *done)
{
    struct proposal *proposal = enqueue(c, req, done);
    proposal->may_linger = linger_ms > 0;
    effects_propose(&c->effects, proposal->number, records, linger_ms);
    return proposal;
}

struct proposal *proposal_submit_read(struct coordinator *c, struct request *req, proposal_fn *done)
{
    struct proposal *proposal = enqueue(c, req, done);
    proposal->is_read = true;
    effects_propose_read(&c->effects, proposal->number);
    return proposal;
}

struct proposal *proposal_submit_span(struct coordinator *c,
                                      struct request *req,
                                      struct span records,
                                      proposal_fn *done)
{
    return proposal_submit_lingering(c, req, records, 0, done);
}

struct proposal *proposal_submit(struct coordinator *c,
                                 struct request *req,
                                 struct buf *records,
                                 proposal_fn *done)
{
    struct proposal *proposal = proposal_submit_span(c, req, buf_span(records), done);
    buf_close(records);
    return proposal;
}

static void dequeue(struct coordinator *c, struct proposal *proposal)
{
    struct proposals *proposals = &c->proposals;
    reservation_release(&c->reservations, &proposal->reserved);
    if (proposals->due == proposal) {
        proposals->due = TAILQ_NEXT(proposal, link);
    }
    TAILQ_REMOVE(&proposals->all, proposal, link);
}

static void fail(struct coordinator *c, struct proposal *proposal, int16_t error, bool is_rejected)
{
    struct request *req = proposal->req;
    proposal->req = NULL;
    if (req != NULL) {
        if (is_rejected) {
            req->is_audited = false; /* change_set.h logs nothing for a rejected proposal */
        }
        ready_error(c, req, error);
    }
    if (proposal->failed != NULL) {
        proposal->failed(c, proposal, error, is_rejected);
    }
}

static void dispose(struct proposal *proposal)
{
    if (proposal->drop != NULL) {
        proposal->drop(proposal->data);
    }
    free(proposal);
}

void proposals_applied(struct coordinator *c,
                       uint64_t number,
                       const struct apply_result *apply_results,
                       int count)
{
    struct proposal *proposal = TAILQ_FIRST(&c->proposals.all);
    ensure(proposal != NULL && proposal->number == number);
    dequeue(c, proposal);
    c->applied = number;
    if (!proposal->is_read) {
        c->applied_entry = number;
    }
    proposal->done(c, proposal, apply_results, count);
    free(proposal);
}

static void reject(struct coordinator *c, struct proposal *proposal, int16_t error)
{
    dequeue(c, proposal);
    fail(c, proposal, error, /* is_rejected */ true);
    dispose(proposal);
}

/* Fails [first] and the later parts of the same write, which are still in the effect queue. */
static void reject_with_parts(struct coordinator *c, struct proposal *first, int16_t error)
{
    uint64_t group = first->group;
    struct proposal *next = TAILQ_NEXT(first, link);
    reject(c, first, error);
    if (group == 0) {
        return; /* only a group's write has parts */
    }

    while (next != NULL) {
        struct proposal *proposal = next;
        next = TAILQ_NEXT(proposal, link);
        if (proposal->group != group) {
            continue;
        }
        if (effects_cancel(&c->effects, proposal->number)) {
            reject(c, proposal, error);
        }
    }
}

/* Searches from the end, because the log rejects only new proposals. */
void proposals_rejected(struct coordinator *c, uint64_t number, bool full)
{
    c->counters.proposals_rejected++;
    struct proposal *proposal = TAILQ_LAST(&c->proposals.all, proposal_list);
    while (proposal != NULL && proposal->number > number) {
        proposal = TAILQ_PREV(proposal, proposal_list, link);
    }
    if (proposal != NULL && proposal->number == number) {
        reject_with_parts(c, proposal,
                          full ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NOT_COORDINATOR);
    }
}

void proposals_expire(struct coordinator *c)
{
    while (proposals_next_deadline(c) <= c->now_ms) {
        struct proposal *proposal = c->proposals.due;
        c->proposals.due = TAILQ_NEXT(proposal, link);
        int16_t error = KAFKA_COORDINATOR_NOT_AVAILABLE;
        if (proposal->req != NULL) {
            c->counters.proposals_timed_out++;
            error = proposal->req->handler->timeout;
        }
        /* It stays in the queue, because the log may still apply it. */
        fail(c, proposal, error, /* is_rejected */ false);
    }
}

int64_t proposals_next_deadline(const struct coordinator *c)
{
    return c->proposals.due == NULL ? INT64_MAX : c->proposals.due->deadline_ms;
}

void proposals_drop(struct coordinator *c)
{
    while (!TAILQ_EMPTY(&c->proposals.all)) {
        struct proposal *proposal = TAILQ_FIRST(&c->proposals.all);
        struct request *req = proposal->req;
        dequeue(c, proposal);
        dispose(proposal);
        if (req != NULL) {
            ready_redirect(c, req);
        }
    }
}
