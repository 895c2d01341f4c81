/* The stages of the "workers" workload. See README.md. */
#include <inttypes.h>

#include "server/core/state/group/group_seek.h"
#include "tests/simulation/cluster/clients/policy_admin.h"
#include "tests/simulation/cluster/oracle/oracle_policy.h"
#include "tests/simulation/cluster/oracle/tap.h"
#include "tests/simulation/cluster/runner/cluster.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/runner/workload_kafka.h"
#include "tests/simulation/cluster/workers/lossy_rpc.h"
#include "tests/simulation/cluster/workers/worker_set.h"
#include "tests/simulation/cluster/world/node.h"

enum { STEP_MS = 100, DEATHS = 3 };
enum { BACKOFF_SHORT_MS = 500, BACKOFF_DEFAULT_MS = 300000, STRIKES_SWEEP_MS = 5000 };
/* After an outage, all shards are assigned within RETURN_MS of the workers' return. */
enum { OUTAGE_MS = 120000, RETURN_MS = 15000 };

static struct worker_set worker_set;

/* Checks for idle shards from [watched_ms] on; INT64_MAX disables the check. */
static void run_for(struct sim *sim, int64_t ms, int64_t watched_ms)
{
    for (int64_t end_ms = sim->now_ms + ms; sim->now_ms < end_ms;) {
        world_run_until((sim->now_ms + STEP_MS) * WORLD_MS);
        time_enter(sim);
        supervisor_poll(sim);
        worker_oracle_check_idle(sim, watched_ms);
    }
}

/* Uses the default limits, and a short retention that must not expire the workers' offsets. */
static void configure(struct sim *sim)
{
    static const int32_t sessions[] = {2000, 4000, 10000};
    static const int32_t lingers[] = {0, 25, 25, 200, 1000};
    int32_t election_ms = sim->options.limits.election_timeout_ms;
    sim->options.session_ms = election_ms > 300 ? 10000 : sessions[rng_below(&sim->rng, 3)];
    worker_set.reports_load = rng_per_mille(&sim->rng, 300);
    sim->options.has_policies = sim->seed % 2 == 0;
    worker_set.is_stateful = sim->options.has_policies && sim->seed % 8 >= 2;
    worker_set.backoff_max_ms = sim->seed % 4 < 2 ? BACKOFF_SHORT_MS : BACKOFF_DEFAULT_MS;
    snprintf(
        sim->cluster->config, sizeof sim->cluster->config,
        "raft.election.timeout.ms=%d\nraft.heartbeat.interval.ms=%d\n"
        "raft.snapshot.threshold.bytes=65536\nraft.snapshot.trailing.bytes=4096\n"
        "disk.free.min.bytes=8388608\ncluster.nodes.strict=false\ngroup.balance.interval.ms=200\n"
        "group.shard.backoff.max.ms=%d\nworkers.append.linger.ms=%d\n"
        "offsets.retention.minutes=1\noffsets.retention.check.interval.ms=1000\ngroup.max."
        "rebalances.per.minute=%d\n",
        election_ms, election_ms / 6, worker_set.backoff_max_ms, lingers[sim->seed % 5],
        rng_per_mille(&sim->rng, 200) ? 30 : 0);
}

static const struct group *committed_group(const struct sim *sim)
{
    return state_group(coordinator_state(sim->reference), WORKER_SET_GROUP)->committed;
}

/* Under faults, a worker hardly ever lives for the minute that a default timeout would take. So
 * work is made to hang once they have ended. One worker restarts, and the others are asked to
 * release shards to it. */
static void begin_hung_work(struct sim *sim)
{
    for (int i = 0; i < WORKER_SET_SIZE; i++) {
        worker_set.workers[i].is_stuck = true;
    }
    worker_crash(sim, &worker_set.workers[0], true);
}

/* Hung work has now lasted for about a minute. Its worker leaves, so the work must end with the
 * release timeout, and the lease that the worker has at that time. */
static void end_hung_work(struct sim *sim)
{
    for (int i = 0; i < WORKER_SET_SIZE; i++) {
        struct worker *worker = &worker_set.workers[i];
        worker->is_stuck = false;
        if (worker_hangs(sim, worker)) {
            worker->is_leaving = true;
        }
    }

    int64_t end_ms = sim->now_ms + LIMIT_LEAVING_MS + 2 * sim->options.session_ms;
    for (int i = 0; i < WORKER_SET_SIZE; i++) {
        while (worker_hangs(sim, &worker_set.workers[i])) {
            if (sim->now_ms > end_ms) {
                sim_fail(sim, "after recovery, hung work outlasts its release timeout");
            }
            run_for(sim, STEP_MS, INT64_MAX);
        }
    }
}

/* Seeks and back-offs must end without an operator. So must the strikes that keep a shard away from
 * a young worker. */
static void await_deadlines(struct sim *sim)
{
    int64_t strikes_ms = worker_set.backoff_max_ms + LIMIT_CRASH_RESET_MS + STRIKES_SWEEP_MS;
    int64_t end_ms = sim->now_ms + strikes_ms + 2 * sim->options.session_ms;
    while (committed_group(sim)->consumer->pending_cause != CAUSE_NONE ||
           group_seek_is_waiting(committed_group(sim))) {
        if (sim->now_ms > end_ms) {
            sim_fail(sim, "after recovery, a seek, back-off or delay does not end");
        }
        run_for(sim, STEP_MS, INT64_MAX);
    }
}

