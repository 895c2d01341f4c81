#include "raftlog/peer/peer_transport.h"

#include "raftlog/peer/peer_receiver.h"
#include "raftlog/peer/peer_sender.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

/* One for each node that has been dialed, until the transport closes. */
struct transport_outbound {
    LIST_ENTRY(transport_outbound) link;
    struct peer_transport *transport;
    uint64_t node_id;
    struct peer_sender sender;
    struct dial *dial; /* NULL: none is running */
    uv_timer_t retry;
    bool awaits_retry;
};

struct transport_inbound {
    LIST_ENTRY(transport_inbound) link;
    struct peer_transport *transport;
    uint64_t node_id;
    struct security_params params;
    struct peer_receiver *receiver;
};

static void maybe_closed(struct peer_transport *transport)
{
    bool is_idle = LIST_EMPTY(&transport->outbound) && LIST_EMPTY(&transport->inbound);
    if (transport->is_closing && is_idle) {
        transport->closed(&transport->raft);
    }
}

/* ---- Outbound connections ---- */

static void dial_if_needed(struct transport_outbound *out);

static void on_retry(uv_timer_t *timer)
{
    struct transport_outbound *out = timer->data;
    out->awaits_retry = false;
    dial_if_needed(out);
}

static void on_dialed(void *ctx, const struct handshake_result *result)
{
    struct transport_outbound *out = ctx;
    struct peer_transport *transport = out->transport;
    transport->dialed(transport->ctx, out->node_id, result);
    out->dial = NULL;
    if (result->socket != NULL) {
        peer_sender_attach(&out->sender, result->socket);
        return;
    }
    peer_sender_keep_only_votes(&out->sender);
    out->awaits_retry = true;
    uv_timer_start(&out->retry, on_retry, PEER_TRANSPORT_RETRY_MS, 0);
}

static void dial_if_needed(struct transport_outbound *out)
{
    if (out->sender.socket != NULL || out->dial != NULL || out->awaits_retry) {
        return;
    }
    struct peer_transport *transport = out->transport;
    struct dial_target target;
    if (!transport->find(transport->ctx, out->node_id, &target)) {
        peer_sender_drop(&out->sender, "the node has no address");
        return;
    }
    out->dial = dial_start(transport->loop, &target, HELLO_RAFT, transport->self, on_dialed, out);
}

static void on_sender_ended(void *ctx, const char *reason)
{
    const struct transport_outbound *out = ctx;
    struct peer_transport *transport = out->transport;
    if (!transport->is_closing) {
        transport->ended(transport->ctx, out->node_id, PEER_MESSAGE_OK, reason);
    }
}

static void on_retry_closed(uv_handle_t *timer)
{
    struct transport_outbound *out = timer->data;
    struct peer_transport *transport = out->transport;
    LIST_REMOVE(out, link);
    free(out);
    maybe_closed(transport);
}

static void on_sender_closed(void *ctx)
{
    struct transport_outbound *out = ctx;
    uv_close((uv_handle_t *)&out->retry, on_retry_closed);
}

static struct transport_outbound *find_outbound(const struct peer_transport *transport,
                                                uint64_t node_id)
{
    struct transport_outbound *out;
    LIST_FOREACH (out, &transport->outbound, link) {
        if (out->node_id == node_id) {
            return out;
        }
    }
    return NULL;
}

static struct transport_outbound *find_or_add_outbound(struct peer_transport *transport,
                                                       uint64_t node_id)
{
    static const struct peer_sender_events events = {on_sender_ended, on_sender_closed};
    struct transport_outbound *out = find_outbound(transport, node_id);
    if (out == NULL) {
        out = memory_new(sizeof *out);
        *out = (struct transport_outbound){.transport = transport, .node_id = node_id};
        peer_sender_init(&out->sender, transport->loop, &events, out);
        ensure(uv_timer_init(transport->loop, &out->retry) == 0);
        out->retry.data = out;
        LIST_INSERT_HEAD(&transport->outbound, out, link);
    }
    return out;
}

