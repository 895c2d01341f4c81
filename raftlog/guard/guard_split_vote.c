/* G14 (split votes): breaks ties between simultaneous candidates. libraft lets both win the
 * pre-vote, so they split the vote, and with slow disks they often collide again. Here both compute
 * the same priority and one yields. This is safe because Raft tolerates any election timing and any
 * message loss. */
#include "raftlog/guard/guard_rules.h"

/* The longer log goes first, since more nodes may vote for it. Among equals the lower id does. */
static bool goes_first(struct raft *raft, const struct raft_request_vote *competitor)
{
    raft_index index = raft_last_index(raft);
    raft_term term = guard_verified_term_at(&raft->log, index);
    if (competitor->last_log_term != term) {
        return competitor->last_log_term > term;
    }
    if (competitor->last_log_index != index) {
        return competitor->last_log_index > index;
    }
    return competitor->candidate_id < raft->id;
}

/* libraft starts its timer again with each round of requests. */
static bool has_yielded(const struct guard *guard)
{
    return guard->raft->state == RAFT_CANDIDATE &&
           guard->yielded_round_ms == guard->raft->election_timer_start;
}

/* Whether this node campaigns for the same term, and is in the same phase. */
static bool competes_with(const struct raft *raft, const struct raft_request_vote *request)
{
    if (raft->state != RAFT_CANDIDATE || request->pre_vote != raft->candidate_state.in_pre_vote) {
        return false;
    }
    /* A pre-vote names the next term, which its candidate has not entered yet. */
    raft_term term = request->pre_vote ? raft->current_term + 1 : raft->current_term;
    return request->term == term;
}

void guard_split_vote_on_request(struct guard *guard, const struct raft_request_vote *request)
{
    struct raft *raft = guard->raft;
    if (!guard_has(guard, GUARD_SPLIT_VOTE) || !competes_with(raft, request)) {
        return;
    }
    if (goes_first(raft, request)) {
        guard->yielded_round_ms = raft->election_timer_start;
        guard->counts[GUARD_YIELDED]++;
    }
    /* A pre-vote changes no timer: a node that receives nothing retries forever, and must not delay
     * the others. */
    if (!request->pre_vote) {
        /* The node that yields waits longer, so that the other is alone in the next round. */
        unsigned timeouts = has_yielded(guard) ? 2 : 1;
        raft->candidate_state.randomized_election_timeout = raft->election_timeout * timeouts;
    }
}

bool guard_split_vote_admit(const struct guard *guard,
                            const struct raft_request_vote_result *result)
{
    if (has_yielded(guard) && guard->raft->candidate_state.in_pre_vote) {
        return !result->vote_granted;
    }
    return true;
}
