/* Closed loops, which measure a server's CPU time per request. Every connection always has
 * [depth] requests on it. The first line of output says when the loop begins, and the last one when
 * it has ended. So a script can read the server's CPU time in between. */
#ifndef TESTS_BENCHMARKS_LOADGEN_STEADY_H
#define TESTS_BENCHMARKS_LOADGEN_STEADY_H

#include "tests/benchmarks/loadgen/population.h"

struct steady_options {
    bool commits; /* else heartbeats */
    /* the server is a minimal program: members are made up, and the first bootstrap address is
     * the server */
    bool raw;
    int connections;
    int depth;
    double seconds;
};

/* The population's members must be formed and parked; with [raw] they are made up here. Returns
 * when the loop has ended, and false if a response was an error. */
bool steady_run(struct population *population, const struct steady_options *options);

#endif
