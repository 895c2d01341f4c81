/* The "serving" workload: the work of a stateful service fails in the ways that random faults
 * hardly produce, and its shards must go where they can be served. The nodes have no faults, since
 * the outcome is only known if nothing else happens. Each seed has another order. */
#include <inttypes.h>

#include "tests/simulation/cluster/runner/cluster.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/runner/workload_kafka.h"
#include "tests/simulation/cluster/workers/lossy_rpc.h"
#include "tests/simulation/cluster/workers/worker_set.h"

constexpr int32_t SESSION_MS = 10'000;
constexpr int64_t STEP_MS = 100;
constexpr int64_t SETTLE_MS = 2 * SESSION_MS;
constexpr int64_t POLL_MS = SESSION_MS / 4; /* until a worker's next heartbeat */
constexpr int64_t OUTAGE_MS = 25'000;
constexpr int64_t RETURN_MS = WORKER_SET_RESTART_MS + 15'000; /* from the end of a crash loop */

static struct worker_set worker_set;

/* ---- Steps ---- */

static void run_for(struct sim *sim, int64_t ms)
{
    for (int64_t end_ms = sim->now_ms + ms; sim->now_ms < end_ms;) {
        world_run_until((sim->now_ms + STEP_MS) * WORLD_MS);
        time_enter(sim);
        supervisor_poll(sim);
    }
}

static void expect_all_served(struct sim *sim, const char *when)
{
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        bool is_served = false;
        for (int i = 0; i < WORKER_SET_SIZE; i++) {
            const struct worker *worker = &worker_set.workers[i];
            is_served |= worker_is_processing(sim, worker, s) && !worker->is_failing;
        }
        if (!is_served) {
            sim_fail(sim, "%.3s is not served %s", worker_set_shard(s).data, when);
        }
    }
}

/* Returns a worker that has shards. Each of them must start with a copy on its next owner. */
static struct worker *choose_victim(struct sim *sim)
{
    struct worker *victim;
    do {
        victim = &worker_set.workers[rng_below(&sim->rng, WORKER_SET_SIZE)];
    } while (worker_has_nothing(victim));
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        worker_set.shard_models[s].must_start_warm = worker_is_processing(sim, victim, s);
    }
    return victim;
}

static void expect_takeover(struct sim *sim, int64_t within_ms)
{
    run_for(sim, within_ms);
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        if (worker_set.shard_models[s].must_start_warm) {
            sim_fail(sim, "%.3s has no new owner after %" PRId64 " ms", worker_set_shard(s).data,
                     within_ms);
        }
    }
}

static void set_all_failing(bool is_failing)
{
    for (int i = 0; i < WORKER_SET_SIZE; i++) {
        worker_set.workers[i].is_failing = is_failing;
    }
}

/* Every worker crashes as soon as it has a shard. */
static void crash_loop(struct sim *sim)
{
    for (int64_t end_ms = sim->now_ms + OUTAGE_MS; sim->now_ms < end_ms;) {
        for (int i = 0; i < WORKER_SET_SIZE; i++) {
            if (!worker_has_nothing(&worker_set.workers[i])) {
                worker_crash(sim, &worker_set.workers[i], true);
            }
        }
        run_for(sim, STEP_MS);
    }
    run_for(sim, RETURN_MS);
    expect_all_served(sim, "after a crash loop");
}

/* Starts the workers that are off, and ends all strikes and ejections. */
static void recover(struct sim *sim)
{
    set_all_failing(false);
    for (int i = 0; i < WORKER_SET_SIZE; i++) {
        worker_set.workers[i].fails_to_prepare = false;
        if (worker_set.workers[i].number == 0) {
            worker_crash(sim, &worker_set.workers[i], false);
        }
    }
    run_for(sim, 2 * POLL_MS);
    worker_nemesis_lift_policy(sim);
    run_for(sim, SETTLE_MS);
    expect_all_served(sim, "between the incidents");
    worker_standby_check(sim);
}

/* ---- Incidents ---- */

static void a_service_crashes(struct sim *sim)
{
    worker_crash(sim, choose_victim(sim), true);
    expect_takeover(sim, 1000);
}

static void the_work_fails_on_one_worker(struct sim *sim)
{
    struct worker *victim = choose_victim(sim);
    victim->is_failing = true;
    expect_takeover(sim, POLL_MS + 2000);
    run_for(sim, SETTLE_MS);
    worker_standby_check(sim);
    if (victim->loaded != 0) {
        sim_fail(sim, "the ejected h%" PRIu64 " still has copies", victim->number);
    }
    a_service_crashes(sim);
}

static void a_release_is_broken(struct sim *sim)
{
    struct worker *replaced = choose_victim(sim);
    worker_crash(sim, replaced, true);
    replaced->fails_to_prepare = true;
    replaced->is_failing = true;
    uint64_t failures = worker_set.failures;
    run_for(sim, SETTLE_MS);
    if (worker_set.failures == failures) {
        sim_fail(sim, "the broken release has got no shard");
    }
    expect_all_served(sim, "beside a broken release");
    worker_standby_check(sim);
}

static void all_work_fails(struct sim *sim)
{
    set_all_failing(true);
    run_for(sim, OUTAGE_MS);
    set_all_failing(false);
    run_for(sim, SETTLE_MS);
    expect_all_served(sim, "after an outage");
    worker_standby_check(sim);
    a_service_crashes(sim);
}

static void all_crash_together(struct sim *sim)
{
    crash_loop(sim);
    run_for(sim, SETTLE_MS);
    worker_standby_check(sim);
}

static void a_lone_worker_fails_and_crashes(struct sim *sim)
{
    for (int i = 1; i < WORKER_SET_SIZE; i++) {
        worker_switch_off(sim, &worker_set.workers[i]);
    }
    run_for(sim, SETTLE_MS);
    uint64_t handovers = worker_set.handovers;
    set_all_failing(true);
    run_for(sim, OUTAGE_MS);
    set_all_failing(false);
    expect_all_served(sim, "by a lone worker");
    if (worker_set.handovers != handovers) {
        sim_fail(sim, "a lone worker has lost shards for their failures");
    }
    crash_loop(sim);
}

static void run(const struct workload_config *setting)
{
    static void (*const incidents[])(struct sim *) = {
        a_service_crashes, the_work_fails_on_one_worker, a_release_is_broken,
        all_work_fails,    all_crash_together,           a_lone_worker_fails_and_crashes,
    };
    constexpr size_t count = sizeof incidents / sizeof *incidents;
    static struct sim sim;
    workload_kafka_open(&sim, setting);
    worker_set = (struct worker_set){.is_stateful = true, .is_uniform = true};
    sim.worker_set = &worker_set;
    sim.stage = STAGE_RECOVERY;
    sim.options.session_ms = SESSION_MS;
    snprintf(sim.cluster->config, sizeof sim.cluster->config,
             "disk.free.min.bytes=8388608\ncluster.nodes.strict=false\n");
    lossy_rpc_open(&sim);
    run_for(&sim, SESSION_MS);
    recover(&sim);
    for (uint64_t i = 0; i < count; i++) {
        size_t incident = (setting->seed + i) % count;
        sim_trace(&sim, "---- incident %zu", incident);
        incidents[incident](&sim);
        recover(&sim);
    }
    workload_kafka_stop_nodes(&sim);
    lossy_rpc_close();
    workload_kafka_close(&sim);
}

const struct workload workload_serving = {
    .name = "serving",
    .help = "a stateful service whose work fails or crashes",
    .nodes = options_nodes,
    .run = run,
};
