#include "raftlog/peer/peer_control.h"

#include "raftlog/peer/peer_link.h"
#include "raftlog/peer/peer_socket.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

struct peer_control_out {
    struct peer_control_out *next;
    struct peer_control *control;
    uint64_t node_id;
    uv_timer_t timer;
    struct dial *dial;
    struct peer_link *link;
    uint64_t boot_id; /* of the process at the other end of [link] */
    uint64_t number;  /* of the last request */
    uint64_t asked_ms;
    uint64_t responded_ms; /* when the last response came, or the connection began */
    unsigned quick_tries;  /* how often to dial again quickly */
    bool is_asking;        /* the last request has no response yet */
};

static uint64_t now_ms(const struct peer_control *control)
{
    return uv_now(control->loop);
}

static void release_ref(struct peer_control *control)
{
    ensure(control->open_count > 0);
    control->open_count--;
    if (control->open_count == 0 && control->is_closing) {
        while (control->outs != NULL) {
            struct peer_control_out *out = control->outs;
            control->outs = out->next;
            free(out);
        }
        control->closed(control->ctx);
    }
}

static void send_status(struct peer_control *control,
                        struct peer_link *link,
                        enum peer_status_kind kind,
                        uint64_t number)
{
    struct peer_status status = {.kind = kind};
    control->events->describe(control->ctx, link->node_id, &status);
    status.kind = kind;
    status.number = number;
    peer_link_send(link, &status);
}

/* ---- Connections that this node dials ---- */

static void on_out_received(struct peer_link *link, const struct peer_status *status)
{
    struct peer_control_out *out = link->owner;
    struct peer_control *control = out->control;
    if (status->kind != PEER_STATUS_RESPONSE || status->number != out->number) {
        return; /* a stale response, whose round-trip time is unknown */
    }
    out->responded_ms = now_ms(control);
    out->is_asking = false;
    control->events->on_status(control->ctx, out->node_id, status,
                               (int64_t)(out->responded_ms - out->asked_ms));
}

static void on_timer(uv_timer_t *timer);

static void on_out_ended(struct peer_link *link)
{
    struct peer_control_out *out = link->owner;
    struct peer_control *control = out->control;
    out->link = NULL;
    if (!control->is_closing) {
        out->quick_tries = PEER_CONTROL_QUICK_TRIES;
        uv_timer_start(&out->timer, on_timer, 0, control->period_ms);
    }
    release_ref(control);
}

/* The connection has just ended, and dialing again has failed with [error]. */
static void try_quickly(struct peer_control_out *out, int error)
{
    struct peer_control *control = out->control;
    /* A refused connection shows that nothing listens any more. A timeout may be only a slow
     * network, and is left to the election timer. */
    if (error == UV_ECONNREFUSED) {
        out->quick_tries = 0;
        control->events->died(control->ctx, out->node_id);
    } else {
        out->quick_tries--;
        uv_timer_start(&out->timer, on_timer, PEER_CONTROL_QUICK_MS, control->period_ms);
    }
}

static void request_status(struct peer_control_out *out)
{
    out->asked_ms = now_ms(out->control);
    out->is_asking = true;
    out->number = ++out->control->last_request;
    send_status(out->control, out->link, PEER_STATUS_REQUEST, out->number);
}

static void on_dialed(void *ctx, const struct handshake_result *result)
{
    struct peer_control_out *out = ctx;
    struct peer_control *control = out->control;
    out->dial = NULL;
    if (!control->is_closing) {
        control->events->dialed(control->ctx, out->node_id, result);
    }
    if (result->socket != NULL && control->is_closing) {
        peer_socket_close(result->socket);
    } else if (result->socket != NULL) {
        out->link = peer_link_start(result->socket, out->node_id, result->leftover, on_out_received,
                                    on_out_ended, out);
        control->open_count++;
        out->boot_id = result->peer.boot_id;
        out->responded_ms = now_ms(control);
        out->quick_tries = 0;
        request_status(out);
    } else if (!control->is_closing && out->quick_tries > 0) {
        try_quickly(out, result->error);
    }
    release_ref(control);
}

