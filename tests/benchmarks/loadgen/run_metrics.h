/* The metrics of a run: counts that must be zero, times after a fault, and latencies. */
#ifndef TESTS_BENCHMARKS_LOADGEN_RUN_METRICS_H
#define TESTS_BENCHMARKS_LOADGEN_RUN_METRICS_H

#include <stdint.h>

#include "tests/benchmarks/loadgen/histogram.h"

struct population;

enum { WATCH_FAULTS_MAX = 1000 };

struct watch_fault {
    char kind[24];
    uint64_t at_ns;
    /* What it hit. */
    int joining; /* groups in a join round */
    int syncing; /* groups between generation and assignment */
    int commits_in_flight;
    /* Times after the fault; 0: it has not happened yet. */
    /* until the first accepted heartbeat on a connection that was opened after the fault */
    uint64_t heartbeat_us;
    uint64_t commit_us;
    uint64_t everyone_us; /* until every member that was stable was heard again */
    int waiting;          /* of those, not heard yet */
    bool is_reported;
};

struct run_metrics {
    uint64_t heartbeats;
    uint64_t commits_acked;
    uint64_t commits_fenced;  /* rejected in a churning group, because the generation had ended */
    uint64_t commits_dropped; /* the outcome is unknown, and the generation is over */
    uint64_t retries;         /* lookups after a loss */
    uint64_t joins;
    uint64_t rounds; /* generations that members received */

    /* Must be zero. */
    /* ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID and similar errors that the member did not cause */
    uint64_t uncaused[4];
    uint64_t other_errors;         /* errors that no client should get here */
    uint64_t generations_changed;  /* in groups that had settled */
    uint64_t generation_conflicts; /* a generation with two leaders, or one below an earlier one */

    struct histogram heartbeat_latency;
    struct histogram commit_latency;

    struct watch_fault *faults;
    int faults_count;
};

/* A response had an error that the member did not cause. */
void run_metrics_uncaused(struct run_metrics *watch, int error);

/* [at_ns]: when, as uv_hrtime() tells it, which is the system's monotonic clock. */
void run_metrics_fault_begins(struct population *population, const char *kind, uint64_t at_ns);
/* A heartbeat or commit was accepted over a link that was opened at [opened_ns]. [is_first]: it is
 * this member's first one since the last fault. */
void run_metrics_heartbeat(struct run_metrics *watch,
                           uint64_t sent_ns,
                           uint64_t opened_ns,
                           bool is_first);
void run_metrics_commit(struct run_metrics *watch, uint64_t begun_ns, uint64_t opened_ns);

/* The last fault, if not all have recovered from it; otherwise NULL. */
const struct watch_fault *run_metrics_last_fault(const struct run_metrics *watch);

/* Prints one line for each fault, with key=value pairs. */
void run_metrics_print_fault(const struct watch_fault *fault, int number);
void run_metrics_print_totals(const struct run_metrics *watch);
/* Whether all counts are zero that must be. */
bool run_metrics_is_clean(const struct run_metrics *watch);

#endif
