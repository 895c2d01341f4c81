/* Whether this node has applied everything that was acknowledged before a given time.
 *
 * A follower asks its leader for its status. The leader's log has all that was ever committed. So
 * when the follower has applied the entry that was the leader's last one, it has all that was
 * acknowledged before it asked. As in caught_up.c, its last entry must be of that leader's term. */
#include "raftlog/internal.h"

static void settle(struct raftlog *log)
{
    const struct raft *raft = &log->raft;
    struct currency *currency = &log->currency;
    if (currency->term == raft->current_term && raft->last_applied >= currency->last_index &&
        guard_verified_term_at(&raft->log, raft->last_applied) == raft->current_term) {
        currency->current_ms = currency->asked_ms;
    }
}

/* A target stays until it is reached, or a busy leader would always be ahead. */
static void aim(struct raftlog *log, const struct peer *leader)
{
    struct currency *currency = &log->currency;
    bool is_done =
        currency->current_ms == currency->asked_ms || currency->term != leader->answered_term;
    if (is_done && leader->alive_at_ms > currency->current_ms) {
        currency->asked_ms = leader->alive_at_ms;
        currency->term = leader->answered_term;
        currency->last_index = leader->answered_last_index;
    }
}

bool raftlog_is_current(struct raftlog *log, uint64_t since_ms)
{
    if (!log->is_started || log->is_closing) {
        return false;
    }
    if (guard_is_serving(&log->guard)) {
        return guard_behind_ms(&log->guard) <= log->options.election_timeout_ms;
    }
    const struct peer *leader = peers_find(&log->peers, log->guard.leader_id);
    if (log->raft.state == RAFT_FOLLOWER && leader != NULL) {
        bool is_of_term = leader->answered_term == log->raft.current_term;
        settle(log);
        if (is_of_term) {
            aim(log, leader);
            settle(log);
        }
        if (leader->alive_at_ms <= since_ms || !is_of_term) {
            peer_control_ask(&log->control, leader->id);
        }
    }
    return log->currency.current_ms > since_ms;
}
