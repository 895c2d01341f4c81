/* Fills many groups with many offsets, as fast as the coordinator accepts them. These are commits
 * without members, and one request has all partitions of a group. The offsets follow from group and
 * partition, so that a later run can check them. */
#ifndef TESTS_BENCHMARKS_LOADGEN_FILL_H
#define TESTS_BENCHMARKS_LOADGEN_FILL_H

#include "tests/benchmarks/loadgen/directory.h"

struct fill_options {
    int groups;
    int partitions; /* partitions of the topic, with one offset each */
    int connections;
    bool checks; /* reads them instead */
};

/* Returns false after an error that would not go away, or if an offset is missing. */
bool fill_run(struct directory *directory, const struct fill_options *options);

#endif
