/* Quirks: behaviors of single real clients, which the protocol allows but does not suggest. A
 * subscriber has any number of them, or none.
 *
 * They have a random generator of their own. So a seed without quirks does not depend on them. */
#ifndef TESTS_SIMULATION_CLUSTER_CLIENTS_QUIRKS_H
#define TESTS_SIMULATION_CLUSTER_CLIENTS_QUIRKS_H

#include "tests/simulation/cluster/runner/sim.h"

struct quirks {
    /* It uses new partitions while its on_assign callback runs, and lists them only afterwards
     * (Java and librdkafka). */
    bool installs_slowly;
    /* KIP-848: it repeats a heartbeat that got no response, instead of sending all fields
     * (librdkafka). */
    bool repeats_lost_heartbeat;
    /* Cooperative: its JoinGroup names the generation of its last successful SyncGroup, not that of
     * its last JoinGroup (librdkafka). */
    bool names_synced_generation;
    /* Eager: it keeps its position in a partition through a rejoin, until it gets an assignment
     * without that partition (kafka-python 3). */
    bool keeps_positions;
    struct rng rng;
};

/* The quirks of the subscriber with this [number]. [sends_all]: each of its heartbeats has all
 * fields. */
struct quirks quirks_draw(const struct sim *sim, int number, bool sends_all);
/* Draws the duration of a slow on_assign callback. During the faults, it may last for many
 * heartbeats, and exceed the rebalance timeout. */
int64_t quirks_install_ms(struct quirks *quirks, const struct sim *sim);

#endif
