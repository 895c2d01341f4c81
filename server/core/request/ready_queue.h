/* The ready queue holds requests whose wait has ended, until a loop iteration has time for them.
 *
 * Thousands of requests can become ready at once: when a rebalance completes, when they time out,
 * or when this node gains or loses leadership. They are resumed in FIFO order within a budget of
 * LIMIT_READY_REQUESTS, which every tick renews. A request costs one unit of it; an expensive one
 * costs more. While the queue is empty and budget is left, a request is resumed immediately.
 *
 * A tick is due as long as the queue is not empty, in any role, so queued requests need no timeout
 * of their own: R11 (deadlines). A request that is passed in must not be in any other list. */
#ifndef SERVER_CORE_REQUEST_READY_QUEUE_H
#define SERVER_CORE_REQUEST_READY_QUEUE_H

#include "server/core/request/request.h"

struct ready_queue {
    struct request_list requests;
    size_t undecided; /* how many of them still have to go to request_dispatch() */
    int64_t spent;    /* units of the budget */
};

/* Sends [response], which must not point into the state or into the arena of the effects. */
void ready_response(struct coordinator *c, struct request *req, const void *response);
/* The queued forms of response_send_error(), respond_timed_out() and respond_deposed(). */
void ready_error(struct coordinator *c, struct request *req, int16_t error);
void ready_timed_out(struct coordinator *c, struct request *req);
void ready_redirect(struct coordinator *c, struct request *req);
/* Calls ready_redirect() for all requests of [list], and empties it. */
void ready_redirect_all(struct coordinator *c, struct request_list *list);

/* Decides a new request, but not before undecided ones in the queue: R12 (order on a connection).
 */
void ready_decide(struct coordinator *c, struct request *req);
/* Decides a request whose wait has ended, or queues it if the budget is spent. */
void ready_decide_again(struct coordinator *c, struct request *req);
/* Decides the requests of [list], which arrived before all undecided ones in the queue. */
void ready_decide_first(struct coordinator *c, struct request_list *list);
bool ready_has_undecided(const struct coordinator *c);
/* The node stops serving: undecided requests in the queue will be redirected instead. */
void ready_cancel_undecided(struct coordinator *c);

/* Resumes queued requests until the budget is spent. */
void ready_run(struct coordinator *c);
void ready_renew_budget(struct coordinator *c);
bool ready_has_budget(const struct coordinator *c);
/* Charges the budget for going over [items] partitions or members, and over [bytes] of data. */
void ready_charge(struct coordinator *c, int64_t items, size_t bytes);
/* Charges the budget for the size of a request. */
void ready_charge_request(struct coordinator *c, const struct request *req);

#endif
