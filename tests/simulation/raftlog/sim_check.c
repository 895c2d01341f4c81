/* The checks: the n-th applied command is the same on all nodes and forever, a term has one leader,
 * and acknowledged entries are on a majority of the disks. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "sim_state.h"

const char *const sim_result_texts[SIM_VERDICTS] = {
    "ok",          "state-machine", "two-leaders", "too-few-copies",
    "unavailable", "start-failed",  "no-progress", "no-convergence",
};

static uint64_t *applied;
static uint64_t applied_count;
static uint64_t applied_cap;

void sim_violation(enum sim_result status,
                   const struct sim_node *node,
                   const char *what,
                   uint64_t a,
                   uint64_t b)
{
    if (sim.status != SIM_OK) {
        return;
    }
    sim.status = status;
    printf("seed %" PRIu64 " t=%.3f %s: node %d, %s (%" PRIu64 ", %" PRIu64 ")\n", sim.setting.seed,
           (double)sim_now / SIM_SECOND, sim_result_texts[status], node == NULL ? -1 : (int)node->i,
           what, a, b);
}

uint64_t sim_applied_count(void)
{
    return applied_count;
}

void sim_check_applied(const struct sim_node *node, uint64_t position, uint64_t value)
{
    if (position < applied_count) {
        if (applied[position] != value) {
            sim_violation(SIM_STATE, node, "another command was applied at this position", position,
                          value);
        }
        return;
    }
    if (applied_count == applied_cap) {
        applied_cap = applied_cap == 0 ? 1024 : 2 * applied_cap;
        applied = realloc(applied, applied_cap * sizeof *applied);
        ensure(applied != NULL);
    }
    applied[applied_count++] = value;
}

void sim_check_restored(const struct sim_node *node)
{
    if (node->applied > applied_count) {
        sim_violation(SIM_STATE, node, "restored more than was ever applied", node->applied,
                      applied_count);
    }
}

static raft_term *snapshot_terms; /* by last index; 0: no snapshot ends there */
static uint64_t snapshot_terms_cap;

void sim_check_snapshot(const struct sim_node *node, raft_index index, raft_term term)
{
    if (index >= snapshot_terms_cap) {
        uint64_t cap = 2 * index + 1024;
        snapshot_terms = realloc(snapshot_terms, cap * sizeof *snapshot_terms);
        ensure(snapshot_terms != NULL);
        memset(snapshot_terms + snapshot_terms_cap, 0,
               (cap - snapshot_terms_cap) * sizeof *snapshot_terms);
        snapshot_terms_cap = cap;
    }
    if (snapshot_terms[index] != 0 && snapshot_terms[index] != term) {
        sim_violation(SIM_STATE, node, "a snapshot at this index had another term", index, term);
    }
    snapshot_terms[index] = term;
}

static bool has_copy(const struct sim_node *node, raft_index index, uint64_t value)
{
    if (!node->may_vote || (node->snapshot != NULL && node->snapshot->index >= index)) {
        return true; /* a node that has lost its disk has no vote, so it may count as a copy */
    }
    if (index < node->log_first || index >= node->log_first + node->log_count) {
        return false;
    }
    const struct sim_entry *entry = &node->log[index - node->log_first];
    return entry->len == sizeof value && memcmp(entry->data, &value, sizeof value) == 0;
}

void sim_check_acked(const struct sim_node *node,
                     raft_index index,
                     uint64_t position,
                     uint64_t value)
{
    sim.stats->acks++;
    if (position >= applied_count || applied[position] != value) {
        sim_violation(SIM_STATE, node, "acked command is not at its position", position, value);
    }
    unsigned copies = 0;
    for (unsigned i = 0; i < sim.n; i++) {
        copies += has_copy(sim.nodes[i], index, value);
    }
    if (copies <= sim.n / 2) {
        sim_violation(SIM_COPIES, node, "acked command has too few copies on disk", copies, index);
    }
    if (sim.run_seed_value != 0 && value >= sim.run_seed_value && sim.run_seed_acked_at == 0) {
        sim.run_seed_acked_at = sim_now;
    }
}

static raft_id *leader_of; /* by term */
static uint64_t leader_cap;

static void check_leader(struct sim_node *node)
{
    raft_term term = node->raft.current_term;
    if (term >= leader_cap) {
        uint64_t cap = 2 * term + 1024;
        leader_of = realloc(leader_of, cap * sizeof *leader_of);
        ensure(leader_of != NULL);
        memset(leader_of + leader_cap, 0, (cap - leader_cap) * sizeof *leader_of);
        leader_cap = cap;
    }
    if (leader_of[term] != 0 && leader_of[term] != node->id) {
        sim_violation(SIM_ELECTION, node, "two leaders in one term", term, leader_of[term]);
    }
    leader_of[term] = node->id;
}

void sim_check_node(struct sim_node *node)
{
    if (node == NULL || !node->is_up || node->is_querying) {
        return;
    }
    bool is_leader = node->raft.state == RAFT_LEADER;
    if (is_leader) {
        check_leader(node);
    }
    sim.stats->leaders += is_leader && !node->was_leader;
    node->was_leader = is_leader;
    if (node->raft.state == RAFT_UNAVAILABLE && node->disk_errors == 0) {
        sim_violation(SIM_UNAVAILABLE, node, "raft gave up without an I/O error", 0, 0);
    }
    /* Without the rule, a node may vote again when it has applied all that was applied before. */
    if ((sim.setting.rules & GUARD_REJOIN) == 0 && !node->may_vote &&
        node->applied >= node->term_max) {
        node->may_vote = true;
        sim.stats->rejoins++;
    }
}

bool sim_has_converged(void)
{
    for (unsigned i = 0; i < sim.n; i++) {
        const struct sim_node *node = sim.nodes[i];
        if (!node->is_up || node->is_querying || node->applied != applied_count ||
            !node->may_vote) {
            return false;
        }
    }
    return true;
}
