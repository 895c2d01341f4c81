/* Counts times in buckets that are at most 1.6 % wide. This is exact enough for percentiles, and
 * adding a time allocates nothing. */
#ifndef TESTS_BENCHMARKS_LOADGEN_HISTOGRAM_H
#define TESTS_BENCHMARKS_LOADGEN_HISTOGRAM_H

#include <stdint.h>

enum { HISTOGRAM_BUCKETS = 64 * 40 };

struct histogram {
    uint64_t count;
    uint64_t max_us;
    uint64_t buckets[HISTOGRAM_BUCKETS];
};

void histogram_add(struct histogram *histogram, uint64_t us);

/* The upper end of the bucket up to which this share of all times lies (0 to 1); 0 if there are
 * none. */
uint64_t histogram_percentile(const struct histogram *histogram, double share);

#endif