static void dial(struct peer_control_out *out)
{
    struct peer_control *control = out->control;
    struct dial_target target;
    if (control->events->find(control->ctx, out->node_id, &target)) {
        out->dial =
            dial_start(control->loop, &target, HELLO_CONTROL, control->self, on_dialed, out);
        control->open_count++;
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct peer_control_out *out = timer->data;
    if (out->link == NULL) {
        if (out->dial == NULL) {
            dial(out);
        }
        return;
    }
    if (now_ms(out->control) - out->responded_ms > PEER_CONTROL_SILENCE_MS) {
        peer_link_stop(out->link); /* on_out_ended() then dials again */
    } else {
        request_status(out);
    }
}

static struct peer_control_out *find_out(const struct peer_control *control, uint64_t node_id)
{
    struct peer_control_out *out = control->outs;
    while (out != NULL && out->node_id != node_id) {
        out = out->next;
    }
    return out;
}

void peer_control_add(struct peer_control *control, uint64_t node_id)
{
    if (find_out(control, node_id) != NULL) {
        return;
    }
    struct peer_control_out *out = memory_alloc(sizeof *out);
    *out = (struct peer_control_out){.next = control->outs, .control = control, .node_id = node_id};
    control->outs = out;
    ensure(uv_timer_init(control->loop, &out->timer) == 0);
    control->open_count++;
    out->timer.data = out;
    uv_timer_start(&out->timer, on_timer, 0, control->period_ms);
}

static bool is_connected(const struct peer_control_out *out)
{
    return out != NULL && out->link != NULL && !out->link->is_over;
}

void peer_control_request_status(struct peer_control *control, uint64_t node_id)
{
    struct peer_control_out *out = find_out(control, node_id);
    if (is_connected(out) && !out->is_asking) {
        request_status(out);
    }
}

static bool is_fresh(const struct peer_control_out *out)
{
    return is_connected(out) && now_ms(out->control) - out->responded_ms <= PEER_CONTROL_FRESH_MS;
}

uint64_t peer_control_boot_id(const struct peer_control *control, uint64_t node_id)
{
    const struct peer_control_out *out = find_out(control, node_id);
    return is_fresh(out) ? out->boot_id : 0;
}

void peer_control_resolve(const struct peer_control *control, struct dial_target *target)
{
    const struct peer_control_out *out = find_out(control, target->node_id);
    struct sockaddr_storage address;
    int len = sizeof address;
    if (is_fresh(out) &&
        uv_tcp_getpeername(&out->link->socket->tcp, (struct sockaddr *)&address, &len) == 0) {
        target->resolved = address;
    }
}

/* ---- Connections that others have dialed ---- */

static void on_in_received(struct peer_link *link, const struct peer_status *status)
{
    struct peer_control *control = link->owner;
    if (status->kind != PEER_STATUS_REQUEST) {
        peer_link_stop(link);
        return;
    }
    control->events->on_status(control->ctx, link->node_id, status, -1);
    send_status(control, link, PEER_STATUS_RESPONSE, status->number);
}

static void on_in_ended(struct peer_link *link)
{
    struct peer_control *control = link->owner;
    LIST_REMOVE(link, entry);
    release_ref(control);
}

void peer_control_accept(struct peer_control *control, const struct handshake_result *result)
{
    if (control->is_closing) {
        peer_socket_close(result->socket);
        return;
    }
    struct peer_link *old;
    LIST_FOREACH (old, &control->inbound, entry) {
        if (old->node_id == result->peer.node_id) {
            peer_link_stop(old);
        }
    }
    struct peer_link *link = peer_link_start(result->socket, result->peer.node_id, result->leftover,
                                             on_in_received, on_in_ended, control);
    LIST_INSERT_HEAD(&control->inbound, link, entry);
    control->open_count++;

    /* The peer is evidently up, so dial it now instead of in the next period. */
    peer_control_add(control, link->node_id);
    struct peer_control_out *out = find_out(control, link->node_id);
    if (out->link == NULL && out->dial == NULL) {
        uv_timer_start(&out->timer, on_timer, 0, control->period_ms);
    }
}

/* ---- Lifecycle ---- */

void peer_control_start(struct peer_control *control)
{
    control->outs = NULL;
    LIST_INIT(&control->inbound);
    control->is_closing = false;
    control->open_count = 1; /* the control itself, until it is closed */
    control->period_ms = PEER_CONTROL_FAST_PERIOD_MS;
}

void peer_control_set_period(struct peer_control *control, uint64_t period_ms)
{
    control->period_ms = period_ms;
    for (struct peer_control_out *out = control->outs; out != NULL; out = out->next) {
        uv_timer_start(&out->timer, on_timer, 0, period_ms);
    }
}

static void revalidate(const struct peer_control *control, struct peer_link *link)
{
    if (link != NULL &&
        !security_params_are_current(&link->socket->params, control->self->security)) {
        peer_link_stop(link);
    }
}

void peer_control_revalidate(struct peer_control *control)
{
    for (struct peer_control_out *out = control->outs; out != NULL; out = out->next) {
        revalidate(control, out->link);
    }
    struct peer_link *link;
    LIST_FOREACH (link, &control->inbound, entry) {
        revalidate(control, link);
    }
}

void peer_control_close_inbound(struct peer_control *control)
{
    struct peer_link *link;
    LIST_FOREACH (link, &control->inbound, entry) {
        peer_link_stop(link);
    }
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct peer_control_out *out = timer->data;
    release_ref(out->control);
}

void peer_control_close(struct peer_control *control, void (*closed)(void *ctx))
{
    control->is_closing = true;
    control->closed = closed;
    for (struct peer_control_out *out = control->outs; out != NULL; out = out->next) {
        uv_close((uv_handle_t *)&out->timer, on_timer_closed);
        if (out->dial != NULL) {
            dial_cancel(out->dial);
        }
        if (out->link != NULL) {
            peer_link_stop(out->link);
        }
    }
    peer_control_close_inbound(control);
    release_ref(control);
}
