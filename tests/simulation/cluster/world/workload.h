/* A workload supplies the clients, faults and checks of a run. main.c opens the world, runs the
 * workload, closes the world and prints the hash. */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_WORKLOAD_H
#define TESTS_SIMULATION_CLUSTER_WORLD_WORKLOAD_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

struct workload_config {
    uint64_t seed;
    int nodes;       /* 0: the workload decides */
    int64_t seconds; /* 0: the same */
    bool is_traced;
    const char *const *words; /* the key=value options of the command line */
    size_t words_count;
};

struct workload {
    const char *name;
    const char *help;
    /* The number of nodes of this seed, needed before the world is opened. */
    int (*nodes)(const struct workload_config *setting);
    /* Runs one seed in an open world. Reports errors with world_fail(). */
    void (*run)(const struct workload_config *setting);
    /* Prints a line of statistics after the run. May be NULL. */
    void (*stats)(FILE *out);
};

extern const struct workload workload_smoke;      /* smoke.c */
extern const struct workload workload_slow_disks; /* slow_disks.c */
extern const struct workload workload_reads;      /* reads.c */
extern const struct workload workload_slow_links; /* slow_links.c */

#endif
