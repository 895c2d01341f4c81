/* The command line of the coordinator simulation (README.md).
 *
 *   sim_random [KIND] FIRST COUNT         runs COUNT seeds, starting at FIRST
 *   sim_random [KIND] --fork FIRST COUNT  one process per seed; continues after a failure
 *   sim_random [KIND] --seed N [--trace]  runs one seed; --trace prints the logs and the records
 *
 * KIND adds to the classic groups: --subscribers (consumer groups), --mixed (groups with both
 * protocols, and shards that are split, merged and sealed), --latest (start=latest) or --policy
 * (settings, pauses, seeks, pins and drains). --streams has the readers of a stream instead.
 *
 * With --no-quirks after KIND, no subscriber has quirks (clients/quirks.h). With
 * --rejected-inputs after these, the log rejects all proposals of many inputs. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/oracle_excuses.h"
#include "tests/simulation/cluster/streams/stream.h"
#include "tests/simulation/core/cluster.h"
#include "tests/simulation/core/monitor.h"

struct sums {
    int64_t simulated_ms;
    int64_t beyond_ms_max; /* longest time to settle, beyond session and rebalance timeout */
    uint64_t beyond_seed;
    uint64_t runs, failed, requests, inputs, faults;
    struct stream_counts stream;
};

static enum kind kind = KIND_CLASSIC;
static bool has_quirks = true;
static bool rejects_inputs;

static void on_broken_invariant(const char *condition, const char *file, int line, const char *func)
{
    fflush(stdout);
    fprintf(stderr, "broken_invariant %s (%s:%d, %s)\n", condition, file, line, func);
}

static void run(struct sums *sums, uint64_t seed, bool is_traced)
{
    struct sim sim;
    struct run_options options = {
        .kind = kind,
        .has_quirks = has_quirks,
        .rejects_inputs = rejects_inputs,
        .is_traced = is_traced,
    };
    if (kind == KIND_STREAMS) {
        sim_run_streams(&sim, seed, options, &sums->stream);
    } else {
        sim_run(&sim, seed, options);
    }
    sums->runs++;
    sums->simulated_ms += sim.now_ms;
    sums->requests += sim.requests;
    sums->inputs += sim.inputs;
    sums->faults += sim.injected;
    int64_t longest_ms = sim.options.session_ms > sim.options.rebalance_ms
                             ? sim.options.session_ms
                             : sim.options.rebalance_ms;
    if (sim.settled_ms - longest_ms > sums->beyond_ms_max) {
        sums->beyond_ms_max = sim.settled_ms - longest_ms;
        sums->beyond_seed = seed;
    }
}

static void run_in_child(struct sums *sums, uint64_t seed)
{
    fflush(stdout);
    pid_t child = fork();
    if (child == 0) {
        run(sums, seed, false);
        _exit(0);
    }
    int status;
    waitpid(child, &status, 0);
    sums->runs++;
    if (status != 0) {
        sums->failed++;
        printf("seed %" PRIu64 " failed\n", seed);
    }
}

/* The classic workload has no option of its own. */
static enum kind kind_of_option(const char *option)
{
    if (strcmp(option, "--subscribers") == 0) {
        return KIND_SUBSCRIBERS;
    }
    if (strcmp(option, "--mixed") == 0) {
        return KIND_MIXED;
    }
    if (strcmp(option, "--latest") == 0) {
        return KIND_LATEST;
    }
    if (strcmp(option, "--policy") == 0) {
        return KIND_POLICY;
    }
    if (strcmp(option, "--streams") == 0) {
        return KIND_STREAMS;
    }
    return KIND_CLASSIC;
}

int main(int argc, char **argv)
{
    struct sums sums = {0};
    ensure_set_hook(on_broken_invariant);
    if (argc > 1) {
        kind = kind_of_option(argv[1]);
    }
    if (kind != KIND_CLASSIC) {
        argc--;
        argv++;
    }
    if (argc > 1 && strcmp(argv[1], "--no-quirks") == 0) {
        has_quirks = false;
        argc--;
        argv++;
    }
    if (argc > 1 && strcmp(argv[1], "--rejected-inputs") == 0) {
        rejects_inputs = true;
        argc--;
        argv++;
    }
    if (argc > 2 && strcmp(argv[1], "--seed") == 0) {
        run(&sums, strtoull(argv[2], NULL, 10), argc > 3 && strcmp(argv[3], "--trace") == 0);
        return 0;
    }
    bool is_apart = argc > 1 && strcmp(argv[1], "--fork") == 0;
    if (argc < 3 + is_apart) {
        fprintf(stderr,
                "usage: %s [--subscribers | --mixed | --latest | --policy | --streams] "
                "[--no-quirks] [--rejected-inputs] [--fork] FIRST COUNT | --seed N [--trace]\n",
                argv[0]);
        return 2;
    }
    uint64_t first = strtoull(argv[1 + is_apart], NULL, 10);
    uint64_t count = strtoull(argv[2 + is_apart], NULL, 10);
    for (uint64_t seed = first; seed < first + count; seed++) {
        if (is_apart) {
            run_in_child(&sums, seed);
        } else {
            run(&sums, seed, false);
        }
    }
    printf("runs=%" PRIu64 " failed=%" PRIu64 " simulated_h=%.1f requests=%" PRIu64
           " inputs=%" PRIu64 " faults=%" PRIu64 " settled_beyond_ms_max=%" PRId64 " (seed %" PRIu64
           ")\n",
           sums.runs, sums.failed, (double)sums.simulated_ms / 3600000, sums.requests, sums.inputs,
           sums.faults, sums.beyond_ms_max, sums.beyond_seed);
    if (kind == KIND_STREAMS && !is_apart) {
        stream_print_counts(&sums.stream, stdout);
    }
    if (!is_apart) {
        monitor_print_counts(stdout);
    }
    if (kind != KIND_STREAMS && !is_apart) {
        oracle_excuses_print(stdout);
    }
    return sums.failed == 0 ? 0 : 1;
}
