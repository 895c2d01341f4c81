/* Estimates how stale this node's state is, from the Raft messages that it receives. */
#include "raftlog/guard/guard_rules.h"

static bool has_applied_reported(const struct guard *guard)
{
    return guard->raft->last_applied >= guard->reported_commit;
}

/* Once a leader's commit index is applied, the state is current as of when that index arrived. */
static void update_current_time(struct guard *guard)
{
    const struct raft *raft = guard->raft;
    if (!has_applied_reported(guard)) {
        return;
    }
    /* A new leader's commit index may be far too low, until an entry of its own term commits. */
    if (guard_verified_term_at(&raft->log, raft->last_applied) == guard->reported_term) {
        guard->current_ms = guard->reported_ms;
    }
}

static void on_append(struct guard *guard, const struct raft_append_entries *append)
{
    /* A message that was cut has a lower commit index than its sender. */
    if (append->term < guard->raft->current_term || guard->is_handling_cut) {
        return;
    }
    update_current_time(guard);

    /* A commit index is kept until it is applied. Under steady load this node might never reach the
     * latest one. */
    if (has_applied_reported(guard)) {
        guard->reported_commit = append->leader_commit;
        guard->reported_term = append->term;
        guard->reported_ms = guard->io->time(guard->io);
    }
}

static void on_response(struct guard *guard, const struct raft_message *message)
{
    const struct raft *raft = guard->raft;
    if (!guard_leads_in(guard, message->append_entries_result.term)) {
        return;
    }
    for (unsigned i = 0; i < raft->configuration.n && i < GUARD_HELD_ACKS_MAX; i++) {
        if (raft->configuration.servers[i].id == message->server_id) {
            guard->responded_ms[i] = guard->io->time(guard->io);
        }
    }
}

void guard_lag_on_message(struct guard *guard, const struct raft_message *message)
{
    if (message->type == RAFT_IO_APPEND_ENTRIES) {
        on_append(guard, &message->append_entries);
    } else if (message->type == RAFT_IO_APPEND_ENTRIES_RESULT) {
        on_response(guard, message);
    }
}

static bool has_majority_since(const struct guard *guard, raft_time since_ms)
{
    const struct raft *raft = guard->raft;
    unsigned voters = 0;
    unsigned responded = 0;
    for (unsigned i = 0; i < raft->configuration.n && i < GUARD_HELD_ACKS_MAX; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        if (server->role != RAFT_VOTER) {
            continue;
        }
        voters++;
        if (server->id == raft->id || guard->responded_ms[i] >= since_ms) {
            responded++;
        }
    }
    return 2 * responded > voters;
}

raft_time guard_lag_ms(struct guard *guard)
{
    raft_time now_ms = guard->io->time(guard->io);
    update_current_time(guard);
    if (guard->apply_budget.committed > guard->raft->commit_index) {
        return now_ms - guard->current_ms; /* G13 (apply budget): even a leader is stale */
    }

    /* A leader was current at the latest time since which a majority has responded to it. A single
     * voter always is. */
    raft_time current_ms = has_majority_since(guard, now_ms) ? now_ms : guard->current_ms;
    for (unsigned i = 0; i < GUARD_HELD_ACKS_MAX; i++) {
        if (guard->responded_ms[i] > current_ms &&
            has_majority_since(guard, guard->responded_ms[i])) {
            current_ms = guard->responded_ms[i];
        }
    }
    return now_ms - current_ms;
}
