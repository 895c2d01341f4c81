#include "tests/simulation/core/monitor.h"

#include <inttypes.h>
#include <setjmp.h>

#include "server/admin/health/health.h"
#include "tests/simulation/core/cluster.h"

enum { YIELD_PER_MILLE = 100, YIELD_STEPS_MAX = 60, YIELD_EVENTS_MAX = 12 };

struct monitor {
    struct health health;
    uint64_t incarnation; /* of the machine's process that it belongs to */
    int64_t due_ms;
};

/* A pass that is running. It stands for a node's background task. */
struct pass {
    struct yield yield; /* first, so that on_yield() finds the rest */
    struct sim *sim;
    const struct machine *machine;
    int64_t end_ms;
    jmp_buf crashed;
};

static struct monitor monitors[MACHINES];
static struct health_settings settings;
static struct rng rng;
static uint64_t counts[FINDING_CODES];

static void start(const struct machine *machine)
{
    struct monitor *monitor = &monitors[machine->at];
    *monitor = (struct monitor){.incarnation = machine->incarnation};
    health_init(&monitor->health, machine->core, (struct health_sources){0});
}

void monitor_open(struct sim *sim)
{
    /* The slowest findings take five thresholds, and faults last for at least 20 s. */
    static const int64_t thresholds_ms[] = {600, 1200, 3600};
    rng.state = ~sim->seed;
    settings = (struct health_settings){.shards_max = INT32_MAX, .partitions_max = INT32_MAX};
    settings.threshold_ms = thresholds_ms[rng_below(&rng, 3)];
    if (rng_per_mille(&rng, 150)) {
        settings.shards_max = rng_below(&rng, 30);
    }
    if (rng_per_mille(&rng, 150)) {
        settings.partitions_max = rng_between(&rng, 10, 100);
    }
    for (int i = 0; i < MACHINES; i++) {
        start(&sim->machines[i]);
    }
}

void monitor_close(void)
{
    for (int i = 0; i < MACHINES; i++) {
        health_close(&monitors[i].health);
    }
}

static void plan_yield(struct yield *yield)
{
    yield->pause_at = yield->steps + rng_between(&rng, 1, YIELD_STEPS_MAX);
}

static void on_yield(struct yield *yield)
{
    struct pass *pass = (struct pass *)yield;
    for (int64_t left = rng_between(&rng, 1, YIELD_EVENTS_MAX); left > 0; left--) {
        stages_run_next(pass->sim, pass->end_ms);
    }
    /* A task does not outlive its process. */
    if (pass->machine->incarnation != monitors[pass->machine->at].incarnation) {
        longjmp(pass->crashed, 1);
    }
    plan_yield(yield);
}

static void count_findings(const struct health *health, const struct machine *machine)
{
    if (!coordinator_is_leading(machine->core)) {
        return;
    }
    uint64_t at = 0;
    const struct group_slot *slot;
    while ((slot = state_next_group(coordinator_state(machine->core), &at)) != NULL) {
        const struct group_health *result = health_of_group(health, slot->committed);
        for (int32_t i = 0; result != NULL && i < result->findings_count; i++) {
            counts[result->findings[i].code]++;
        }
    }
}

/* If this were inlined beside setjmp(), gcc would warn that longjmp() clobbers its variables. */
__attribute__((noinline)) static void check_groups(struct pass *pass)
{
    struct sim *sim = pass->sim;
    struct monitor *monitor = &monitors[pass->machine->at];
    bool has_more = true;
    while (has_more) {
        struct health_time time = {.now_ms = sim->now_ms, .wall_ms = cluster_wall_ms(sim)};
        has_more = health_advance(&monitor->health, &settings, time, &pass->yield);
    }
    monitor->due_ms = sim->now_ms + health_wait_ms(&monitor->health);
    count_findings(&monitor->health, pass->machine);
}

static void run_pass(struct sim *sim, const struct machine *machine, int64_t end_ms)
{
    struct pass pass = {.yield = {.pause_at = INT64_MAX, .pause = on_yield},
                        .sim = sim,
                        .machine = machine,
                        .end_ms = end_ms};
    if (rng_per_mille(&rng, YIELD_PER_MILLE)) {
        plan_yield(&pass.yield);
    }
    if (setjmp(pass.crashed) == 0) {
        check_groups(&pass);
    }
}

void monitor_run(struct sim *sim, int64_t end_ms)
{
    for (int i = 0; i < MACHINES; i++) {
        const struct machine *machine = &sim->machines[i];
        if (machine->core == NULL || cluster_is_paused(sim, machine)) {
            continue;
        }
        if (monitors[i].incarnation != machine->incarnation) {
            health_close(&monitors[i].health);
            start(machine);
        }
        if (sim->now_ms >= monitors[i].due_ms) {
            run_pass(sim, machine, end_ms);
        }
    }
}

void monitor_print_counts(FILE *out)
{
    fprintf(out, "findings:");
    for (enum finding_code code = 0; code < FINDING_CODES; code++) {
        if (counts[code] > 0) {
            fprintf(out, " %s=%" PRIu64, finding_kinds[code].code, counts[code]);
        }
    }
    fprintf(out, "\n");
}
