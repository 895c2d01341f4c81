#include "raftlog/membership/epoch_close.h"

#include <inttypes.h>

#include "raftlog/membership/members.h"
#include "raftlog/network.h"
#include "raftlog/raftlog_state.h"

bool raftlog_epoch_close_may_begin(const struct raftlog *log)
{
    if (!log->is_started || !guard_is_serving(&log->guard)) {
        return false;
    }
    bool is_transferring = log->leader_transfer.is_active || log->raft.transfer != NULL;
    return !is_transferring && !log->epoch_close.is_active;
}

void raftlog_epoch_close_begin(struct raftlog *log, const struct config_epoch *next)
{
    uint64_t now_ms = uv_now(log->loop);
    char ids[CONFIG_EPOCH_IDS_TEXT_BYTES];
    if (!raftlog_epoch_close_may_begin(log) || now_ms < log->epoch_close.backoff_until_ms) {
        return;
    }
    log->epoch_close = (struct epoch_close){.is_active = true, .next = *next, .began_ms = now_ms};
    report_log(&log->report, RAFTLOG_INFO,
               "raftlog_config_epoch_closing config_epoch=%" PRIu64 " next_nodes=%s",
               log->epoch.number, config_epoch_format_ids(next, ids));
    /* is_ready() needs a new response from each node, and writes are paused until then. */
    raftlog_network_broadcast_status(log);
}

/* Whether libraft's match index for the peer refers to the disk that the peer has now. */
static bool has_same_disk(const struct raftlog *log, const struct peer *peer)
{
    if (peer->disk == 0) {
        return false;
    }
    bool is_member = config_epoch_find(&log->epoch, peer->id) != NULL;
    if (is_member) {
        return peer->join_state == HELLO_VOTER;
    }
    return peer->served_boot_id == peer->boot_id;
}

/* Whether the node runs, and the disk that it has now holds all that is committed. libraft's match
 * index alone could stem from a process that has since died or lost its disk, so the node must also
 * have responded to a status request since the close began. */
static bool is_ready(const struct raftlog *log, uint64_t id)
{
    const struct peer *peer = raftlog_members_find(log, id);
    if (peer == NULL) {
        return id == log->options.node_id;
    }
    if (!has_same_disk(log, peer) || peer->epoch != log->epoch.number) {
        return false;
    }
    bool has_responded = peer->alive_at_ms >= log->epoch_close.began_ms;
    return has_responded && guard_epoch_match(&log->guard, id) >= log->raft.commit_index;
}

/* What a node has said in this epoch is newer than the epoch's record. */
static struct config_epoch_node describe(const struct raftlog *log, uint64_t id)
{
    const struct peer *peer = raftlog_members_find(log, id);
    const struct config_epoch_node *listed = config_epoch_find(&log->epoch, id);
    if (id == log->options.node_id) {
        const struct raftlog_peer *self = options_self(&log->options);
        return (struct config_epoch_node){
            id, log->disk, config_epoch_address_of(span_from_cstr(self->host), self->port)};
    }
    bool has_reported = peer != NULL && peer->is_known;
    if (has_reported && peer->epoch == log->epoch.number) {
        return (struct config_epoch_node){id, peer->disk, peer->address};
    }
    return listed != NULL ? *listed : (struct config_epoch_node){.id = id};
}

static void submit(struct raftlog *log, uint64_t first_candidate)
{
    struct config_epoch *next = &log->epoch_close.next;
    struct buf record = BUF_EMPTY;
    next->number = log->epoch.number + 1;
    next->base_index = log->raft.commit_index;
    next->base_term = log->raft.current_term;
    next->first_candidate = first_candidate;
    for (size_t i = 0; i < next->count; i++) {
        next->nodes[i] = describe(log, next->nodes[i].id);
    }
    config_epoch_inherit(next, &log->epoch);
    config_epoch_encode(next, &record);
    log->epoch_close.is_submitted = true;
    raftlog_submission_close_epoch(log, buf_span(&record));
    buf_close(&record);
}

static void give_up(struct raftlog *log, size_t ready)
{
    log->epoch_close.is_active = false;
    uint64_t backoff_ms = (uint64_t)EPOCH_CLOSE_BACKOFF_TIMEOUTS * log->options.election_timeout_ms;
    log->epoch_close.backoff_until_ms = uv_now(log->loop) + backoff_ms;
    report_log(&log->report, RAFTLOG_WARN,
               "raftlog_config_epoch_close_failed config_epoch=%" PRIu64
               " ready=%zu of=%zu: too few nodes of the next epoch "
               "have stored the whole log in time; nothing was changed",
               log->epoch.number, ready, log->epoch_close.next.count);
}

void raftlog_epoch_close_poll(struct raftlog *log)
{
    struct epoch_close *epoch_close = &log->epoch_close;
    bool is_waiting = epoch_close->is_active && !epoch_close->is_submitted;
    if (!is_waiting || !guard_is_serving(&log->guard)) {
        return;
    }
    /* The base must be the last entry that is ever acknowledged in this epoch. */
    if (log->submission.is_in_flight || log->submission.queue.count > 0) {
        return;
    }

    size_t ready = 0;
    uint64_t first_candidate = 0;
    for (size_t i = 0; i < epoch_close->next.count; i++) {
        uint64_t id = epoch_close->next.nodes[i].id;
        if (!is_ready(log, id)) {
            continue;
        }
        ready++;
        /* This node is preferred, so that the leader changes only if it is removed. */
        if (first_candidate == 0 || id == log->options.node_id) {
            first_candidate = id;
        }
    }

    /* The old and new voters need not overlap, so Raft's election rule does not carry committed
     * entries over. A majority of the new voters must have them before the old ones stop: R23
     * (configuration epochs). */
    if (2 * ready > epoch_close->next.count) {
        submit(log, first_candidate);
    } else if (epoch_close->due_ms == 0) {
        /* The wait is limited, because the leader rejects all proposals meanwhile. */
        epoch_close->due_ms = uv_now(log->loop) + log->options.election_timeout_ms;
    } else if (uv_now(log->loop) > epoch_close->due_ms) {
        give_up(log, ready);
    }
}

/* A new disk votes only in a new epoch, whose terms are above any in which the lost disk voted. */
void raftlog_epoch_close_tick(struct raftlog *log)
{
    if (log->epoch.number == 0) {
        return; /* it lists no disks */
    }
    for (size_t i = 0; i < log->peers.count; i++) {
        const struct peer *peer = &log->peers.items[i];
        bool is_in_epoch = raftlog_members_is_up(log, peer) && peer->epoch == log->epoch.number;
        if (is_in_epoch && !config_epoch_has_voter(&log->epoch, peer->id, peer->disk)) {
            raftlog_epoch_close_begin(log, &log->epoch);
        }
    }
}
