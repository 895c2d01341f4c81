/* Estimates how stale this node's state is, from the Raft messages that it receives. */
#include "raftlog/guard/guard_rules.h"

/* A new leader's commit index may be far too low, until it has applied an entry of its own term. */
static bool has_applied_reported(struct guard *guard)
{
    const struct raft *raft = guard->raft;
    bool has = raft->last_applied >= guard->reported_commit;
    if (has && guard_verified_term_at(&raft->log, raft->last_applied) == guard->reported_term) {
        guard->current_ms = guard->reported_ms;
    }
    return has;
}

void guard_lag_on_message(struct guard *guard, const struct raft_message *message)
{
    const struct raft *raft = guard->raft;
    if (message->type == RAFT_IO_APPEND_ENTRIES) {
        /* A message that was cut has a lower commit index than its sender. */
        if (message->append_entries.term >= raft->current_term && !guard->is_handling_cut &&
            has_applied_reported(guard)) {
            guard->reported_commit = message->append_entries.leader_commit;
            guard->reported_term = message->append_entries.term;
            guard->reported_ms = guard->io->time(guard->io);
        }
    } else if (message->type == RAFT_IO_APPEND_ENTRIES_RESULT && raft->state == RAFT_LEADER &&
               message->append_entries_result.term == raft->current_term) {
        for (unsigned i = 0; i < raft->configuration.n && i < GUARD_HELD_ACKS_MAX; i++) {
            if (raft->configuration.servers[i].id == message->server_id) {
                guard->responded_ms[i] = guard->io->time(guard->io);
            }
        }
    }
}

static bool has_majority_since(const struct guard *guard, raft_time since_ms)
{
    const struct raft *raft = guard->raft;
    int balance = 0;
    for (unsigned i = 0; i < raft->configuration.n && i < GUARD_HELD_ACKS_MAX; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        if (server->role == RAFT_VOTER) {
            balance += server->id == raft->id || guard->responded_ms[i] >= since_ms ? 1 : -1;
        }
    }
    return balance > 0;
}

raft_time guard_lag_ms(struct guard *guard)
{
    raft_time now_ms = guard->io->time(guard->io);
    has_applied_reported(guard);
    if (guard->apply_budget.committed > guard->raft->commit_index) {
        return now_ms - guard->current_ms; /* G13 (apply budget): even a leader is stale */
    }
    raft_time current_ms = has_majority_since(guard, now_ms) ? now_ms : guard->current_ms;
    for (unsigned i = 0; i < GUARD_HELD_ACKS_MAX; i++) {
        if (guard->responded_ms[i] > current_ms &&
            has_majority_since(guard, guard->responded_ms[i])) {
            current_ms = guard->responded_ms[i];
        }
    }
    return now_ms - current_ms;
}
