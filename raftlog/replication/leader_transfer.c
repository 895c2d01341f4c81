#include "raftlog/replication/leader_transfer.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftlog/membership/members.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/memory.h"

/* The timeout of a transfer to a specific node, and the backoff after a failure, both in election
 * timeouts. The backoff is needed because a transfer blocks proposals. */
enum { TRANSFER_TIMEOUTS = 2, BACKOFF_TIMEOUTS = 10 };

static void finish(struct raftlog *log, bool transferred)
{
    struct leader_transfer *leader_transfer = &log->leader_transfer;
    leader_transfer->is_active = false;
    if (!transferred) {
        leader_transfer->backoff_until_ms =
            uv_now(log->loop) + (uint64_t)BACKOFF_TIMEOUTS * log->options.election_timeout_ms;
    }
    report_log(&log->report, RAFTLOG_INFO, "raftlog_leader_transfer transferred=%d leader=%llu",
               transferred, log->guard.leader_id);
    if (leader_transfer->done != NULL) {
        leader_transfer->done(leader_transfer->ctx, transferred);
    }
}

bool raftlog_is_peer_active(const struct raftlog *log, uint64_t node_id)
{
    const struct peer *peer = raftlog_members_find(log, node_id);
    return peer != NULL && peers_is_active(peer, uv_now(log->loop));
}

/* Whether this node could lead. One that is rejoining does not campaign, and one whose disk is
 * nearly full would hand leadership back. */
static bool is_eligible(const struct raftlog *log, const struct peer *peer)
{
    return peer->join_state == HELLO_VOTER && !peer->is_disk_low &&
           peers_is_active(peer, uv_now(log->loop));
}

bool raftlog_leader_transfer_is_possible(const struct raftlog *log)
{
    for (size_t i = 0; i < log->peers.count; i++) {
        if (is_eligible(log, &log->peers.items[i])) {
            return true;
        }
    }
    return false;
}

/* The most up-to-date eligible node other than [except], or 0. */
static uint64_t choose(const struct raftlog *log, uint64_t except)
{
    const struct raft *raft = &log->raft;
    uint64_t best_id = 0;
    raft_index best_index = 0;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_progress *progress = &raft->leader_state.progress[i];
        uint64_t id = raft->configuration.servers[i].id;
        const struct peer *peer = peers_find(&log->peers, id);
        if (peer == NULL || id == except || !is_eligible(log, peer)) {
            continue;
        }
        if (best_id == 0 || progress->match_index > best_index) {
            best_id = id;
            best_index = progress->match_index;
        }
    }
    return best_id;
}

static void on_library_done(struct raft_transfer *request)
{
    struct raftlog *log = request->data;
    log->leader_transfer.is_requested = false;
}

static void ask_next(struct raftlog *log)
{
    struct leader_transfer *leader_transfer = &log->leader_transfer;
    uint64_t id = leader_transfer->transferee_id != 0 ? leader_transfer->transferee_id
                                                      : choose(log, leader_transfer->tried_id);
    if (id == 0) {
        id = choose(log, 0);
    }
    leader_transfer->next_try_ms = uv_now(log->loop) + log->options.heartbeat_ms;
    if (id == 0) {
        return;
    }
    struct leader_transfer_request *request = memory_new(sizeof *request);
    request->next = leader_transfer->requests;
    leader_transfer->requests = request;
    request->request.data = log;
    leader_transfer->tried_id = id;
    leader_transfer->is_requested = true;
    int rv = raft_transfer(&log->raft, &request->request, id, on_library_done);
    if (rv != 0) {
        leader_transfer->is_requested = false;
        report_log(&log->report, RAFTLOG_WARN,
                   "raftlog_leader_transfer_rejected node=%" PRIu64 " error='%s'", id,
                   raft_strerror(rv));
    }
}

