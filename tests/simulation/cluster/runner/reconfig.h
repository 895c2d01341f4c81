/* Changes the cluster's membership concurrently with the other faults, in half of the seeds: R23
 * (configuration epochs). All machines run; non-members are learners. The change is requested on
 * every node that considers itself leader, and the target often changes before it is reached. After
 * the chaos stage all machines must become members. */
#ifndef TESTS_SIMULATION_CLUSTER_RUNNER_RECONFIG_H
#define TESTS_SIMULATION_CLUSTER_RUNNER_RECONFIG_H

#include "tests/simulation/cluster/runner/sim.h"

struct reconfig {
    bool is_on;
    struct rng rng;
    int initial_voters;  /* the first machines form the cluster */
    int64_t interval_ms; /* mean time between two changes of the target */
    unsigned wanted;     /* target, one bit per machine; 0: none yet */
    int64_t requested_ms[MACHINES_MAX];
    uint64_t epoch;     /* the latest one that a node has begun ... */
    uint32_t epoch_crc; /* ... and the checksum of its record */
};

void reconfig_draw(struct sim *sim);
void reconfig_start(struct sim *sim);

/* The number of nodes in this machine's cluster.nodes. */
int reconfig_peer_count(const struct sim *sim, int machine);

/* Whether every current or pending configuration keeps its majority if one disk is lost. */
bool reconfig_tolerates_disk_loss(const struct sim *sim);

/* Whether all surviving machines are voters of one configuration epoch that is not closing. */
bool reconfig_is_complete(const struct sim *sim);

#endif
