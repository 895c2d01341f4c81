#include "raftlog/startup/startup.h"

#include "raftlog/membership/cluster_identity.h"
#include "rpc/base/minmax.h"

/* The peers' join states, aggregated. */
struct peer_summary {
    size_t count;
    size_t by_join_state[HELLO_JOIN_STATES];
    uint64_t term_max;
    uint64_t identity;
    bool has_two_identities;
    bool has_lower_id; /* than this node */
};

static struct peer_summary summarize_peers(uint64_t node_id, const struct peers *peers)
{
    struct peer_summary peer_summary = {.count = peers->count};
    for (size_t i = 0; i < peers->count; i++) {
        const struct peer *peer = &peers->items[i];
        peer_summary.has_lower_id |= peer->id < node_id;
        if (peer->is_known && !peer->excludes_us && peer->epoch == 0) {
            peer_summary.has_two_identities |=
                cluster_identity_differs(peer_summary.identity, peer->identity);
            peer_summary.identity = peer->identity != 0 ? peer->identity : peer_summary.identity;
            peer_summary.by_join_state[peer->join_state]++;
            if (peer->term > peer_summary.term_max) {
                peer_summary.term_max = peer->term;
            }
        }
    }
    return peer_summary;
}

/* The new term must be higher than every term in which this node may have voted. The candidate that
 * got such a vote is one of the others, and knows the term unless it has lost its log, too. So the
 * terms of all others must be known, and none of them may have lost its log. */
static enum startup_step take_term(const struct peer_summary *peer_summary,
                                   uint64_t own,
                                   uint64_t *term)
{
    if (peer_summary->by_join_state[HELLO_BOOTSTRAPPED] + peer_summary->by_join_state[HELLO_VOTER] <
        peer_summary->count) {
        return STARTUP_WAIT;
    }
    *term = max(peer_summary->term_max, own) + 1;
    return STARTUP_TAKE_TERM;
}

/* An empty disk is either new or wiped, and only the peers can tell which. A wiped node that
 * bootstrapped would vote with an empty log: R18 (lost disks). */
static enum startup_step decide_empty(const struct peer_summary *peer_summary,
                                      uint64_t own,
                                      uint64_t *term)
{
    /* Only the lowest id generates an identity, or nodes that start together would each form their
     * own cluster. */
    if (peer_summary->has_two_identities ||
        (peer_summary->identity == 0 && peer_summary->has_lower_id)) {
        return STARTUP_WAIT;
    }
    bool is_emptied = peer_summary->by_join_state[HELLO_VOTER] > 0;
    if (is_emptied) {
        return take_term(peer_summary, own, term);
    }
    size_t bare =
        peer_summary->by_join_state[HELLO_EMPTY] + peer_summary->by_join_state[HELLO_BOOTSTRAPPED];
    /* A majority is not enough: an unreachable peer may be the one that has the cluster's data. */
    return bare == peer_summary->count ? STARTUP_BOOTSTRAP : STARTUP_WAIT;
}

/* Nobody votes until all have bootstrapped. That is what lets decide_empty() conclude from a single
 * voter that an empty disk was wiped. */
static enum startup_step decide_bootstrapped(const struct peer_summary *peer_summary)
{
    size_t formed =
        peer_summary->by_join_state[HELLO_VOTER] + peer_summary->by_join_state[HELLO_REJOINING];
    bool is_formed =
        formed > 0 || peer_summary->by_join_state[HELLO_BOOTSTRAPPED] == peer_summary->count;
    return is_formed ? STARTUP_VOTE : STARTUP_WAIT;
}

enum startup_step startup_decide(const struct startup_state *state,
                                 uint64_t node_id,
                                 const struct peers *peers,
                                 struct startup_values *values)
{
    struct peer_summary peer_summary = summarize_peers(node_id, peers);
    uint64_t *term = &values->term;
    values->identity = peer_summary.identity;
    switch (state->join_state) {
        case HELLO_EMPTY:
            return decide_empty(&peer_summary, state->term, term);
        case HELLO_BOOTSTRAPPED:
            return decide_bootstrapped(&peer_summary);
        case HELLO_REJOINING:
            return state->needs_term ? take_term(&peer_summary, state->term, term) : STARTUP_START;
        case HELLO_VOTER:
        case HELLO_JOIN_STATES:
            break;
    }
    return STARTUP_START;
}
