/* Runs the events of sim.h (milliseconds) on the clock of world.h (microseconds). */
#ifndef TESTS_SIMULATION_CLUSTER_RUNNER_TIME_H
#define TESTS_SIMULATION_CLUSTER_RUNNER_TIME_H

#include "tests/simulation/cluster/clients/channel.h"
#include "tests/simulation/cluster/runner/sim.h"
#include "tests/simulation/cluster/world/world.h"

/* Call this at the beginning of every function that the world calls. */
static inline void time_enter(struct sim *sim)
{
    sim->now_ms = world_now_us() / WORLD_MS;
}

/* From now on no event happens. */
void time_close(void);

/* A request got no response in time, which is an error if there are no faults. */
void time_check_timeout(struct sim *sim, const struct message *message);

#endif
