/* The run into which faults are injected. Members send heartbeats, some of the groups are always in
 * a rebalance, and offsets are committed at a fixed rate.
 *
 * Commands on standard input:
 *   fault KIND [NS]   a fault happens (at that time of the monotonic clock); a line follows when
 *                     all have recovered from it
 *   status            prints whether all members are stable
 *   verify            holds commits back, reads all offsets, continues
 *   hold, resume      nothing is committed and nobody comes or goes in between
 *   finish            ends churn and commits, verifies offsets and members, prints totals, ends
 * The end of the input is "finish", after --seconds if the run has them. */
#ifndef TESTS_BENCHMARKS_LOADGEN_FAILOVER_H
#define TESTS_BENCHMARKS_LOADGEN_FAILOVER_H

#include "tests/benchmarks/loadgen/population.h"

/* The population must not be formed yet. Returns false if a count that must be zero is not. */
bool failover_run(struct population *population, double commits_per_s, double seconds);

#endif
