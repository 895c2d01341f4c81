/* Random numbers from a seed (splitmix64). The same seed gives the same numbers. */
#ifndef JEPSEN_LAB_RNG_H
#define JEPSEN_LAB_RNG_H

#include <stdint.h>

static inline uint64_t rng_next(uint64_t *state)
{
    *state += 0x9e3779b97f4a7c15U;
    uint64_t z = *state;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9U;
    z = (z ^ z >> 27) * 0x94d049bb133111ebU;
    return z ^ z >> 31;
}

/* A number below [n], which is not 0. The bias is below n / 2^64. */
static inline uint64_t rng_below(uint64_t *state, uint64_t n)
{
    return rng_next(state) % n;
}

/* True in [ppm] of a million cases. Draws no number if the result is certain. */
static inline bool rng_hits(uint64_t *state, uint32_t ppm)
{
    return ppm != 0 && (ppm >= 1000000 || rng_below(state, 1000000) < ppm);
}

#endif
