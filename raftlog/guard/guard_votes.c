/* Filters RequestVote messages, and corrects the term in pre-vote rejections. */
#include "raftlog/guard/guard_rules.h"

bool guard_votes_reject(struct guard *guard, const struct raft_request_vote *message)
{
    const struct raft *raft = guard->raft;
    /* An election is safe because some voter of any majority has each committed entry, and rejects
     * candidates without it (Raft thesis, section 3.6.1). A node that has lost entries may be the
     * only such voter, and would no longer reject them. After a start, hold_votes covers the time
     * until the peers have reported whether this node has lost any. */
    if (guard->is_rejoining || guard->hold_votes) { /* G8 (rejoin) */
        guard->counts[GUARD_NO_VOTE]++;
        return true;
    }
    /* G5 (one vote): libraft votes once more when it is asked by the node to which leadership is
     * being handed over (S5, second vote). */
    bool is_for_our_term = !message->pre_vote && message->term == raft->current_term;
    bool has_voted_for_other = raft->voted_for != 0 && raft->voted_for != message->candidate_id;
    if (guard_has(guard, GUARD_ONE_VOTE) && is_for_our_term && has_voted_for_other) {
        guard->counts[GUARD_SECOND_VOTE]++;
        return true;
    }
    return false;
}

/* G4 (real term): libraft repeats the term of the request. The candidate, whose own term is too
 * low, would ask with the same one forever (L2, hidden term). */
void guard_votes_set_real_term(struct guard *guard, struct raft_request_vote_result *result)
{
    const struct raft_message *cause = guard->handling;
    bool is_for_request = cause != NULL && cause->type == RAFT_IO_REQUEST_VOTE;
    if (!guard_has(guard, GUARD_REAL_TERM) || !is_for_request) {
        return;
    }
    bool rejects_pre_vote = cause->request_vote.pre_vote && !result->vote_granted;
    if (rejects_pre_vote && guard->raft->current_term > cause->request_vote.term) {
        result->term = guard->raft->current_term;
        guard->counts[GUARD_SENT_REAL_TERM]++;
    }
}
