#include "raftlog/peer/peer_transport.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftlog/peer/dial.h"
#include "raftlog/peer/peer_socket.h"
#include "rpc/base/memory.h"

struct transport_dial {
    LIST_ENTRY(transport_dial) link;
    struct peer_transport *transport;
    struct raft_uv_connect *request;
    uint64_t node_id;
    struct dial *dial;
};

struct transport_pump {
    LIST_ENTRY(transport_pump) link;
    struct peer_transport *transport;
    uint64_t node_id;
    struct security_params params;
    struct peer_pump *pump;
};

static void maybe_closed(struct peer_transport *transport)
{
    bool awaits_close = transport->is_closing && transport->closed != NULL;
    bool is_idle = LIST_EMPTY(&transport->dials) && LIST_EMPTY(&transport->pumps);
    if (awaits_close && is_idle) {
        raft_uv_transport_close_cb closed = transport->closed;
        transport->closed = NULL;
        closed(&transport->raft);
    }
}

static int on_init(struct raft_uv_transport *raft, raft_id id, const char *address)
{
    (void)raft;
    (void)id;
    (void)address;
    return 0;
}

static int on_listen(struct raft_uv_transport *raft, raft_uv_accept_cb accept)
{
    struct peer_transport *transport = raft->impl;
    transport->accept = accept;
    return 0;
}

static void on_pump_ended(void *ctx,
                          uint64_t peer_id,
                          enum peer_message_error error,
                          const char *reason)
{
    struct transport_pump *pump = ctx;
    struct peer_transport *transport = pump->transport;
    LIST_REMOVE(pump, link);
    if (!transport->is_closing) {
        transport->ended(transport->ctx, peer_id, error, reason);
    }
    free(pump);
    maybe_closed(transport);
}

/* Takes ownership of result->socket, and ends an older pump of the same peer and direction. Returns
 * libraft's end, or NULL. */
static uv_stream_t *start_pump(struct peer_transport *transport,
                               const struct handshake_result *result)
{
    uint64_t node_id = result->peer.node_id;
    struct security_params params = result->socket->params;
    struct transport_pump *old;
    LIST_FOREACH (old, &transport->pumps, link) {
        if (old->node_id == node_id && old->params.role == params.role) {
            peer_pump_stop(old->pump, "replaced by a newer connection");
        }
    }
    struct transport_pump *pump = memory_new(sizeof *pump);
    *pump = (struct transport_pump){.transport = transport, .node_id = node_id, .params = params};
    uv_stream_t *far = NULL;
    pump->pump = peer_pump_start(result->socket, node_id, transport->configuration,
                                 result->leftover, &far, on_pump_ended, pump);
    if (pump->pump == NULL) {
        free(pump);
        transport->ended(transport->ctx, node_id, PEER_MESSAGE_OK, "out of file descriptors");
        return NULL;
    }
    LIST_INSERT_HEAD(&transport->pumps, pump, link);
    return far;
}

static void on_dialed(void *ctx, const struct handshake_result *result)
{
    struct transport_dial *dial = ctx;
    struct peer_transport *transport = dial->transport;
    LIST_REMOVE(dial, link);
    transport->dialed(transport->ctx, dial->node_id, result);
    uv_stream_t *stream = NULL;
    if (result->socket != NULL) {
        /* Inbound messages always need a pump, which validates them: N1 (trusted messages).
         * Outbound ones need it only for TLS. */
        if (result->socket->params.protection == RAFTLOG_PLAIN) {
            stream = peer_socket_stream(result->socket);
        } else {
            stream = start_pump(transport, result);
        }
    }

    int status = 0;
    if (stream == NULL) {
        status = result->error == UV_ECANCELED ? RAFT_CANCELED : RAFT_NOCONNECTION;
    }
    dial->request->cb(dial->request, stream, status);
    free(dial);
    maybe_closed(transport);
}

static int on_connect(struct raft_uv_transport *raft,
                      struct raft_uv_connect *request,
                      raft_id id,
                      const char *address,
                      raft_uv_connect_cb cb)
{
    (void)address;
    struct peer_transport *transport = raft->impl;
    struct dial_target target;
    if (!transport->find(transport->ctx, id, &target)) {
        return RAFT_NOCONNECTION;
    }
    struct transport_dial *dial = memory_new(sizeof *dial);
    *dial = (struct transport_dial){.transport = transport, .request = request, .node_id = id};
    LIST_INSERT_HEAD(&transport->dials, dial, link);
    request->cb = cb;
    dial->dial = dial_start(transport->loop, &target, HELLO_RAFT, transport->self, on_dialed, dial);
    return 0;
}

void peer_transport_accept(struct peer_transport *transport, const struct handshake_result *result)
{
    if (transport->is_closing || transport->accept == NULL) {
        peer_socket_close(result->socket); /* we have not started yet: the peer tries again */
        return;
    }
    uint64_t node_id = result->peer.node_id;
    uv_stream_t *far = start_pump(transport, result);
    if (far != NULL) {
        char address[24];
        snprintf(address, sizeof address, "%" PRIu64, node_id);
        transport->accept(&transport->raft, node_id, address, far);
    }
}

void peer_transport_revalidate(struct peer_transport *transport)
{
    struct transport_pump *pump;
    LIST_FOREACH (pump, &transport->pumps, link) {
        if (pump->params.role == HELLO_ACCEPTOR &&
            !security_params_are_current(&pump->params, transport->self->security)) {
            peer_pump_stop(pump->pump, "the security settings changed");
        }
    }
}

static void on_close(struct raft_uv_transport *raft, raft_uv_transport_close_cb closed)
{
    struct peer_transport *transport = raft->impl;
    transport->is_closing = true;
    transport->closed = closed;
    for (struct transport_dial *dial = LIST_FIRST(&transport->dials); dial != NULL;) {
        struct transport_dial *next = LIST_NEXT(dial, link);
        dial_cancel(dial->dial); /* unlinks and frees it */
        dial = next;
    }
    struct transport_pump *pump;
    LIST_FOREACH (pump, &transport->pumps, link) {
        peer_pump_stop(pump->pump, "closing");
    }
    maybe_closed(transport);
}

void peer_transport_init(struct peer_transport *transport)
{
    transport->accept = NULL;
    LIST_INIT(&transport->dials);
    LIST_INIT(&transport->pumps);
    transport->closed = NULL;
    transport->is_closing = false;
    transport->raft = (struct raft_uv_transport){.impl = transport,
                                                 .init = on_init,
                                                 .listen = on_listen,
                                                 .connect = on_connect,
                                                 .close = on_close};
}
