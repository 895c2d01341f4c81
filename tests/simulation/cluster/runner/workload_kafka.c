/* The stages of a run: chaos, recovery, failover and end. See README.md. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "tests/simulation/cluster/clients/classic_client.h"
#include "tests/simulation/cluster/clients/fuzzer.h"
#include "tests/simulation/cluster/clients/standalone.h"
#include "tests/simulation/cluster/clients/subscriber.h"
#include "tests/simulation/cluster/clients/tcp_client.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/cluster/oracle/tap.h"
#include "tests/simulation/cluster/runner/cluster.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/runner/workload_kafka.h"
#include "tests/simulation/cluster/world/node.h"

enum {
    RECOVERY_MS = 60000, /* duration of the recovery stage */
    LEADER_MS = 5000,    /* deadline for a leader */
    COMMIT_MS = 8000,    /* deadline for an acknowledged commit */
    GRACE_MS = 10000,    /* later requests must not time out */
    CATCH_UP_MS = 10000, /* deadline for the replicas to converge */
    QUIET_MS = 25000,
    STOP_MS = 20000
};

/* Statistics, printed after the run. */
static struct stats {
    struct tap_counts tap;
    struct oracle oracle;
    struct faults faults;
    uint64_t requests, responses, timeouts, quits, restarts, reseeds, epochs;
    int64_t settled_ms, simulated_ms;
} stats;

/* ---- Reporting ---- */

void sim_fail(struct sim *sim, const char *format, ...)
{
    char text[1024];
    va_list args;
    (void)sim;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    world_fail("%s", text);
}

void sim_trace(struct sim *sim, const char *format, ...)
{
    char text[1024];
    va_list args;
    (void)sim;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    world_trace(0, "%s", text);
}

static void print_epilogue(void *ctx)
{
    options_print(ctx, stdout);
}

/* ---- Periodic checks ---- */

static void watch(struct sim *sim, void *who, uint64_t what)
{
    (void)who;
    (void)what;
    if (sim->is_over) {
        return;
    }
    supervisor_poll(sim);
    for (const struct message *at = sim->started; at != NULL; at = at->next_all) {
        if (sim->cluster->stopped_at_ms[at->machine] < 0) {
            oracle_check_bound(sim, &sim->machines[at->machine], at);
        }
    }
    events_add(sim, sim->now_ms + 250, watch, NULL, 0);
}

/* Since when all nodes are healthy; INT64_MAX: they are not. */
static int64_t recovery_since_ms = INT64_MAX;

void time_check_timeout(struct sim *sim, const struct message *message)
{
    bool is_dead = sim->cluster->is_dead[message->machine];
    if (sim->stage == STAGE_RECOVERY && !is_dead &&
        message->sent_ms - GRACE_MS > recovery_since_ms) {
        sim_fail(sim, "API %d got no response in time although there are no faults",
                 message->req.api_key);
    }
}

static void run_until(struct sim *sim, int64_t end_ms)
{
    world_run_until(end_ms * WORLD_MS);
    time_enter(sim);
}

/* ---- Recovery ---- */

/* Returns whether all nodes run that should, and vote. A node that rejoins needs time for this. */
static bool all_nodes_vote(const struct sim *sim)
{
    for (int i = 0; i < sim->machines_count; i++) {
        if (!sim->cluster->is_dead[i] &&
            (sim->machines[i].core == NULL || sim->cluster->is_damaged[i])) {
            return false;
        }
    }
    return true;
}

static void wait_for_nodes(struct sim *sim)
{
    int64_t began_ms = sim->now_ms;
    while (!all_nodes_vote(sim) || !reconfig_is_complete(sim)) {
        run_until(sim, sim->now_ms + 100);
        supervisor_poll(sim);
        if (sim->now_ms - began_ms > RECOVERY_MS) {
            sim_fail(sim, "not all nodes are back %d s after the last fault", RECOVERY_MS / 1000);
        }
    }
}

/* The topics for which all clients commit. */
static bool has_topics(const struct sim *sim)
{
    char name[TEXT];
    for (int i = 0; i < TOPICS; i++) {
        snprintf(name, sizeof name, "t%d", i);
        if (state_topic(coordinator_state(sim->reference), span_from_cstr(name)) == NULL) {
            return false;
        }
    }
    return true;
}

