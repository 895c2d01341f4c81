/* Determines whether this node's state is recent enough to serve reads, like ReadIndex (Raft
 * thesis, section 6.4) but without the leader's confirmation round (confirmation.h).
 *
 * A follower requests the leader's last index. The leader has every committed entry, so a follower
 * that has applied this index has everything acknowledged before the request. A new leader may
 * still be writing entries of earlier terms, so the last applied entry must also be of the current
 * term. */
#include "raftlog/raftlog_state.h"
#include "rpc/base/minmax.h"

enum { CURRENT_ELECTION_TIMEOUTS = 10 };

/* Whether [index] is applied, and also an entry of the current term. */
static bool has_applied(const struct raft *raft, raft_index index)
{
    return raft->last_applied >= index &&
           guard_verified_term_at(&raft->log, raft->last_applied) == raft->current_term;
}

static void complete_if_applied(struct raftlog *log)
{
    const struct raft *raft = &log->raft;
    struct read_index *read_index = &log->read_index;
    if (read_index->term == raft->current_term && has_applied(raft, read_index->last_index)) {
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

static void advance_read_index(struct raftlog *log, const struct peer *leader, uint64_t since_ms)
{
    bool is_of_term = leader->reported_term == log->raft.current_term;
    /* Completing the old target first makes room for the next, which may be applied already. */
    complete_if_applied(log);
    if (is_of_term) {
        set_target(log, leader);
        complete_if_applied(log);
    }

    /* Only the response to a later request covers all that was acknowledged by [since_ms]. */
    if (leader->alive_at_ms <= since_ms || !is_of_term) {
        peer_control_request_status(&log->control, leader->id);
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
        advance_read_index(log, leader, since_ms);
    }
    return log->read_index.current_ms > since_ms;
}

void raftlog_read_index_poll(struct raftlog *log)
{
    if (log->has_been_current) {
        return;
    }
    /* Under a steady load, a follower is always a little behind. */
    uint64_t now_ms = uv_now(log->loop);
    uint64_t slack_ms = (uint64_t)log->options.election_timeout_ms * CURRENT_ELECTION_TIMEOUTS;
    log->has_been_current = raftlog_is_current(log, now_ms - min(now_ms, slack_ms));
}

bool raftlog_has_been_current(const struct raftlog *log)
{
    return log->has_been_current;
}

/* Takes the catch-up target from the leader's hello or status. AppendEntries will not do, because
 * libraft may have queued it while this node was down. False: no target is known yet. */
static bool find_target(struct raftlog *log)
{
    if (log->reported_term == log->raft.current_term) {
        return true;
    }
    const struct peer *leader = peers_find(&log->peers, log->guard.leader_id);
    bool has_reported = leader != NULL && leader->is_known;
    if (!has_reported || leader->term != log->raft.current_term) {
        return false;
    }
    log->reported_term = leader->term;
    log->reported_last = leader->last_index;
    return true;
}

static bool check_caught_up(struct raftlog *log)
{
    if (log->raft.state != RAFT_FOLLOWER) {
        return guard_is_serving(&log->guard);
    }
    if (!find_target(log)) {
        return false;
    }
    return has_applied(&log->raft, log->reported_last);
}

bool raftlog_has_caught_up(struct raftlog *log)
{
    if (!log->has_caught_up && log->is_started) {
        log->has_caught_up = check_caught_up(log);
    }
    return log->has_caught_up;
}

int64_t raftlog_lag_ms(struct raftlog *log)
{
    return (int64_t)guard_lag_ms(&log->guard);
}
