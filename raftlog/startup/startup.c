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
        if (peer->id < node_id) {
            peer_summary.has_lower_id = true;
        }
        /* Any other peer is counted under no join state, so that this node waits for it. */
        bool shares_epoch = peer->epoch == 0 && !peer->excludes_us;
        if (!peer->is_known || !shares_epoch) {
            continue;
        }

        if (cluster_identity_differs(peer_summary.identity, peer->identity)) {
            peer_summary.has_two_identities = true;
        }
        if (peer->identity != 0) {
            peer_summary.identity = peer->identity;
        }
        peer_summary.by_join_state[peer->join_state]++;
        peer_summary.term_max = max(peer_summary.term_max, peer->term);
    }
    return peer_summary;
}

/* The new term must be higher than every term in which this node may have voted. The candidate that
 * got such a vote is one of the others, and knows the term unless it has lost its log, too. So the
 * terms of all others must be known, and none of them may have lost its log. */
static enum startup_step take_term(const struct peer_summary *peer_summary,
                                   uint64_t own_term,
                                   uint64_t *term)
{
    size_t with_log =
        peer_summary->by_join_state[HELLO_BOOTSTRAPPED] + peer_summary->by_join_state[HELLO_VOTER];
    if (with_log < peer_summary->count) {
        return STARTUP_WAIT;
    }
    *term = max(peer_summary->term_max, own_term) + 1;
    return STARTUP_TAKE_TERM;
}

/* An empty disk is either new or wiped, and only the peers can tell which. A wiped node that
 * bootstrapped would vote with an empty log: R18 (lost disks). */
static enum startup_step decide_empty(const struct peer_summary *peer_summary,
                                      uint64_t own_term,
                                      uint64_t *term)
{
    /* Only the lowest id generates an identity, or nodes that start together would each form their
     * own cluster. */
    bool awaits_identity = peer_summary->identity == 0 && peer_summary->has_lower_id;
    if (awaits_identity || peer_summary->has_two_identities) {
        return STARTUP_WAIT;
    }
    bool is_emptied = peer_summary->by_join_state[HELLO_VOTER] > 0;
    if (is_emptied) {
        return take_term(peer_summary, own_term, term);
    }
    size_t never_started =
        peer_summary->by_join_state[HELLO_EMPTY] + peer_summary->by_join_state[HELLO_BOOTSTRAPPED];
    /* A majority is not enough: an unreachable peer may be the one that has the cluster's data. */
    return never_started == peer_summary->count ? STARTUP_BOOTSTRAP : STARTUP_WAIT;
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
            if (state->needs_term) {
                return take_term(&peer_summary, state->term, term);
            }
            break;
        case HELLO_VOTER:
        case HELLO_JOIN_STATES:
            break;
    }
    return STARTUP_START;
}
