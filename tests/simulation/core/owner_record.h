/* Checks that the owner history agrees with the owners. */
#ifndef TESTS_SIMULATION_CORE_OWNER_RECORD_H
#define TESTS_SIMULATION_CORE_OWNER_RECORD_H

#include "server/core/state/state.h"

/* Aborts unless each shard's gains and releases alternate, and the last one tells its owner. */
void owner_record_check(const struct state *state);

#endif