static void check_policy(struct sim *sim)
{
    run_for(sim, 2 * sim->options.session_ms + POLICY_ADMIN_DELAY_MS_MAX, INT64_MAX);
    const char *why = oracle_policy_unmet(sim, committed_group(sim));
    if (why != NULL) {
        sim_fail(sim, "after recovery, %s", why);
    }
    worker_nemesis_lift_policy(sim);
}

/* Crashes the workers one by one, and then the leader. The failover must move no shard. */
static void run_recovery_stage(struct sim *sim)
{
    int32_t session_ms = sim->options.session_ms;
    sim->stage = STAGE_RECOVERY;
    nemesis_heal(sim);
    begin_hung_work(sim);
    run_for(sim, LOSSY_RPC_LATE_MS + 2 * session_ms, INT64_MAX);
    sim_trace(sim, "---- recovery, and the last late request has come");
    if (tap_leader(sim) < 0) {
        sim_fail(sim, "after recovery, there is no leader");
    }
    end_hung_work(sim);
    run_for(sim, 2 * session_ms, INT64_MAX); /* a deleted shard can be made again once it is free */
    worker_nemesis_make_shards(sim);
    run_for(sim, session_ms, INT64_MAX);
    await_deadlines(sim);
    if (sim->options.has_policies) {
        check_policy(sim);
    }
    int64_t since_ms = sim->now_ms;
    run_for(sim, 2 * session_ms + STEP_MS, since_ms);
    for (int i = 0; i < DEATHS; i++) {
        if (worker_set.backoff_max_ms == BACKOFF_DEFAULT_MS) {
            worker_nemesis_lift_policy(sim); /* only a first crash is taken over at once */
        }
        worker_crash(sim, &worker_set.workers[i], false);
        run_for(sim, 2 * session_ms + 2000, since_ms);
    }
    /* A failover ends ejections too, after which load balancing rightly moves shards. */
    worker_nemesis_lift_policy(sim);
    run_for(sim, 2 * session_ms + POLICY_ADMIN_DELAY_MS_MAX, since_ms);
    uint64_t handovers = worker_set.handovers;
    uint64_t loads = worker_set.loads;
    if (worker_set.is_stateful) {
        worker_standby_check(sim);
    }
    if (sim->faults->dead == 0) {
        node_kill(tap_leader(sim) + 1);
    }
    run_for(sim, 2 * session_ms, since_ms);
    if (worker_set.handovers != handovers) {
        sim_fail(sim, "shards have moved although only the leader has changed");
    }
    if (worker_set.loads != loads) {
        sim_fail(sim, "copies were loaded although only the leader has changed");
    }
}

/* Every worker crashes as soon as it has a shard, as if a database were down. The back-off must not
 * prolong that. */
static void run_outage_stage(struct sim *sim)
{
    sim_trace(sim, "---- outage");
    for (int64_t end_ms = sim->now_ms + OUTAGE_MS; sim->now_ms < end_ms;) {
        for (int i = 0; i < WORKER_SET_SIZE; i++) {
            if (!worker_has_nothing(&worker_set.workers[i])) {
                worker_crash(sim, &worker_set.workers[i], true);
            }
        }
        run_for(sim, STEP_MS, INT64_MAX);
    }
    int64_t since_ms = sim->now_ms;
    sim_trace(sim, "---- the outage is over");
    run_for(sim, WORKER_SET_RESTART_MS + RETURN_MS, INT64_MAX);
    for (int s = 0; s < WORKER_SET_SHARDS; s++) {
        if (worker_set.shard_models[s].worked_ms <= since_ms) {
            sim_fail(sim, "nobody has worked on %.3s since the outage", worker_set_shard(s).data);
        }
    }
}

static void run(const struct workload_config *setting)
{
    static struct sim sim;
    workload_kafka_open(&sim, setting);
    worker_set = (struct worker_set){0};
    sim.worker_set = &worker_set;
    configure(&sim);
    lossy_rpc_open(&sim);
    for (int i = 0; i < WORKER_SET_SIZE; i++) {
        worker_crash(&sim, &worker_set.workers[i], false);
    }
    worker_nemesis_start(&sim);
    nemesis_start(&sim);
    reconfig_start(&sim);
    run_for(&sim, sim.options.chaos_ms, INT64_MAX);
    run_recovery_stage(&sim);
    if (worker_set.backoff_max_ms == BACKOFF_DEFAULT_MS) {
        run_outage_stage(&sim);
    }
    workload_kafka_stop_nodes(&sim);
    lossy_rpc_close();
    workload_kafka_close(&sim);
}

static void print_stats(FILE *out)
{
    fprintf(out,
            "members=%" PRIu64 " handovers=%" PRIu64 " saves=%" PRIu64 " fencings=%" PRIu64
            " seeks=%" PRIu64 " resumptions=%" PRIu64 " expiries=%" PRIu64 " idle_ms_max=%" PRId64
            "\n",
            worker_set.members, worker_set.handovers, worker_set.saves, worker_set.fencings,
            worker_set.seeks, worker_set.resumptions, worker_set.expiries, worker_set.idle_ms_max);
}

const struct workload workload_workers = {
    .name = "workers",
    .help = "workers whose heartbeats are lost, duplicated and delayed (README.md)",
    .nodes = options_nodes,
    .run = run,
    .stats = print_stats,
};