/* Groups must settle within 10 s after the longer of session timeout and rebalance timeout. */
static void settle(struct sim *sim)
{
    int64_t began_ms = sim->now_ms;
    int64_t woken_ms = liveness_last_resume_ms(sim);
    uint64_t acknowledged = sim->oracle->acknowledged;
    bool can_commit = !sim->options.has_small_limits && has_topics(sim);
    const char *why = "";
    int64_t calm_ms = 0;
    while (calm_ms < 3000 || sim->now_ms < began_ms + RECOVERY_MS) {
        run_until(sim, sim->now_ms + 250);
        why = liveness_unmet(sim);
        calm_ms = why == NULL ? calm_ms + 250 : 0;
        if (why == NULL && sim->settled_ms == 0) {
            sim->settled_ms = sim->now_ms - began_ms;
        }
        if (why != NULL && liveness_is_overdue(sim, woken_ms)) {
            sim_fail(sim, "no rest after %" PRId64 " ms: %s", sim->now_ms - woken_ms, why);
        }
        int64_t changed_ms =
            sim->cluster->changed_ms; /* a node that was instructed to end before */
        changed_ms = changed_ms > began_ms ? changed_ms : began_ms;
        if (sim->now_ms - changed_ms > LEADER_MS && tap_leader(sim) < 0) {
            sim_fail(sim, "nobody leads %" PRId64 " ms after the last fault",
                     sim->now_ms - changed_ms);
        }
        if (sim->now_ms - changed_ms > COMMIT_MS && can_commit &&
            sim->oracle->acknowledged == acknowledged) {
            sim_fail(sim, "no commit is acknowledged %" PRId64 " ms after the last fault",
                     sim->now_ms - changed_ms);
        }
    }
}

/* All nodes must apply what is committed now. Their states are compared whenever they apply
 * something. */
static void wait_for_replicas(struct sim *sim)
{
    int64_t began_ms = sim->now_ms;
    uint64_t position = sim->position;
    while (!tap_has_reached(sim, position)) {
        run_until(sim, sim->now_ms + 5);
        if (sim->now_ms - began_ms > CATCH_UP_MS) {
            sim_fail(sim, "a replica was behind for %d s although there are no faults",
                     CATCH_UP_MS / 1000);
        }
    }
}

static void run_recovery_stage(struct sim *sim)
{
    sim_trace(sim, "---- recovery");
    sim->stage = STAGE_RECOVERY;
    nemesis_heal(sim);
    wait_for_nodes(sim);
    recovery_since_ms = sim->now_ms;
    standalones_create_topics(sim); /* an operator may have deleted all topics */
    standalones_start_canary(sim, RECOVERY_MS);
    settle(sim);
    wait_for_replicas(sim);
}

/* ---- Failover: no client may notice that the leader is killed ---- */

static void run_failover_stage(struct sim *sim)
{
    struct liveness_epochs numbers;
    int64_t end_ms = sim->now_ms + QUIET_MS;
    sim_trace(sim, "---- failover");
    sim->stage = STAGE_FAILOVER;
    liveness_save_epochs(sim, &numbers);
    while (sim->now_ms < end_ms) {
        int leader = tap_leader(sim);
        if (leader >= 0 && all_nodes_vote(sim)) {
            if (rng_per_mille(&sim->rng, 300)) {
                node_signal(leader + 1, NODE_SIGNAL_TERM);
            } else {
                node_kill(leader + 1);
            }
        }
        run_until(sim, sim->now_ms + rng_between(&sim->rng, 5000, 9000));
    }
    wait_for_nodes(sim);
    liveness_check_epochs(sim, &numbers);
}

/* ---- End ---- */

static void end_members(struct sim *sim)
{
    int64_t ms = sim->options.session_ms + 10000;
    sim_trace(sim, "---- end");
    sim->stage = STAGE_END;
    liveness_end_members(sim);
    run_until(sim, sim->now_ms + ms);
    liveness_check_ended(sim, ms);
    wait_for_replicas(sim);
    oracle_check_cells(sim);
}

/* Shuts the nodes down gracefully. Every request must have received a response. */
void workload_kafka_stop_nodes(struct sim *sim)
{
    int64_t end_ms = sim->now_ms + STOP_MS;
    bool is_any_on = true;
    sim->is_over = true;
    for (int i = 0; i < sim->machines_count; i++) {
        node_signal(i + 1, NODE_SIGNAL_TERM);
    }
    while (is_any_on && sim->now_ms < end_ms) {
        run_until(sim, sim->now_ms + 100);
        is_any_on = false;
        for (int i = 0; i < sim->machines_count; i++) {
            is_any_on = is_any_on || node_is_on(i + 1);
        }
    }
    if (is_any_on) {
        sim_fail(sim, "a node did not end within %d s", STOP_MS / 1000);
    }
    if (sim->started != NULL) {
        sim_fail(sim, "API %d never got a response", sim->started->req.api_key);
    }
}

