#include "raftlog/mtu_probe.h"

#include <string.h>

#include "raftlog/membership/members.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

/* ---- Echoing the probes of others ---- */

static void *on_accepted(void *ctx, struct raftlog_channel *channel)
{
    (void)ctx;
    return channel;
}

static bool on_probe(void *ctx, struct span probe)
{
    struct raftlog_channel *channel = ctx;
    if (probe.len > MTU_PROBE_BYTES_MAX) {
        return false;
    }
    struct buf *echo = raftlog_channel_begin(channel);
    buf_append(echo, probe.data, probe.len);
    raftlog_channel_send(channel);
    return true;
}

static void on_inbound_closed(void *ctx, bool was_connected)
{
    (void)ctx;
    (void)was_connected;
}

void raftlog_mtu_probe_accept(struct raftlog *log, const struct handshake_result *result)
{
    static const struct raftlog_channel_events events = {.received = on_probe,
                                                         .closed = on_inbound_closed};
    static const struct raftlog_channel_acceptor echo = {.accepted = on_accepted,
                                                         .events = &events};
    raftlog_channel_accept(log, &echo, result);
}

/* ---- Probing one path ---- */

static bool on_echo(void *ctx, struct span echo)
{
    struct mtu_probe_path *path = ctx;
    (void)echo;
    path->passed_ms = path->sent_ms;
    path->sent_ms = 0;
    path->awaits_echo = false;
    path->overtaken = 0;
    return true;
}

/* The kernel closes a connection whose probe is not acknowledged. The echo is still awaited then,
 * because the next connection may never get as far as a probe: certificates are large, too. */
static void on_outbound_closed(void *ctx, bool was_connected)
{
    struct mtu_probe_path *path = ctx;
    (void)was_connected;
    path->channel = NULL;
    path->sent_ms = 0;
}

static bool is_recent(uint64_t at_ms, uint64_t now_ms)
{
    return at_ms != 0 && now_ms - at_ms <= PEER_CONTROL_FRESH_MS;
}

static void send_probe(struct mtu_probe_path *path, uint64_t now_ms)
{
    size_t segment_bytes = raftlog_channel_segment_bytes(path->channel);
    if (segment_bytes == 0) {
        return; /* still connecting */
    }
    size_t len = min(segment_bytes, (size_t)MTU_PROBE_BYTES_MAX);
    struct buf *out = raftlog_channel_begin(path->channel);
    uint8_t *probe = buf_reserve(out, len);
    memset(probe, 0, len);
    out->len += len;
    raftlog_channel_send(path->channel);
    path->sent_ms = now_ms;
    if (!path->awaits_echo) {
        path->awaits_echo = true;
        path->count_from_ms = now_ms;
    }
}

static void advance_path(struct raftlog *log, struct mtu_probe_path *path, const struct peer *peer)
{
    static const struct raftlog_channel_events events = {.received = on_echo,
                                                         .closed = on_outbound_closed};
    uint64_t now_ms = uv_now(log->loop);
    if (!is_recent(peer->alive_at_ms, now_ms)) {
        /* Small packets do not pass either, which explains the missing echo. */
        path->overtaken = 0;
        return;
    }
    if (path->awaits_echo && peer->alive_at_ms >= path->count_from_ms) {
        path->overtaken++;
        path->count_from_ms = peer->alive_at_ms + 1;
    }
    if (path->channel == NULL) {
        path->channel = raftlog_channel_dial_for(log, HELLO_PROBE, peer->id, &events, path);
    } else if (path->sent_ms == 0) {
        send_probe(path, now_ms);
    }
}

/* ---- The paths to all members ---- */

/* With [node_id] 0, returns a free slot. */
static struct mtu_probe_path *find_path(struct mtu_probe *probe, uint64_t node_id)
{
    for (size_t i = 0; i < CONFIG_EPOCH_NODES_MAX; i++) {
        if (probe->paths[i].node_id == node_id) {
            return &probe->paths[i];
        }
    }
    return NULL;
}