void raftlog_leader_transfer_poll(struct raftlog *log)
{
    struct leader_transfer *leader_transfer = &log->leader_transfer;
    if (!leader_transfer->is_active) {
        return;
    }
    guard_poll(&log->guard);
    uint64_t now_ms = uv_now(log->loop);
    bool is_leader = log->raft.state == RAFT_LEADER;
    /* libraft's callback does not tell success from a timeout, so the new leader is the
     * evidence. */
    if (!is_leader && log->guard.leader_id != 0) {
        finish(log, true);
        return;
    }
    if (now_ms >= leader_transfer->deadline_ms) {
        finish(log, false);
        return;
    }
    /* libraft accepts no entries during a transfer. Accepted proposals are therefore committed
     * first, or a planned restart would fail them. */
    bool has_work = log->submission.is_in_flight || log->submission.queue.count > 0 ||
                    log->epoch_close.is_active || log->guard.is_ending;
    if (is_leader && !leader_transfer->is_requested && !has_work && log->raft.transfer == NULL &&
        now_ms >= leader_transfer->next_try_ms) {
        ask_next(log);
    }
}

static void begin(struct raftlog *log, uint64_t transferee_id, unsigned timeout_ms)
{
    struct leader_transfer *leader_transfer = &log->leader_transfer;
    leader_transfer->is_active = true;
    leader_transfer->deadline_ms = uv_now(log->loop) + timeout_ms;
    leader_transfer->next_try_ms = 0;
    leader_transfer->transferee_id = transferee_id;
    leader_transfer->tried_id = 0;
    leader_transfer->done = NULL;
    report_log(&log->report, RAFTLOG_INFO, "raftlog_leader_transfer_begun timeout_ms=%u",
               timeout_ms);
}

void raftlog_transfer(struct raftlog *log,
                      unsigned timeout_ms,
                      void (*done)(void *ctx, bool transferred),
                      void *ctx)
{
    struct leader_transfer *leader_transfer = &log->leader_transfer;
    if (!log->is_started || log->raft.state != RAFT_LEADER || log->peers.count == 0 ||
        (leader_transfer->is_active && leader_transfer->transferee_id == 0)) {
        if (done != NULL) {
            done(ctx, false);
        }
        return;
    }
    begin(log, 0, timeout_ms); /* supersedes a transfer to a specific node */
    leader_transfer->done = done;
    leader_transfer->ctx = ctx;
    raftlog_leader_transfer_poll(log);
}

enum raftlog_outcome raftlog_transfer_to(struct raftlog *log,
                                         uint64_t node_id,
                                         char *message,
                                         size_t message_len)
{
    const struct peer *peer = peers_find(&log->peers, node_id);
    enum raftlog_outcome outcome = RAFTLOG_REJECTED;
    const char *text;
    if (!raftlog_epoch_close_may_begin(log)) {
        outcome = RAFTLOG_PENDING;
        text = "is waiting for a change that is in progress";
    } else if (node_id == log->options.node_id) {
        outcome = RAFTLOG_DONE;
        text = "leads";
    } else if (peer == NULL) {
        text = "does not belong to the cluster. Add it, or choose another one";
    } else if (peer->is_down) {
        text = "is down. Start it, or choose another one";
    } else if (peer->is_disk_low) {
        text = "has a disk that is nearly full. Free up space, or choose another one";
    } else {
        outcome = RAFTLOG_PENDING;
        text = "becomes the leader when it has the whole log";
        if (uv_now(log->loop) >= log->leader_transfer.backoff_until_ms && is_eligible(log, peer) &&
            raftlog_members_keeps_up(log, node_id)) {
            begin(log, node_id, TRANSFER_TIMEOUTS * log->options.election_timeout_ms);
        }
    }
    snprintf(message, message_len, "Node %" PRIu64 " %s.", node_id, text);
    return outcome;
}

void raftlog_leader_transfer_close(struct raftlog *log)
{
    while (log->leader_transfer.requests != NULL) {
        struct leader_transfer_request *request = log->leader_transfer.requests;
        log->leader_transfer.requests = request->next;
        free(request);
    }
}
