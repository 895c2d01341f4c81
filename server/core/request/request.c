#include "server/core/request/request.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/authorize.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"

void request_unpin(struct coordinator *c, struct request *req)
{
    if (req->deferred.has_pin) {
        state_unpin(c->state);
        req->deferred.has_pin = false;
    }
}

void request_begin(struct coordinator *c,
                   struct request *req,
                   const struct request_handler *handler)
{
    ensure(handler != NULL);
    c->delayed++;
    req->handler = handler;
    req->arrived_ms = c->now_ms;
    req->sequence = c->next_sequence++;
    req->first_proposal = c->next_number;

    req->next = NULL;
    req->link = NULL;
    req->session = NULL;
    req->deadline_ms = INT64_MAX;

    req->done = 0;
    req->attempts = 0;
    req->reserved = (struct reservation){0};
    req->drops_connection = false;

    req->auth = (struct request_auth){.is_permitted = req->is_authorized, .denial = SPAN_NULL};
    req->deferred.is_preparation = false;
    req->deferred.has_pin = false;
    req->sync = NULL;
    req->join = (struct request_join){0};
    req->heartbeat.report = NULL;
    req->heartbeat.long_poll = NULL;
    req->import = (struct request_import){0};
}

/* After an election timeout the client should look for another leader. A single node has none, so
 * its requests get the normal proposal timeout. */
static void wait_until_loaded(struct coordinator *c, struct request *req)
{
    if (c->loading.count >= LIMIT_LOADING_REQUESTS) {
        c->counters.limit_loading_requests++;
        response_send_error(c, req, KAFKA_NOT_COORDINATOR);
        return;
    }
    int64_t wait_ms = c->limits.election_timeout_ms;
    if (c->is_alone && wait_ms < LIMIT_PROPOSAL_TIMEOUT_MS) {
        wait_ms = LIMIT_PROPOSAL_TIMEOUT_MS;
    }
    req->deadline_ms = c->now_ms + wait_ms;
    request_list_push(&c->loading, req);
}

static void authorize_and_handle(struct coordinator *c, struct request *req)
{
    /* R27 (authorization): the ACLs count as of the first decision. */
    if (!req->auth.is_permitted) {
        if (authorize_rejects_api(c, req)) {
            return;
        }
        req->auth.is_permitted = true;
    }
    req->handler->handle(c, req);
}

/* Anything that was proposed after the request arrived confirms leadership once it is applied. A
 * client that has gone cannot be misled by a stale response. */
static bool needs_confirmation(const struct coordinator *c, const struct request *req)
{
    uint64_t applied = req->handler->reads_without_entry ? c->applied : c->applied_entry;
    return applied < req->first_proposal && !req->gone;
}

void request_dispatch(struct coordinator *c, struct request *req)
{
    /* The handler starts over, and reserves what it needs now. */
    reservation_release(&c->reservations, &req->reserved);
    switch (c->role) {
        case ROLE_FOLLOWING:
            respond_deposed(c, req);
            break;
        case ROLE_LOADING:
            wait_until_loaded(c, req);
            break;
        case ROLE_LEADING:
            c->unconfirmed = needs_confirmation(c, req) ? req : NULL;
            authorize_and_handle(c, req);
            c->unconfirmed = NULL;
            break;
    }
}

void request_reject(struct coordinator *c, struct request *req, int16_t error)
{
    if (!read_barrier_delays_error(c, req, error)) {
        response_send_error(c, req, error);
    }
}

/* ---- Lists ---- */

void request_list_init(struct request_list *list)
{
    *list = (struct request_list){.first = NULL, .last = &list->first};
}

void request_list_push(struct request_list *list, struct request *req)
{
    ensure(req->link == NULL);
    req->next = NULL;
    req->link = list->last;
    *list->last = req;
    list->last = &req->next;
    list->count++;
}

void request_list_remove(struct request_list *list, struct request *req)
{
    ensure(req->link != NULL && *req->link == req && list->count > 0);
    *req->link = req->next;
    if (req->next != NULL) {
        req->next->link = req->link;
    } else {
        list->last = req->link;
    }
    req->next = NULL;
    req->link = NULL;
    list->count--;
}

void request_list_move(struct request_list *list, struct request_list *from)
{
    if (from->first != NULL) {
        from->first->link = list->last;
        *list->last = from->first;
        list->last = from->last;
        list->count += from->count;
        request_list_init(from);
    }
}

struct request *request_list_pop(struct request_list *list)
{
    struct request *req = list->first;
    if (req != NULL) {
        request_list_remove(list, req);
    }
    return req;
}
