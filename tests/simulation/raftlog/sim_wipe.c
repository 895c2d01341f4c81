/* Nodes that lose their disks, and how they rejoin. Before such a node starts it takes a term that
 * is higher than any in which it may have voted, so it asks all others for theirs. */
#include <string.h>

#include "rpc/base/ensure.h"
#include "sim_state.h"

struct sim_node *sim_rejoiner(void)
{
    for (unsigned i = 0; i < sim.n; i++) {
        if (!sim.nodes[i]->may_vote) {
            return sim.nodes[i];
        }
    }
    return NULL;
}

static unsigned count_down(void)
{
    unsigned n = 0;
    for (unsigned i = 0; i < sim.n; i++) {
        n += !sim.nodes[i]->is_up;
    }
    return n;
}

static void empty_disk(struct sim_node *node)
{
    sim_crash(node);
    node->term = 0;
    node->vote = 0;
    node->log_count = 0;
    node->log_first = 1;
    node->snapshot = NULL;
    node->may_vote = false;
    /* without the rule, the node may vote again after so many commands */
    node->term_max = sim_applied_count();
    sim.stats->wipes++;
    sim_at(sim_now + sim_below(1500 * SIM_MS), SIM_EVENT_RESTART, node, NULL, 0);
}

void sim_wipe_one(void)
{
    struct sim_node *node = sim.nodes[sim_below(sim.n)];
    unsigned down = count_down();
    unsigned down_max = sim_has_fault(SIM_WIPE_DOWN) ? (sim.n - 1) / 2 : 0;
    if (sim_rejoiner() != NULL || sim_leader() == NULL || !node->is_up || down > down_max) {
        return;
    }
    if (sim_has_fault(SIM_WIPE_DOWN) && down == 0) {
        struct sim_node *other = sim.nodes[(node->i + 1 + sim_below(sim.n - 1)) % sim.n];
        sim_crash(other);
        sim_at(sim_now + 500 * SIM_MS + sim_below(4 * SIM_SECOND), SIM_EVENT_RESTART, other, NULL,
               0);
    }
    if (sim_has_fault(SIM_WIPE_QUIET)) {
        memset(sim.is_cut, 0, sizeof sim.is_cut);
    }
    empty_disk(node);
}

/* Asks every other node for its term. The request and its response take one round trip, and the
 * term is read in the middle of it. */
void sim_wipe_request_terms(struct sim_node *node)
{
    sim_at(sim_now + 200 * SIM_MS, SIM_EVENT_HELLO, node, NULL, 0);
    for (unsigned i = 0; i < sim.n; i++) {
        struct sim_node *peer = sim.nodes[i];
        if (peer == node || !peer->is_up || !peer->may_vote || peer->paused_until > sim_now ||
            sim.is_cut[node->i][i] || sim.is_cut[i][node->i] || sim_chance(sim.loss)) {
            continue;
        }
        sim_at(sim_now + sim_below(sim.latency), SIM_EVENT_RESPONSE, node,
               (void *)(uintptr_t)peer->term, i);
    }
}

void sim_wipe_take_response(struct sim_node *node, const struct sim_event *event)
{
    raft_term term = (raft_term)(uintptr_t)event->what;
    node->responded |= 1U << event->number;
    if (term > node->term_max) {
        node->term_max = term;
    }
    if (node->responded == ((1U << sim.n) - 1) - (1U << node->i)) {
        node->term = node->term_max + 1; /* no leader of an older term can use this node */
        sim_start(node);
    }
}
