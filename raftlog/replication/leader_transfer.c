#include "raftlog/replication/leader_transfer.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftlog/descriptors.h"
#include "raftlog/membership/members.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"

/* The timeout of a transfer after which this node keeps running, and the backoff after a failure,
 * both in election timeouts. The backoff is needed because a transfer blocks proposals. */
enum { TRANSFER_TIMEOUTS = 2, BACKOFF_TIMEOUTS = 10 };

/* Other nodes whose disks have stalled too must be this many times faster than a leader that gives
 * way. With disks that are equally slow on average, one of them is always the slowest. */
enum { FASTER_TIMES = 3 };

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

static bool is_up(const struct raftlog *log, const struct peer *peer)
{
    return !peer->is_down && peers_is_active(peer, uv_now(log->loop));
}

static enum leader_fitness fitness_of(bool lacks_resources,
                                      const struct disk_stall *disk_stall,
                                      enum peer_status_mtu mtu)
{
    if (lacks_resources) {
        return LEADER_UNFIT;
    }
    if (mtu == PEER_STATUS_MTU_BLACK_HOLE) {
        return LEADER_LOSES_PACKETS;
    }
    if (disk_stall->is_active) {
        return LEADER_STALLED;
    }
    return mtu == PEER_STATUS_MTU_OK ? LEADER_FIT : LEADER_UNPROVEN;
}

static enum leader_fitness own_fitness(const struct raftlog *log)
{
    bool lacks_resources = log->is_disk_low || raftlog_descriptors_are_exhausted(log);
    return fitness_of(lacks_resources, &log->disk_stall, raftlog_mtu_probe_verdict(log));
}

/* Whether a majority without this node could hold an election, with disks that have recently taken
 * [wait_max_ms] at most. */
static bool others_can_elect(const struct raftlog *log, uint32_t wait_max_ms)
{
    size_t able = 0;
    for (size_t i = 0; i < log->peers.count; i++) {
        const struct peer *peer = &log->peers.items[i];
        bool can_vote = peer->join_state == HELLO_VOTER && !peer->lacks_descriptors;
        bool is_quick = disk_stall_to_report(&peer->disk_stall).recent_ms <= wait_max_ms;
        if (is_up(log, peer) && can_vote && is_quick) {
            able++;
        }
    }
    return 2 * able > log->peers.count + 1;
}

/* Whether this leader's disk alone keeps the cluster from committing. A majority without it has
 * had the entry for a while, and has no comparable stall. */
static bool is_outpaced(const struct raftlog *log)
{
    uint32_t behind_ms = guard_disk_outpaced_ms(&log->guard);
    if (behind_ms < raftlog_disk_stall_threshold_ms(log)) {
        return false;
    }
    return others_can_elect(log, behind_ms / FASTER_TIMES);
}

static enum leader_fitness peer_fitness(const struct raftlog *log, const struct peer *peer)
{
    uint64_t now_ms = uv_now(log->loop);
    /* A node that is rejoining does not campaign. */
    if (peer->join_state != HELLO_VOTER || !peers_is_active(peer, now_ms)) {
        return LEADER_UNFIT;
    }
    bool lacks_resources = peer->is_disk_low || peer->lacks_descriptors;
    enum leader_fitness fitness = fitness_of(lacks_resources, &peer->disk_stall, peer->mtu);
    /* An old report may be from before a fault that affects all nodes. */
    bool is_report_old = now_ms - peer->alive_at_ms > PEER_CONTROL_FRESH_MS;
    return is_report_old ? min(fitness, LEADER_UNPROVEN) : fitness;
}

/* The most up-to-date node other than [except] that has [fitness_min], or 0. */
static uint64_t choose(const struct raftlog *log, enum leader_fitness fitness_min, uint64_t except)
{
    const struct raft *raft = &log->raft;
    uint64_t best_id = 0;
    raft_index best_index = 0;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_progress *progress = &raft->leader_state.progress[i];
        uint64_t id = raft->configuration.servers[i].id;
        const struct peer *peer = peers_find(&log->peers, id);
        if (peer == NULL || id == except || peer_fitness(log, peer) < fitness_min) {
            continue;
        }
        if (best_id == 0 || progress->match_index > best_index) {
            best_id = id;
            best_index = progress->match_index;
        }
    }
    return best_id;
}

/* The node to ask next, or 0. The attempts alternate, since the last node may be unable to win. */
static uint64_t choose_next(const struct raftlog *log)
{
    const struct leader_transfer *leader_transfer = &log->leader_transfer;
    if (leader_transfer->transferee_id != 0) {
        return leader_transfer->transferee_id;
    }
    /* An impaired node would hand leadership on, so it is the last resort. */
    enum leader_fitness preferred = max(leader_transfer->fitness_min, LEADER_UNPROVEN);
    uint64_t id = choose(log, preferred, leader_transfer->tried_id);
    if (id == 0) {
        id = choose(log, leader_transfer->fitness_min, leader_transfer->tried_id);
    }
    if (id == 0) {
        id = choose(log, leader_transfer->fitness_min, 0);
    }
    return id;
}

static void on_library_done(struct raft_transfer *request)
{
    struct raftlog *log = request->data;
    struct leader_transfer *leader_transfer = &log->leader_transfer;
    leader_transfer->is_requested = false;
    /* Before the next attempt, the status tells whether this one has begun an election. */
    if (log->has_control && !log->is_closing) {
        peer_control_request_status(&log->control, leader_transfer->tried_id);
    }
    leader_transfer->next_try_ms = uv_now(log->loop) + log->options.heartbeat_ms;
}