/* Fails a run that did too little work to test anything. */
static void check_work(struct sim *sim)
{
    const struct oracle *oracle = sim->oracle;
    if (sim->options.has_small_limits || sim->options.chaos_ms < 30000) {
        return;
    }
    if (oracle->acknowledged < 20 || oracle->reads < 20 || oracle->generations < 1 ||
        tap_counts()->elections < 1 || sim->wire->responses < 100) {
        sim_fail(sim,
                 "a run without work says nothing: %" PRIu64 " commits, %" PRIu64 " reads, %" PRIu64
                 " generations, %" PRIu64 " elections",
                 oracle->acknowledged, oracle->reads, oracle->generations, tap_counts()->elections);
    }
}

/* ---- Setup and teardown ---- */

void workload_kafka_open(struct sim *sim, const struct workload_config *setting)
{
    *sim = (struct sim){.seed = setting->seed, .is_traced = setting->is_traced};
    sim->rng.state = setting->seed * UINT64_C(0x2545f4914f6cdd1d) + 1;
    sim->faults = calloc(1, sizeof *sim->faults);
    sim->cluster = calloc(1, sizeof *sim->cluster);
    ensure(sim->faults != NULL && sim->cluster != NULL);
    recovery_since_ms = INT64_MAX;
    world_set_epilogue(print_epilogue, sim);
    time_enter(sim);
    options_draw(sim, setting);
    if (sim->faults->is_on[FAULT_foreign]) {
        foreign_cluster_run(sim);
    }
    wire_open(sim);
    oracle_init(sim);
    tap_open(sim);
    supervisor_open(sim);
}

void workload_kafka_close(struct sim *sim)
{
    supervisor_close(sim);
    wire_close(sim);
    oracle_close(sim);
    tap_close(sim);
    time_close();
    world_set_epilogue(NULL, NULL);
    free(sim->faults);
    free(sim->cluster);
}

static void begin(struct sim *sim, const struct workload_config *setting)
{
    workload_kafka_open(sim, setting);
    classic_clients_init(sim);
    subscribers_init(sim);
    standalones_init(sim);
    standalones_create_topics(sim);
    if (sim->faults->is_on[FAULT_fuzzer]) {
        fuzzers_start(sim);
    }
    nemesis_start(sim);
    reconfig_start(sim);
    watch(sim, NULL, 0);
}

static void end(struct sim *sim)
{
    stats = (struct stats){
        .tap = *tap_counts(),
        .oracle = *sim->oracle,
        .faults = *sim->faults,
        .requests = sim->requests,
        .responses = sim->wire->responses,
        .timeouts = sim->wire->timeouts,
        .quits = sim->cluster->quits,
        .restarts = sim->cluster->restarts,
        .reseeds = sim->cluster->reseeds,
        .epochs = sim->cluster->reconfig.epoch,
        .settled_ms = sim->settled_ms,
        .simulated_ms = sim->now_ms,
    };
    fuzzers_close();
    classic_clients_close(sim);
    subscribers_close(sim);
    standalones_close(sim);
    workload_kafka_close(sim);
}

static void run(const struct workload_config *setting)
{
    static struct sim sim;
    begin(&sim, setting);
    run_until(&sim, sim.options.chaos_ms);
    run_recovery_stage(&sim);
    if (sim.faults->dead == 0) {
        run_failover_stage(&sim);
    }
    end_members(&sim);
    workload_kafka_stop_nodes(&sim);
    check_work(&sim);
    end(&sim);
}

static void print_stats(FILE *out)
{
    const struct stats *f = &stats;
    uint64_t injected = 0;
    for (int i = 0; i < FAULT_KINDS; i++) {
        injected += f->faults.injected[i];
    }
    fprintf(out,
            "simulated_s=%" PRId64 " requests=%" PRIu64 " responses=%" PRIu64 " timeouts=%" PRIu64
            " entries=%" PRIu64 " commits=%" PRIu64 " fenced=%" PRIu64 " reads=%" PRIu64
            " generations=%" PRIu64 " evictions=%" PRIu64 " elections=%" PRIu64 " taken=%" PRIu64
            " thrown_out=%" PRIu64 " suspensions=%" PRIu64 " restored=%" PRIu64 " faults=%" PRIu64
            " quits=%" PRIu64 " starts=%" PRIu64 " reseeds=%" PRIu64 " foreign=%" PRIu64
            " config_epochs=%" PRIu64 " settled_ms=%" PRId64 "\n",
            f->simulated_ms / 1000, f->requests, f->responses, f->timeouts, f->tap.entries,
            f->oracle.acknowledged, f->oracle.fenced, f->oracle.reads, f->oracle.generations,
            f->oracle.evictions, f->tap.elections, f->oracle.taken, f->oracle.members_fenced,
            f->tap.suspensions, f->tap.restored, injected, f->quits, f->restarts, f->reseeds,
            f->tap.foreign_requests, f->epochs, f->settled_ms);
}

const struct workload workload_kafka = {
    .name = "kafka",
    .help = "Kafka clients under faults (README.md)",
    .nodes = options_nodes,
    .run = run,
    .stats = print_stats,
};
