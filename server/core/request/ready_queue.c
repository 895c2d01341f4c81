#include "server/core/request/ready_queue.h"

#include "server/core/request/coordinator_private.h"
#include "server/core/request/response.h"

/* What takes about as long as a small request. */
enum { ITEMS_PER_UNIT = 200, BYTES_PER_UNIT = 2048 };

/* ---- The budget ---- */

void ready_renew_budget(struct coordinator *c)
{
    c->ready.spent = 0;
}

bool ready_has_budget(const struct coordinator *c)
{
    return c->ready.spent < LIMIT_READY_REQUESTS;
}

void ready_charge(struct coordinator *c, int64_t items, size_t bytes)
{
    c->ready.spent += items / ITEMS_PER_UNIT + (int64_t)(bytes / BYTES_PER_UNIT);
}

void ready_charge_request(struct coordinator *c, const struct request *req)
{
    if (req->is_large) {
        ready_charge(c, 0, req->arena->used);
    }
}

/* ---- The queue ---- */

static void resume_first(struct coordinator *c)
{
    struct request *req = request_list_pop(&c->ready.requests);
    if (req->resume == request_dispatch) {
        c->ready.undecided--;
    }
    c->ready.spent++;
    ready_charge_request(c, req);
    req->deadline_ms = INT64_MAX;
    req->resume(c, req);
}

void ready_run(struct coordinator *c)
{
    while (c->ready.requests.count > 0 && ready_has_budget(c)) {
        resume_first(c);
    }
}

static void push(struct coordinator *c, struct request *req, request_fn *resume)
{
    req->resume = resume;
    if (resume == request_dispatch) {
        c->ready.undecided++;
    }
    request_list_push(&c->ready.requests, req);
}

/* ---- Responses ---- */

/* Handlers call this, so it must not resume any other request. */
static void respond(struct coordinator *c, struct request *req, request_fn *send)
{
    push(c, req, send);
    if (c->ready.requests.count == 1 && ready_has_budget(c)) {
        resume_first(c);
    }
}

static void send_response(struct coordinator *c, struct request *req)
{
    response_items(c, req, req->deferred.response);
}

static void send_error(struct coordinator *c, struct request *req)
{
    response_send_error(c, req, req->deferred.error);
}

void ready_response(struct coordinator *c, struct request *req, const void *response)
{
    req->deferred.response = response;
    respond(c, req, send_response);
}

void ready_error(struct coordinator *c, struct request *req, int16_t error)
{
    req->deferred.error = error;
    respond(c, req, send_error);
}

void ready_timed_out(struct coordinator *c, struct request *req)
{
    respond(c, req, respond_timed_out);
}

void ready_redirect(struct coordinator *c, struct request *req)
{
    respond(c, req, respond_deposed);
}

void ready_redirect_all(struct coordinator *c, struct request_list *list)
{
    while (list->count > 0) {
        struct request *req = request_list_pop(list);
        ready_redirect(c, req);
    }
}

/* ---- Undecided requests ---- */

bool ready_has_undecided(const struct coordinator *c)
{
    return c->ready.undecided > 0;
}

void ready_decide(struct coordinator *c, struct request *req)
{
    if (!ready_has_undecided(c)) {
        request_dispatch(c, req);
        return;
    }
    /* Two requests leave for each that arrives, so the queue drains under any load. */
    push(c, req, request_dispatch);
    resume_first(c);
    resume_first(c);
}

void ready_decide_again(struct coordinator *c, struct request *req)
{
    if (ready_has_budget(c)) {
        c->ready.spent++;
        ready_charge_request(c, req);
        request_dispatch(c, req);
    } else {
        push(c, req, request_dispatch);
    }
}

void ready_decide_first(struct coordinator *c, struct request_list *list)
{
    struct request_list later;
    request_list_init(&later);
    request_list_move(&later, &c->ready.requests);
    while (list->count > 0) {
        struct request *req = request_list_pop(list);
        push(c, req, request_dispatch);
    }
    request_list_move(&c->ready.requests, &later);
    ready_run(c);
}

void ready_cancel_undecided(struct coordinator *c)
{
    for (struct request *req = c->ready.requests.first; req != NULL; req = req->next) {
        if (req->resume == request_dispatch) {
            req->resume = respond_deposed;
        }
    }
    c->ready.undecided = 0;
}
