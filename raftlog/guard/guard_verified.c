/* G3 (clamped acknowledgements): a follower acknowledges only what it has stored and knows to be
 * its leader's. libraft acknowledges all that it has stored, also entries of an earlier leader that
 * the present one has not compared with its own (S1, unverified acknowledgement), and the leader
 * counts them as copies. */
#include "raftlog/guard/guard_rules.h"
#include "rpc/base/minmax.h"

static void advance_verified(struct guard *guard, raft_index upto)
{
    /* A match with one leader's log says nothing about the next leader's. */
    if (guard->verified_term != guard->raft->current_term) {
        guard->verified_term = guard->raft->current_term;
        guard->verified = 0;
    }
    if (upto > guard->verified) {
        guard->verified = upto;
    }
}

void guard_verified_update(struct guard *guard, const struct raft_append_entries *message)
{
    raft_index upto = message->prev_log_index + message->n_entries;
    advance_verified(guard, upto);
    /* G8 (rejoin): how far is there to catch up? Only a message that was not shortened (G10, cut
     * messages) reaches to the end of the leader's log. */
    if (guard->is_rejoining && !guard->is_handling_cut) {
        guard->rejoin_target = max(guard->rejoin_target, upto);
    }
}

/* The highest index that an acknowledgement may name now: it is stored, and either committed, so
 * that every later leader has it too, or confirmed by the leader of this very term. */
static raft_index limit_of(const struct guard *guard)
{
    raft_index limit = guard->raft->commit_index;
    if (guard->verified_term == guard->raft->current_term && guard->verified > limit) {
        limit = guard->verified;
    }
    return min(limit, guard->raft->last_stored);
}

/* (libraft's own function for this is not exported.) */
raft_term guard_verified_term_at(const struct raft_log *log, raft_index index)
{
    if (index == log->snapshot.last_index) {
        return log->snapshot.last_term;
    }
    if (log->size == 0) {
        return 0;
    }
    size_t count = (log->back + log->size - log->front) % log->size; /* in the ring buffer */
    if (index <= log->offset || index > log->offset + count) {
        return 0;
    }
    return guard_entry_at(log, index)->term;
}

/* libraft responds with "I have all of this" to a snapshot if it has an entry at the snapshot's
 * last index. Only if that has the snapshot's term is our log up to there the leader's (S6,
 * snapshot acknowledgement). That must count as confirmed: else this node could acknowledge no more
 * than it knows to be committed, and its leader would send it the same snapshot forever. */
static void record_snapshot(struct guard *guard, const struct raft_install_snapshot *message)
{
    if (guard_has(guard, GUARD_KNOWN_SNAP) &&
        guard_verified_term_at(&guard->raft->log, message->last_index) == message->last_term) {
        advance_verified(guard, message->last_index);
    }
}

void guard_verified_force_install(const struct guard *guard, struct raft_install_snapshot *message)
{
    /* The snapshot is committed, so an entry of another term at its last index never will be. The
     * log must be discarded (Raft paper, figure 13), which libraft does only for a lower term. */
    raft_term local_term = guard_verified_term_at(&guard->raft->log, message->last_index);
    if (local_term > message->last_term) {
        message->last_term = local_term + 1;
    }
}

void guard_verified_restore_term(struct guard *guard, struct raft_snapshot *snapshot)
{
    /* libraft has copied the term to these two places, and has not used either yet. */
    raft_term term = guard->handling->install_snapshot.last_term;
    snapshot->term = term;
    guard->raft->log.snapshot.last_term = term;
}

void guard_verified_clamp(struct guard *guard, struct raft_append_entries_result *ack)
{
    /* Without a message as its cause, the acknowledgement is for a write that has completed. The
     * three cases have separate flags and counters, so that tests can disable each. */
    const struct raft_message *cause = guard->handling;
    unsigned rule = GUARD_CLAMP_ASYNC;
    enum guard_count count = GUARD_CLAMPED_LATE;
    if (cause != NULL && cause->type == RAFT_IO_APPEND_ENTRIES) {
        rule = GUARD_CLAMP_SYNC;
        count = GUARD_CLAMPED;
        guard_verified_update(guard, &cause->append_entries);
    } else if (cause != NULL && cause->type == RAFT_IO_INSTALL_SNAPSHOT) {
        rule = GUARD_CLAMP_SNAP;
        count = GUARD_CLAMPED_SNAPSHOT;
        record_snapshot(guard, &cause->install_snapshot);
    }
    raft_index limit = limit_of(guard);
    if (guard_has(guard, rule) && ack->last_log_index > limit) {
        ack->last_log_index = limit;
        guard->counts[count]++;
    }
}
