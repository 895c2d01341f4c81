#include "raftlog/network.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftlog/membership/members.h"
#include "raftlog/peer/peer_socket.h"
#include "raftlog/peer_exchange.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"

static_assert((int)GUARD_CHUNK_ENTRIES_MAX == (int)PEER_MESSAGE_ENTRIES_MAX &&
                  (int)GUARD_CHUNK_BYTES_MAX == (int)PEER_MESSAGE_ENTRIES_BYTES_MAX,
              "the longest AppendEntries that the guard sends must pass the receiver's checks");

/* [peer] may be NULL. */
static bool is_dialed(const struct raftlog *log, const struct peer *peer)
{
    bool has_address = peer != NULL && peer->address.port != 0;
    return has_address && raftlog_members_is_dialed(log, peer);
}

bool raftlog_network_find(void *ctx, uint64_t node_id, struct dial_target *target)
{
    struct raftlog *log = ctx;
    const struct peer *peer = raftlog_members_find(log, node_id);
    if (!is_dialed(log, peer)) {
        return false;
    }
    *target = (struct dial_target){.node_id = node_id,
                                   .host = peer->address.host,
                                   .port = peer->address.port,
                                   .bind_host = log->options.bind_host};
    if (log->has_control) {
        peer_control_resolve(&log->control, target);
    }
    return true;
}

/* A handshake that has failed, in a few words. */
struct reason {
    char text[200];
};

static const char *reason_of(const struct handshake_result *result, struct reason *reason)
{
    if (result->error != 0) {
        return uv_strerror(result->error);
    }
    const char *status = hello_status_text(result->status);
    if (result->detail == NULL) {
        return status;
    }
    snprintf(reason->text, sizeof reason->text, "%s: %s", status, result->detail);
    return reason->text;
}

/* ---- Inbound connections ---- */

static void on_accepted(void *ctx, const struct handshake_result *result)
{
    struct raftlog *log = ctx;
    raftlog_peer_exchange_on_hello(log, result);
    if (result->purpose == HELLO_CONTROL) {
        peer_control_accept(&log->control, result);
    } else if (raftlog_members_find(log, result->peer.node_id)->identity != log->epoch.identity) {
        peer_socket_close(result->socket); /* one of the two had no identity during the handshake */
    } else if (result->purpose == HELLO_CHANNEL) {
        raftlog_channel_accept(log, &log->acceptor, result);
    } else if (result->purpose == HELLO_PROBE) {
        raftlog_mtu_probe_accept(log, result);
    } else {
        peer_transport_accept(&log->transport, result);
    }
}

static const char *rejection_cause(const struct handshake_result *result)
{
    if (result->is_stalled) {
        return "the handshake did not finish; if the caller is a node, look for a lack of CPU or a "
               "pause on either node, and for lost packets";
    }
    if (result->error != 0) {
        return "the connection closed before authentication";
    }
    return hello_status_cause(result->status);
}

static void on_rejected(void *ctx, const char *from, const struct handshake_result *result)
{
    struct raftlog *log = ctx;
    struct reason reason;
    log->peers_rejected++;
    uint64_t suppressed = 0;
    if (report_limit_allows(&log->unknown_peer_logs, uv_now(log->loop), &suppressed)) {
        report_log(&log->report, RAFTLOG_WARN,
                   "raftlog_peer_rejected from=%s reason='%s' said_node=%" PRIu64
                   " more_before=%" PRIu64 ": %s",
                   from, reason_of(result, &reason), result->peer.node_id, suppressed,
                   rejection_cause(result));
    }
}

static void on_listener_failed(void *ctx, int error)
{
    struct raftlog *log = ctx;
    report_fatal(&log->report,
                 "raftlog_accept_failed error='%s': the peer port can accept no connection; raise "
                 "the limit on open files, or the system's, then restart the node",
                 uv_strerror(error));
}

/* A connection for libraft's messages has ended. */
static void on_ended(void *ctx, uint64_t node_id, enum peer_message_error error, const char *reason)
{
    struct raftlog *log = ctx;
    enum raftlog_level level = RAFTLOG_DEBUG;
    uint64_t suppressed = 0;
    if (error != PEER_MESSAGE_OK) {
        /* The peer reconnects, and may send the same invalid message again and again. */
        struct peer *peer = raftlog_members_find(log, node_id);
        struct report_limit *limit = peer != NULL ? &peer->broken : &log->unknown_peer_logs;
        if (!report_limit_allows(limit, uv_now(log->loop), &suppressed)) {
            return;
        }
        level = RAFTLOG_ERROR;
    }
    report_log(&log->report, level,
               "raftlog_peer_ended node=%" PRIu64 " reason='%s' more_before=%" PRIu64, node_id,
               reason, suppressed);
}

/* ---- Outbound connections ---- */