static void ask_next(struct raftlog *log)
{
    struct leader_transfer *leader_transfer = &log->leader_transfer;
    uint64_t id = choose_next(log);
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

/* A candidate is silent while it saves its term: G16 (hard state first). With slow disks that
 * outlasts an attempt, and a second candidate would split the vote. */
static bool is_election_under_way(const struct raftlog *log)
{
    for (size_t i = 0; i < log->peers.count; i++) {
        const struct peer *peer = &log->peers.items[i];
        if (is_up(log, peer) && peer->term > log->raft.current_term) {
            return true;
        }
    }
    return false;
}

static bool may_ask(const struct raftlog *log, uint64_t now_ms)
{
    if (log->guard.is_ending || is_election_under_way(log)) {
        return false;
    }
    /* libraft accepts no entries during a transfer. Accepted proposals are therefore committed
     * first, or a planned restart would fail them. A stalled leader leaves that to its
     * successor. */
    bool has_proposals = log->submission.is_in_flight || log->submission.queue.count > 0;
    bool has_work = has_proposals || log->epoch_close.is_active;
    if (has_work && !is_outpaced(log)) {
        return false;
    }
    bool is_asking = log->leader_transfer.is_requested || log->raft.transfer != NULL;
    return !is_asking && now_ms >= log->leader_transfer.next_try_ms;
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
    if (is_leader && may_ask(log, now_ms)) {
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
    leader_transfer->fitness_min = LEADER_ANY_SUCCESSOR;
    leader_transfer->tried_id = 0;
    leader_transfer->done = NULL;
    report_log(&log->report, RAFTLOG_INFO, "raftlog_leader_transfer_begun timeout_ms=%u",
               timeout_ms);
}

/* Begins a transfer if a voter has [fitness_min]. */
static void give_way(struct raftlog *log, enum leader_fitness fitness_min)
{
    if (choose(log, fitness_min, 0) != 0) {
        begin(log, 0, TRANSFER_TIMEOUTS * log->options.election_timeout_ms);
        log->leader_transfer.fitness_min = fitness_min;
    }
}

void raftlog_leader_transfer_tick(struct raftlog *log)
{
    enum leader_fitness fitness = own_fitness(log);
    log->guard.is_impaired = fitness < LEADER_UNPROVEN;
    bool is_leader = log->is_started && log->raft.state == RAFT_LEADER;
    if (!is_leader || log->leader_transfer.is_active) {
        return;
    }
    /* Without descriptors, a node cannot save its vote. It had better serve the clients it has. */
    if (raftlog_descriptors_are_exhausted(log) && !others_can_elect(log, UINT32_MAX)) {
        return;
    }
    /* Such a leader is of no use anyway, so it needs no backoff, and any successor will do. */
    if (fitness == LEADER_UNFIT || is_outpaced(log)) {
        give_way(log, LEADER_ANY_SUCCESSOR);
        return;
    }
    /* One that loses packets still serves, and all nodes may have its fault without knowing yet. It
     * needs a successor whose probes pass. */
    bool may_retry = uv_now(log->loop) >= log->leader_transfer.backoff_until_ms;
    if (fitness == LEADER_LOSES_PACKETS && may_retry) {
        give_way(log, LEADER_FIT);
    }
}

void raftlog_transfer(struct raftlog *log,
                      unsigned timeout_ms,
                      void (*done)(void *ctx, bool transferred),
                      void *ctx)
{
    struct leader_transfer *leader_transfer = &log->leader_transfer;
    bool can_transfer = log->is_started && log->raft.state == RAFT_LEADER && log->peers.count > 0;
    bool is_awaited_already = leader_transfer->is_active && leader_transfer->done != NULL;
    if (!can_transfer || is_awaited_already) {
        if (done != NULL) {
            done(ctx, false);
        }
        return;
    }
    begin(log, 0, timeout_ms); /* supersedes that of an operator or an impaired leader */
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
    } else if (peer->lacks_descriptors) {
        text = "has run out of file descriptors. Raise its limit, or choose another one";
    } else if (peer->mtu == PEER_STATUS_MTU_BLACK_HOLE && own_fitness(log) == LEADER_FIT) {
        /* Such a peer can still lead, so this counts against it only if this node is known to do
         * better. The same holds for a stalled disk. */
        text = "loses large packets. Correct its MTU, or choose another one";
    } else if (peer->disk_stall.is_active && !log->disk_stall.is_active) {
        outcome = RAFTLOG_PENDING;
        text = "has a stalled disk, and becomes the leader when that has recovered";
    } else if (guard_disk_wait_ms(&log->guard) >= raftlog_disk_stall_threshold_ms(log)) {
        outcome = RAFTLOG_PENDING;
        text = "is waiting for the present leader, whose disk is stalled";
    } else {
        outcome = RAFTLOG_PENDING;
        text = "becomes the leader when it has the whole log";
        bool is_ready =
            peer_fitness(log, peer) != LEADER_UNFIT && raftlog_members_keeps_up(log, node_id);
        if (is_ready && uv_now(log->loop) >= log->leader_transfer.backoff_until_ms) {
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
