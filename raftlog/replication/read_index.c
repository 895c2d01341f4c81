/* Determines whether this node's state is recent enough to serve reads, like ReadIndex (Raft
 * thesis, section 6.4) but without the leader's confirmation round.
 *
 * A follower requests the leader's last index. The leader has every committed entry, so a follower
 * that has applied this index has everything acknowledged before the request. A new leader may
 * still be writing entries of earlier terms, so the last applied entry must also be of the current
 * term. */
#include "raftlog/raftlog_state.h"

static void complete_if_applied(struct raftlog *log)
{
    const struct raft *raft = &log->raft;
    struct read_index *read_index = &log->read_index;
    if (read_index->term == raft->current_term && raft->last_applied >= read_index->last_index &&
        guard_verified_term_at(&raft->log, raft->last_applied) == raft->current_term) {
        read_index->current_ms = read_index->asked_ms;
    }
}

/* A target stays until it is reached, or a busy leader would always be ahead. */
static void set_target(struct raftlog *log, const struct peer *leader)
{
    struct read_index *read_index = &log->read_index;
    bool is_done =
        read_index->current_ms == read_index->asked_ms || read_index->term != leader->reported_term;
    if (is_done && leader->alive_at_ms > read_index->current_ms) {
        read_index->asked_ms = leader->alive_at_ms;
        read_index->term = leader->reported_term;
        read_index->last_index = leader->reported_last_index;
    }
}

bool raftlog_is_current(struct raftlog *log, uint64_t since_ms)
{
    if (!log->is_started || log->is_closing) {
        return false;
    }
    /* Followers that have heard from their leader grant no vote for an election timeout (Raft
     * thesis, section 4.2.3), so within that time no other leader is expected. Unlike a read
     * barrier, this is no guarantee: it depends on clocks, and a leadership transfer or
     * guard_leader_died() permits earlier votes. */
    if (guard_is_serving(&log->guard)) {
        return guard_lag_ms(&log->guard) <= log->options.election_timeout_ms;
    }
    const struct peer *leader = peers_find(&log->peers, log->guard.leader_id);
    if (log->raft.state == RAFT_FOLLOWER && leader != NULL) {
        bool is_of_term = leader->reported_term == log->raft.current_term;
        complete_if_applied(log);
        if (is_of_term) {
            set_target(log, leader);
            complete_if_applied(log);
        }
        if (leader->alive_at_ms <= since_ms || !is_of_term) {
            peer_control_request_status(&log->control, leader->id);
        }
    }
    return log->read_index.current_ms > since_ms;
}

/* Takes the catch-up target from the leader's hello or status. AppendEntries will not do, because
 * libraft may have queued it while this node was down. False: no target is known yet. */
static bool find_target(struct raftlog *log)
{
    const struct peer *leader = peers_find(&log->peers, log->guard.leader_id);
    if (log->reported_term != log->raft.current_term && leader != NULL && leader->is_known &&
        leader->term == log->raft.current_term) {
        log->reported_term = leader->term;
        log->reported_last = leader->last_index;
    }
    return log->reported_term == log->raft.current_term;
}

static bool has_applied_all(struct raftlog *log)
{
    const struct raft *raft = &log->raft;
    return raft->state == RAFT_FOLLOWER && find_target(log) &&
           raft->last_applied >= log->reported_last &&
           guard_verified_term_at(&raft->log, raft->last_applied) == raft->current_term;
}

bool raftlog_has_caught_up(struct raftlog *log)
{
    if (!log->has_caught_up && log->is_started) {
        log->has_caught_up = guard_is_serving(&log->guard) || has_applied_all(log);
    }
    return log->has_caught_up;
}

int64_t raftlog_lag_ms(struct raftlog *log)
{
    return (int64_t)guard_lag_ms(&log->guard);
}