static void log_unreachable(struct raftlog *log,
                            struct peer *peer,
                            const struct handshake_result *result)
{
    uint64_t suppressed = 0;
    if (!report_limit_allows(&peer->unreachable, uv_now(log->loop), &suppressed)) {
        return;
    }
    const char *by = "network";
    const char *cause = "the node is down, or cannot be reached at this address";
    if (result->is_stalled) {
        by = "handshake";
        cause =
            "the connection was accepted, but its handshake did not finish; look for a lack of CPU "
            "or a pause on either node, for raftlog_peer_rejected on the other one, and for lost "
            "packets";
    }
    report_log(&log->report, RAFTLOG_WARN,
               "raftlog_peer_unreachable node=%" PRIu64
               " host=%s port=%u reason='%s' by=%s more_before=%" PRIu64 ": %s",
               peer->id, peer->address.host, (unsigned)peer->address.port,
               uv_strerror(result->error), by, suppressed, cause);
}

static void log_incompatible(struct raftlog *log,
                             struct peer *peer,
                             const struct handshake_result *result)
{
    uint64_t suppressed = 0;
    if (!report_limit_allows(&peer->rejected, uv_now(log->loop), &suppressed)) {
        return;
    }
    enum raftlog_level level = result->status == HELLO_OTHER_CLUSTER ? RAFTLOG_ERROR : RAFTLOG_WARN;
    const char *rejected_by = result->is_theirs ? "peer" : "us";
    struct reason reason;
    report_log(&log->report, level,
               "raftlog_peer_incompatible node=%" PRIu64
               " host=%s port=%u reason='%s' by=%s more_before=%" PRIu64 ": %s",
               peer->id, peer->address.host, (unsigned)peer->address.port,
               reason_of(result, &reason), rejected_by, suppressed,
               hello_status_cause(result->status));
}

static void on_dialed(void *ctx, uint64_t node_id, const struct handshake_result *result)
{
    struct raftlog *log = ctx;
    if (log->is_closing) {
        return;
    }
    if (result->socket != NULL) {
        raftlog_peer_exchange_on_hello(log, result);
        return;
    }
    struct peer *peer = raftlog_members_find(log, node_id);
    if (peer == NULL) {
        return;
    }
    bool is_member = config_epoch_find(&log->epoch, node_id) != NULL;
    if (result->error == 0) {
        log_incompatible(log, peer, result);
    } else if (is_member) { /* a removed node is expected to disappear */
        log_unreachable(log, peer, result);
    }
}

/* The next message to the peer needs a new connection. */
static void redial(struct raftlog *log, struct peer *peer, const char *reason)
{
    if (peer->connected_boot_id != 0) {
        peer->connected_boot_id = 0;
        peer_transport_disconnect(&log->transport, peer->id, reason);
    }
}

static void on_control_dialed(void *ctx, uint64_t node_id, const struct handshake_result *result)
{
    struct raftlog *log = ctx;
    on_dialed(log, node_id, result);
    struct peer *peer = raftlog_members_find(log, node_id);
    if (peer == NULL) {
        return;
    }
    if (result->socket == NULL) {
        /* In epoch 0 only its address tells a member from another process with its id. */
        bool may_move = log->epoch.number > 0 || config_epoch_find(&log->epoch, node_id) == NULL;
        peers_on_dial_failure(peer, may_move);
    } else if (peer->protection != peer->connected_params.protection) {
        redial(log, peer, "the peer's security settings changed");
    }
}

static bool find_for_library(void *ctx, uint64_t node_id, struct dial_target *target)
{
    struct raftlog *log = ctx;
    if (!raftlog_network_find(ctx, node_id, target)) {
        return false;
    }
    /* The transport dials only when it has no connection to the peer. */
    struct peer *peer = raftlog_members_find(log, node_id);
    peer->connected_boot_id = 0;
    return true;
}

static void on_library_dialed(void *ctx, uint64_t node_id, const struct handshake_result *result)
{
    struct raftlog *log = ctx;
    if (result->socket != NULL) {
        struct peer *peer = raftlog_members_admit(log, node_id);
        peer->connected_boot_id = result->peer.boot_id;
        peer->connected_params = result->socket->params;
    }
    on_dialed(ctx, node_id, result);
}

/* A machine that loses power closes no connection. After its restart, the next message on the old
 * connection would be lost, and between followers that is a vote. */
static void leave_old_process(struct raftlog *log, struct peer *peer)
{
    if (peer->connected_boot_id != peer->boot_id) {
        redial(log, peer, "the peer has restarted");
    }
}

static int send_message(struct raft_io *io,
                        struct raft_io_send *request,
                        const struct raft_message *message,
                        raft_io_send_cb cb)
{
    struct raftlog *log = raftlog_of_io(io);
    struct peer *peer = raftlog_members_find(log, message->server_id);
    if (peer == NULL) {
        return RAFT_NOCONNECTION;
    }
    leave_old_process(log, peer);
    return peer_transport_send(&log->transport, request, message, cb);
}

static int start(struct raft_io *io,
                 unsigned tick_ms,
                 raft_io_tick_cb tick,
                 raft_io_recv_cb receive)
{
    struct raftlog *log = raftlog_of_io(io);
    peer_transport_start(&log->transport, io, receive);
    return log->start(io, tick_ms, tick, receive);
}

void raftlog_network_attach(struct raftlog *log)
{
    log->start = log->io.start;
    log->io.start = start;
    log->io.send = send_message;
}

