/* Feeds the inputs and effects of each coordinator (coordinator_tap.h) to the oracle, and records
 * the history. The reference coordinator applies a proposal when the first node does. All other
 * nodes must apply it at the same position with the same result. */
#ifndef TESTS_SIMULATION_CLUSTER_ORACLE_TAP_H
#define TESTS_SIMULATION_CLUSTER_ORACLE_TAP_H

#include "tests/simulation/cluster/runner/sim.h"

struct tap_counts {
    uint64_t entries, applied, restored, elections, suspensions, foreign_requests;
};

/* Allocates sim->machines and the reference, and listens to the nodes. */
void tap_open(struct sim *sim);
void tap_close(struct sim *sim);
/* The node's process has ended. */
void tap_ended(struct sim *sim, int machine);
/* Whether all machines that are on have applied this much. */
bool tap_has_reached(const struct sim *sim, uint64_t position);
/* Call this before and after the wall clocks are changed, R19 (wall clock). */
void tap_sample_clocks(const struct sim *sim);
/* The machine that leads in the newest term; -1: none. */
int tap_leader(const struct sim *sim);
const struct tap_counts *tap_counts(void);

#endif
