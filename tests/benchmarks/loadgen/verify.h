/* Compares the coordinator's responses with what the members know. No acknowledged commit may be
 * lost, and no stable member may be missing. */
#ifndef TESTS_BENCHMARKS_LOADGEN_VERIFY_H
#define TESTS_BENCHMARKS_LOADGEN_VERIFY_H

#include <stdint.h>

#include "tests/benchmarks/loadgen/population.h"

struct verify_result {
    uint64_t offsets;  /* acknowledged commits that were checked */
    uint64_t lost;     /* of these, the ones that are missing or have an earlier offset */
    uint64_t invented; /* offsets that nobody has committed, or with other metadata */
    uint64_t members;  /* stable members that were checked */
    uint64_t evicted;  /* of these, the ones that are not in their group any more */
};

/* No commit may be open. With [members] the groups are described as well. [done] is called once. */
void verify_begin(struct population *population,
                  bool members,
                  void (*done)(void *ctx, const struct verify_result *result),
                  void *ctx);

#endif
