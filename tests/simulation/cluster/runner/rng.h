/* A seeded pseudo-random number generator (splitmix64, Vigna). */
#ifndef TESTS_SIMULATION_CLUSTER_RUNNER_RNG_H
#define TESTS_SIMULATION_CLUSTER_RUNNER_RNG_H

#include <stdint.h>

struct rng {
    uint64_t state;
};

static inline uint64_t rng_next(struct rng *rng)
{
    uint64_t z = rng->state += UINT64_C(0x9e3779b97f4a7c15);
    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    return z ^ (z >> 31);
}

/* 0 to below - 1. */
static inline int64_t rng_below(struct rng *rng, int64_t below)
{
    return below <= 1 ? 0 : (int64_t)(rng_next(rng) % (uint64_t)below);
}

/* From [min] to [max], inclusive. */
static inline int64_t rng_between(struct rng *rng, int64_t min, int64_t max)
{
    return min + rng_below(rng, max - min + 1);
}

/* Returns true with a probability of [per_mille] / 1000. */
static inline bool rng_per_mille(struct rng *rng, int per_mille)
{
    return rng_below(rng, 1000) < per_mille;
}

#endif
