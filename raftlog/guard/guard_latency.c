/* Removes delays in libraft that slow down failover and the propagation of the commit index. */
#include "raftlog/guard/guard_rules.h"

/* The delay before this node campaigns. libraft waits one to two election timeouts at random, to
 * detect failure and avoid split votes. Here the leader is known to be dead, so followers campaign
 * in id order, far enough apart for the first to win. */
static raft_time delay_ms(const struct guard *guard, raft_id dead)
{
    const struct raft *raft = guard->raft;
    raft_time rank = 0;
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        bool may_campaign = server->role == RAFT_VOTER && server->id != dead;
        if (may_campaign && server->id < raft->id) {
            rank++;
        }
    }
    return rank * raft->election_timeout / GUARD_ELECTION_STAGGER_DIVISOR;
}

void guard_leader_died(struct guard *guard, raft_id id)
{
    struct raft *raft = guard->raft;
    if (guard->is_closing || guard->is_rejoining) {
        return;
    }
    bool is_our_leader =
        raft->state == RAFT_FOLLOWER && raft->follower_state.current_leader.id == id;
    if (id == 0 || !is_our_leader) {
        return;
    }
    guard->counts[GUARD_EARLY_ELECTION]++;
    /* A follower grants no vote as long as it has a leader. (libraft frees the address.) */
    raft->follower_state.current_leader.id = 0;
    raft_time left_ms = delay_ms(guard, id);
    unsigned timeout_ms = raft->follower_state.randomized_election_timeout;
    raft_time now_ms = raft->io->time(raft->io);
    /* libraft has no call to start an election, so its timer is backdated to expire in
     * [left_ms]. */
    if (left_ms < timeout_ms && now_ms + left_ms > timeout_ms) {
        raft_time start_ms = now_ms + left_ms - timeout_ms;
        if (start_ms < raft->election_timer_start) {
            raft->election_timer_start = start_ms;
        }
    }
    guard_poll(guard);
}

/* A follower that lacks entries rejects a new leader's first AppendEntries. libraft would retry a
 * heartbeat interval later while clients wait; resetting last_send makes it retry immediately. Each
 * retry moves back in the log, so this terminates. */
void guard_latency_probe(struct guard *guard, const struct raft_message *message)
{
    struct raft *raft = guard->raft;
    if (message->append_entries_result.rejected == 0 || !guard_has(guard, GUARD_QUICK_PROBE)) {
        return;
    }
    bool is_new_leader = raft->state == RAFT_LEADER && !guard_is_serving(guard);
    if (!is_new_leader) {
        return;
    }
    for (unsigned i = 0; i < raft->configuration.n; i++) {
        struct raft_progress *progress = &raft->leader_state.progress[i];
        if (raft->configuration.servers[i].id == message->server_id &&
            progress->state == GUARD_PROGRESS_PROBE) {
            progress->last_send = 0;
        }
    }
}

/* Extra ticks are harmless, because libraft reads the clock. */
void guard_latency_tick(struct guard *guard)
{
    if (guard_epoch_tick(guard)) {
        guard->tick(guard->io);
        guard_poll(guard);
    }
}

/* libraft sends the commit index only with the next entry or heartbeat. Resetting last_send and
 * ticking forces a heartbeat. */
void guard_broadcast_commit(struct guard *guard)
{
    struct raft *raft = guard->raft;
    uint32_t unsent = guard->commit_unsent;
    guard->commit_unsent = 0;
    if (guard->is_closing || !guard_is_serving(guard)) {
        return;
    }
    bool is_due = false;
    for (unsigned i = 0; i < raft->configuration.n && i < GUARD_HELD_ACKS_MAX; i++) {
        struct raft_progress *progress = &raft->leader_state.progress[i];
        uint32_t bit = UINT32_C(1) << i;
        if ((unsent & bit) == 0 || raft->configuration.servers[i].id == raft->id) {
            continue;
        }
        if (progress->state != GUARD_PROGRESS_PIPELINE) {
            continue;
        }
        if (progress->match_index < raft->commit_index) {
            guard->commit_unsent |= bit; /* it could not apply the entry yet */
        } else {
            progress->last_send = 0;
            is_due = true;
        }
    }
    if (is_due) {
        guard_latency_tick(guard);
    }
}
