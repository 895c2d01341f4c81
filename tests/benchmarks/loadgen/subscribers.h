/* The members of one server-assigned group (KIP-848), each with a connection of its own. They send
 * heartbeats at the given interval, give up and take partitions as assigned, and report
 * this at once.
 *
 * Commands on standard input; each ends in one line, "settled members=N ms=N", when all members
 * hold their assignments of all partitions in one epoch and the coordinator knows:
 *
 *   join N    N more join, in one moment
 *   leave N   N of them leave, in one moment
 *
 * The run ends with the input. */
#ifndef TESTS_BENCHMARKS_LOADGEN_SUBSCRIBERS_H
#define TESTS_BENCHMARKS_LOADGEN_SUBSCRIBERS_H

#include "tests/benchmarks/loadgen/directory.h"

struct subscribers_options {
    int members; /* most of them */
    int partitions;
};

/* Returns false if a member was rejected, or lost its connection. */
bool subscribers_run(struct directory *directory, const struct subscribers_options *options);

#endif
