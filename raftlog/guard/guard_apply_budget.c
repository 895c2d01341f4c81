/* G13 (apply budget): spreads a backlog of committed entries over several loop iterations. libraft
 * would apply all of it in one call and block the loop.
 *
 * When the budget is spent, the guard lowers libraft's commit index to the current entry. This is
 * safe because a node may learn of a commit arbitrarily late. In the next iteration a synthetic
 * message raises the commit index again. */
#include "raftlog/guard/guard_rules.h"

/* The index of another voter that has the leader's whole log, or configuration.n if none has. */
static unsigned find_matching_voter(const struct raft *raft)
{
    unsigned at = 0;
    for (; at < raft->configuration.n; at++) {
        const struct raft_server *server = &raft->configuration.servers[at];
        bool is_other_voter = server->id != raft->id && server->role == RAFT_VOTER;
        if (is_other_voter && raft->leader_state.progress[at].match_index == raft->last_stored) {
            break;
        }
    }
    return at;
}

/* Whether a synthetic message could raise the commit index again. */
static bool can_repeat(const struct guard *guard)
{
    const struct raft *raft = guard->raft;
    if (raft->state != RAFT_LEADER) {
        return raft->state == RAFT_FOLLOWER;
    }
    /* An active leader has no backlog. A single node has no acknowledgement to replay. */
    return !guard_is_serving(guard) && find_matching_voter(raft) < raft->configuration.n;
}

static size_t bytes_at(const struct raft *raft, raft_index index)
{
    const struct raft_entry *entry = guard_entry_at(&raft->log, index);
    return entry->type == RAFT_COMMAND ? entry->buf.len : 0;
}

void guard_apply_budget_charge(struct guard *guard, size_t cost)
{
    struct raft *raft = guard->raft;
    struct guard_apply_budget *apply_budget = &guard->apply_budget;
    raft_index index = raft->last_applied + 1; /* of the entry that is being applied */
    if (index <= apply_budget->committed) {
        apply_budget->backlog_bytes -= bytes_at(raft, index);
    } else {
        apply_budget->committed = index;
        apply_budget->backlog_bytes = 0;
    }
    apply_budget->spent += cost;

    bool has_more = index < raft->commit_index;
    bool is_spent = apply_budget->spent >= apply_budget->cost_max;
    if (!has_more || !is_spent || !can_repeat(guard)) {
        return;
    }

    /* Record the true commit index before libraft's is lowered. */
    while (apply_budget->committed < raft->commit_index) {
        apply_budget->committed++;
        apply_budget->backlog_bytes += bytes_at(raft, apply_budget->committed);
    }
    /* A larger backlog is applied regardless of the budget, which bounds its memory. */
    if (apply_budget->backlog_bytes <= apply_budget->backlog_bytes_max) {
        raft->commit_index = index;
        guard->counts[GUARD_APPLY_DEFERRED]++;
    }
}

/* Injects a heartbeat with the commit index. It must not reset the election timer or get a
 * response. */
static void repeat_to_follower(struct guard *guard)
{
    struct raft *raft = guard->raft;
    const char *address = raft->follower_state.current_leader.address;
    /* A previous index of 0 passes the consistency check on any log. The commit index is one that
     * this node has already accepted, and committed entries are never replaced. */
    struct raft_message heartbeat = {
        .type = RAFT_IO_APPEND_ENTRIES,
        .server_id = raft->follower_state.current_leader.id,
        .server_address = address != NULL ? address : "",
        .append_entries = {.term = raft->current_term,
                           .leader_commit = guard->apply_budget.committed}};
    raft_time heard_ms = raft->election_timer_start;
    guard->apply_budget.drops_responses = true;
    guard->recv(guard->io, &heartbeat);
    guard->apply_budget.drops_responses = false;
    raft->election_timer_start = heard_ms;
}

/* Replays a follower's last acknowledgement so that libraft recomputes the commit index. It must
 * not count as contact, or a partitioned leader would step down late. */
static void repeat_to_leader(struct guard *guard)
{
    struct raft *raft = guard->raft;
    unsigned at = find_matching_voter(raft);
    struct raft_message ack = {
        .type = RAFT_IO_APPEND_ENTRIES_RESULT,
        .server_id = raft->configuration.servers[at].id,
        .server_address = "",
        .append_entries_result = {.term = raft->current_term, .last_log_index = raft->last_stored}};
    bool was_heard = raft->leader_state.progress[at].recent_recv;
    /* libraft ignores an acknowledgement that does not raise the match index. */
    raft->leader_state.progress[at].match_index--;
    guard->recv(guard->io, &ack);
    if (raft->state == RAFT_LEADER) {
        raft->leader_state.progress[at].recent_recv = was_heard;
    }
}

static bool has_backlog(const struct guard *guard)
{
    if (guard->is_ending || guard->is_closing) {
        return false;
    }
    return guard->apply_budget.committed > guard->raft->last_applied && can_repeat(guard);
}

bool guard_apply_budget_poll(struct guard *guard)
{
    if (guard->apply_budget.spent < guard->apply_budget.cost_max && has_backlog(guard)) {
        if (guard->raft->state == RAFT_LEADER) {
            repeat_to_leader(guard);
        } else {
            repeat_to_follower(guard);
        }
        guard_poll(guard);
    }

    /* If nothing could be applied in this iteration, the loop must block instead of spinning. */
    bool has_moved = guard->apply_budget.spent > 0;
    guard->apply_budget.spent = 0;
    return has_moved && has_backlog(guard);
}