/* Followers send each other nothing until an election. Connecting in advance keeps the handshakes
 * out of the failover time. */
static void preconnect(struct raftlog *log)
{
    for (size_t i = 0; i < log->peers.count; i++) {
        struct peer *peer = &log->peers.items[i];
        bool is_reachable = peer->address.port != 0 && peers_is_active(peer, uv_now(log->loop));
        if (is_reachable && peer->id != log->guard.leader_id) {
            leave_old_process(log, peer);
            peer_transport_connect(&log->transport, peer->id);
        }
    }
}

void raftlog_network_tick(struct raftlog *log)
{
    if (log->is_started && !log->is_closing && log->raft.state == RAFT_FOLLOWER) {
        preconnect(log);
    }
}

static void on_died(void *ctx, uint64_t node_id)
{
    struct raftlog *log = ctx;
    report_log(&log->report, RAFTLOG_INFO, "raftlog_peer_died node=%" PRIu64, node_id);
    if (log->is_started) {
        guard_leader_died(&log->guard, node_id);
        guard_compaction_on_died(&log->guard, node_id);
    }
}

static const struct peer_control_events control_events = {
    .find = raftlog_network_find,
    .describe = raftlog_peer_exchange_fill_status,
    .on_status = raftlog_peer_exchange_on_status,
    .dialed = on_control_dialed,
    .died = on_died,
};

/* ---- Lifecycle ---- */

void raftlog_network_init(struct raftlog *log)
{
    log->self = (struct handshake_self){.security = &log->options.security,
                                        .timeout_ms = log->options.election_timeout_ms,
                                        .describe = raftlog_peer_exchange_fill_hello,
                                        .validate = raftlog_peer_exchange_validate,
                                        .host_of = raftlog_peer_exchange_host_of,
                                        .ctx = log};

    log->transport.loop = log->loop;
    log->transport.self = &log->self;
    log->transport.find = find_for_library;
    log->transport.dialed = on_library_dialed;
    log->transport.ended = on_ended;
    log->transport.ctx = log;
    peer_transport_init(&log->transport);

    log->listener.self = &log->self;
    log->listener.accepted = on_accepted;
    log->listener.rejected = on_rejected;
    log->listener.failed = on_listener_failed;
    log->listener.ctx = log;

    log->control.loop = log->loop;
    log->control.self = &log->self;
    log->control.events = &control_events;
    log->control.ctx = log;
}

bool raftlog_network_open(struct raftlog *log, char *message, size_t len)
{
    if (log->options.peers_count == 1) {
        return true;
    }
    const struct raftlog_peer *self = options_self(&log->options);
    int rv = peer_listener_open(&log->listener, log->loop, log->options.bind_host, self->port);
    if (rv != 0) {
        snprintf(message, len,
                 "cannot listen for the other nodes on %s port %u: %s; stop the process that uses "
                 "this port, or correct this node's address in the configuration",
                 log->options.bind_host == NULL ? "any address" : log->options.bind_host,
                 (unsigned)self->port, uv_strerror(rv));
        return false;
    }
    log->open_parts++;
    peer_control_start(&log->control);
    log->has_control = true;
    log->open_parts++;
    raftlog_network_broadcast_status(log);
    return true;
}

void raftlog_network_broadcast_status(struct raftlog *log)
{
    if (!log->has_control || log->is_closing) {
        return;
    }
    for (size_t i = 0; i < log->peers.count; i++) {
        peer_control_add(&log->control, log->peers.items[i].id);
    }
    for (size_t i = 0; i < log->learners.count; i++) {
        peer_control_add(&log->control, log->learners.items[i].id);
    }
    /* Setting the period, even to the same value, asks all nodes now. */
    peer_control_set_period(&log->control, log->control.period_ms);
}

static void revalidate_dialed(struct raftlog *log, struct peers *peers)
{
    for (size_t i = 0; i < peers->count; i++) {
        if (!security_params_are_current(&peers->items[i].connected_params,
                                         &log->options.security)) {
            redial(log, &peers->items[i], "the security settings changed");
        }
    }
}

void raftlog_set_security(struct raftlog *log, const struct raftlog_security *security)
{
    log->options.security = *security;
    ensure(options_check(&log->options) == NULL);
    if (log->has_control && !log->is_closing) {
        revalidate_dialed(log, &log->peers);
        revalidate_dialed(log, &log->learners);
        peer_transport_revalidate(&log->transport);
        peer_control_revalidate(&log->control);
        raftlog_channel_revalidate(log);
    }
}

void raftlog_set_registration(struct raftlog *log, struct span registration)
{
    ensure(registration.len <= HELLO_REGISTRATION_MAX);
    log->options.registration = registration;
    /* A registration travels only in a hello, so the peers are made to reconnect. */
    if (log->has_control) {
        peer_control_close_inbound(&log->control);
    }
}

void raftlog_network_close(struct raftlog *log, void (*closed)(void *ctx))
{
    raftlog_channel_revalidate(log); /* closes all of them, since the log is closing */
    if (log->listener.is_open) {
        peer_listener_close(&log->listener, closed);
    }
    if (log->has_control) {
        peer_control_close(&log->control, closed);
    }
}