/* A learner cannot lead, so it has no paths. */
static void follow_membership(struct raftlog *log)
{
    struct mtu_probe *probe = &log->mtu_probe;
    bool is_member = raftlog_members_has_self(log);
    for (size_t i = 0; i < CONFIG_EPOCH_NODES_MAX; i++) {
        struct mtu_probe_path *path = &probe->paths[i];
        if (is_member && peers_find(&log->peers, path->node_id) != NULL) {
            continue;
        }
        if (path->channel != NULL) {
            raftlog_channel_close(path->channel);
        }
        *path = (struct mtu_probe_path){.node_id = 0};
    }
    for (size_t i = 0; is_member && i < log->peers.count; i++) {
        uint64_t node_id = log->peers.items[i].id;
        if (find_path(probe, node_id) == NULL) {
            struct mtu_probe_path *free_slot = find_path(probe, 0);
            ensure(free_slot != NULL);
            free_slot->node_id = node_id;
        }
    }
}

/* Numbers of members. This node is among the first two. */
struct tally {
    size_t responding; /* to status requests */
    size_t passing;    /* of these, the ones that have echoed a recent probe */
    size_t dropping;   /* of these, the ones whose probe was overtaken too often */
};

static struct tally count_paths(const struct raftlog *log)
{
    uint64_t now_ms = uv_now(log->loop);
    struct tally tally = {.responding = 1, .passing = 1};
    for (size_t i = 0; i < CONFIG_EPOCH_NODES_MAX; i++) {
        const struct mtu_probe_path *path = &log->mtu_probe.paths[i];
        const struct peer *peer = peers_find(&log->peers, path->node_id);
        if (peer == NULL || !is_recent(peer->alive_at_ms, now_ms)) {
            continue;
        }
        tally.responding++;
        if (is_recent(path->passed_ms, now_ms)) {
            tally.passing++;
        } else if (path->overtaken >= MTU_PROBE_OVERTAKEN_MAX) {
            tally.dropping++;
        }
    }
    return tally;
}

/* One bad path does not say at which end the fault is. The node with the bad network is the one
 * that is left without a majority; the others still have each other. */
enum peer_status_mtu raftlog_mtu_probe_verdict(const struct raftlog *log)
{
    struct tally tally = count_paths(log);
    size_t majority = (log->peers.count + 1) / 2 + 1;
    if (tally.passing >= majority) {
        return PEER_STATUS_MTU_OK;
    }
    bool small_packets_reach_majority = tally.responding >= majority;
    bool large_packets_may_reach_majority = tally.responding - tally.dropping >= majority;
    if (small_packets_reach_majority && !large_packets_may_reach_majority) {
        return PEER_STATUS_MTU_BLACK_HOLE;
    }
    return PEER_STATUS_MTU_UNKNOWN;
}

static void log_change(struct raftlog *log)
{
    struct mtu_probe *probe = &log->mtu_probe;
    enum peer_status_mtu verdict = raftlog_mtu_probe_verdict(log);
    if (verdict == PEER_STATUS_MTU_BLACK_HOLE && !probe->has_logged_loss) {
        probe->has_logged_loss = true;
        report_log(&log->report, RAFTLOG_ERROR,
                   "raftlog_large_packets_lost peers=%zu: these nodes exchange small packets with "
                   "this one, but no full-size ones; the likely cause is an MTU that is larger "
                   "than the network's. Until it is corrected, this node does not lead if another "
                   "one can",
                   count_paths(log).dropping);
    } else if (verdict == PEER_STATUS_MTU_OK && probe->has_logged_loss) {
        probe->has_logged_loss = false;
        report_log(&log->report, RAFTLOG_INFO, "raftlog_large_packets_recovered peers=%zu",
                   count_paths(log).passing - 1);
    }
}

void raftlog_mtu_probe_tick(struct raftlog *log)
{
    if (!log->is_started || log->is_closing) {
        return;
    }
    follow_membership(log);
    for (size_t i = 0; i < CONFIG_EPOCH_NODES_MAX; i++) {
        struct mtu_probe_path *path = &log->mtu_probe.paths[i];
        if (path->node_id != 0) {
            advance_path(log, path, peers_find(&log->peers, path->node_id));
        }
    }
    log_change(log);
}