int peer_transport_send(struct peer_transport *transport,
                        struct raft_io_send *request,
                        const struct raft_message *message,
                        raft_io_send_cb cb)
{
    if (transport->is_closing) {
        return RAFT_NOCONNECTION;
    }
    struct transport_outbound *out = find_or_add_outbound(transport, message->server_id);
    peer_sender_send(&out->sender, request, message, cb);
    dial_if_needed(out);
    return 0;
}

void peer_transport_connect(struct peer_transport *transport, uint64_t node_id)
{
    ensure(!transport->is_closing);
    dial_if_needed(find_or_add_outbound(transport, node_id));
}

void peer_transport_disconnect(struct peer_transport *transport,
                               uint64_t node_id,
                               const char *reason)
{
    struct transport_outbound *out = find_outbound(transport, node_id);
    if (out != NULL && out->sender.socket != NULL) {
        peer_sender_drop(&out->sender, reason);
    }
}

/* ---- Inbound connections ---- */

static void on_received(void *ctx, struct raft_message *message)
{
    const struct transport_inbound *in = ctx;
    in->transport->receive(in->transport->io, message);
}

static void on_receiver_ended(void *ctx, enum peer_message_error error, const char *reason)
{
    struct transport_inbound *in = ctx;
    struct peer_transport *transport = in->transport;
    LIST_REMOVE(in, link);
    if (!transport->is_closing) {
        transport->ended(transport->ctx, in->node_id, error, reason);
    }
    free(in);
    maybe_closed(transport);
}

void peer_transport_accept(struct peer_transport *transport, const struct handshake_result *result)
{
    static const struct peer_receiver_events events = {on_received, on_receiver_ended};
    if (transport->is_closing || transport->receive == NULL) {
        peer_socket_close(result->socket); /* we have not started yet: the peer tries again */
        return;
    }
    uint64_t node_id = result->peer.node_id;
    struct transport_inbound *old;
    LIST_FOREACH (old, &transport->inbound, link) {
        if (old->node_id == node_id) {
            peer_receiver_stop(old->receiver, "replaced by a newer connection");
        }
    }

    struct transport_inbound *in = memory_new(sizeof *in);
    *in = (struct transport_inbound){
        .transport = transport, .node_id = node_id, .params = result->socket->params};
    struct peer_message_sender sender = {node_id, transport->configuration};
    in->receiver = peer_receiver_start(result->socket, sender, result->leftover, &events, in);
    LIST_INSERT_HEAD(&transport->inbound, in, link);
}

void peer_transport_revalidate(struct peer_transport *transport)
{
    struct transport_inbound *in;
    LIST_FOREACH (in, &transport->inbound, link) {
        if (!security_params_are_current(&in->params, transport->self->security)) {
            peer_receiver_stop(in->receiver, "the security settings changed");
        }
    }
}

/* ---- Lifecycle ---- */

static int on_init(struct raft_uv_transport *raft, raft_id id, const char *address)
{
    (void)raft;
    (void)id;
    (void)address;
    return 0;
}

static int on_listen(struct raft_uv_transport *raft, raft_uv_accept_cb accept)
{
    (void)raft;
    (void)accept;
    return 0;
}

static void on_close(struct raft_uv_transport *raft, raft_uv_transport_close_cb closed)
{
    struct peer_transport *transport = raft->impl;
    transport->is_closing = true;
    transport->closed = closed;
    struct transport_outbound *out;
    LIST_FOREACH (out, &transport->outbound, link) {
        if (out->dial != NULL) {
            dial_cancel(out->dial); /* this starts the retry timer, so it comes first */
        }
        uv_timer_stop(&out->retry);
        peer_sender_close(&out->sender);
    }
    struct transport_inbound *in;
    LIST_FOREACH (in, &transport->inbound, link) {
        peer_receiver_stop(in->receiver, "closing");
    }
    maybe_closed(transport);
}

void peer_transport_init(struct peer_transport *transport)
{
    transport->receive = NULL;
    LIST_INIT(&transport->outbound);
    LIST_INIT(&transport->inbound);
    transport->is_closing = false;
    transport->raft = (struct raft_uv_transport){
        .impl = transport, .init = on_init, .listen = on_listen, .close = on_close};
}

void peer_transport_start(struct peer_transport *transport,
                          struct raft_io *io,
                          raft_io_recv_cb receive)
{
    transport->io = io;
    transport->receive = receive;
}
