/* Acts as service manager and operator: restarts processes that have exited, and wipes a disk that
 * its node reports as damaged, so that the node rejoins. An unexplained exit fails the run. */
#include <stdio.h>
#include <string.h>

#include "raftlog/membership/members.h"
#include "raftlog/raftlog_state.h"
#include "server/server.h"
#include "tests/simulation/cluster/oracle/durability.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/tap.h"
#include "tests/simulation/cluster/runner/cluster.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/world/disk.h"
#include "tests/simulation/cluster/world/node.h"

enum {
    STARTS_BEFORE_WIPE = 2,
    LAG = 20,       /* proposals that a node may be behind the first one */
    FROZEN_MS = 100 /* poll interval while a machine is frozen */
};

/* Whether the node runs, and votes if it is a member. */
static bool is_healthy(int machine)
{
    const struct server *server = node_server(machine + 1);
    const struct raftlog *log = server != NULL ? server->driver.log : NULL;
    return log != NULL && (log->is_started || log->epoch.number == 0) &&
           (!raftlog_members_has_self(log) ||
            (log->is_started && log->startup.join_state == HELLO_VOTER));
}

/* ---- Starting ---- */

static void start(struct sim *sim, void *who, uint64_t what)
{
    struct machine *machine = who;
    struct cluster *cluster = sim->cluster;
    int at = machine->at;
    if (cluster->start_number[at] != what || cluster->is_dead[at] || node_is_on(at + 1)) {
        return;
    }
    if (node_is_frozen(at + 1)) {
        supervisor_start_later(sim, at, FROZEN_MS);
        return;
    }
    if (cluster->is_damaged[at] && cluster->failed_starts[at] >= STARTS_BEFORE_WIPE) {
        sim_trace(sim, "n%d: its disk is emptied, as its message says", at + 1);
        disk_wipe(at + 1);
        cluster->is_foreign[at] = false;
        cluster->must_have[at] = 0;
        cluster->failed_starts[at] = 0;
        cluster->reseeds++;
    }
    cluster->restarts++;
    node_configure(at + 1, cluster->config);
    node_name_peers(at + 1, reconfig_peer_count(sim, at));
    node_boot(at + 1);
}

void supervisor_start_later(struct sim *sim, int machine, int64_t after_ms)
{
    struct cluster *cluster = sim->cluster;
    uint64_t number = ++cluster->start_number[machine];
    cluster->start_by_ms[machine] = sim->now_ms + after_ms;
    events_add(sim, sim->now_ms + after_ms, start, &sim->machines[machine], number);
}

/* Without restarts, the rest of the run would pass while testing little. */
static void check_started(struct sim *sim, int machine)
{
    const struct cluster *cluster = sim->cluster;
    if (!node_is_on(machine + 1) && !cluster->is_dead[machine] &&
        sim->now_ms > cluster->start_by_ms[machine]) {
        sim_fail(sim, "nobody starts n%d again", machine + 1);
    }
}

/* ---- Exits ---- */

/* Whether an injected fault explains the exit. */
static bool is_explained(const struct sim *sim, int machine, const char *words)
{
    static const char *const never[] = {"raftlog_states_differ", "raftlog_snapshot_too_large",
                                        "raftlog_state_diverged", "ERROR configuration"};
    const struct faults *faults = sim->faults;
    for (size_t i = 0; i < sizeof never / sizeof never[0]; i++) {
        if (strstr(words, never[i]) != NULL) {
            return false;
        }
    }
    if (sim->cluster->is_force_stopped[machine]) {
        return true;
    }
    if (strstr(words, " stop_timeout ") != NULL &&
        sim->machines[machine].pauses_ms > sim->cluster->pauses_before_end_ms[machine]) {
        return true; /* it was paused beyond its shutdown deadline */
    }
    return faults->is_on[FAULT_disk_error] || faults->is_on[FAULT_disk_full] ||
           faults->is_on[FAULT_slow_disk] || faults->is_on[FAULT_slow_cpu] ||
           sim->cluster->is_damaged[machine];
}

static void quit(struct sim *sim, int machine)
{
    struct cluster *cluster = sim->cluster;
    const char *words = node_last_error(machine + 1);
    cluster->quits++;
    sim_trace(sim, "n%d quits: %s", machine + 1, words);
    if (!is_explained(sim, machine, words)) {
        sim_fail(sim, "n%d quits without a reason: %s", machine + 1, words);
    }
    if (strstr(words, "remove this node's data directory") != NULL ||
        strstr(words, "restore a backup") != NULL) {
        if (!cluster->is_damaged[machine]) {
            sim_fail(sim, "n%d advises giving up intact data: %s", machine + 1, words);
        }
        cluster->failed_starts[machine]++;
    } else if (strstr(words, " belongs to ") != NULL || strstr(words, "a newer r") != NULL) {
        cluster->failed_starts[machine]++; /* the operator knows that this is not its volume */
    }
}

static void ended(void *ctx, int node, enum node_end end)
{
    struct sim *sim = ctx;
    struct cluster *cluster = sim->cluster;
    int machine = node - 1;
    time_enter(sim);
    cluster->changed_ms = sim->now_ms;
    sim_trace(sim, "n%d ended: %s", node, node_end_text(end));
    if (end == NODE_ABORTED) {
        sim_fail(sim, "n%d: a broken invariant: %s", node, node_last_error(node));
    }
    if (end == NODE_EXITED) {
        for (const struct message *at = sim->started; at != NULL; at = at->next_all) {
            if (at->machine == machine) {
                sim_fail(sim, "n%d ends in good order and never responded to API %d (%d)", node,
                         at->req.api_key, at->correlation_id);
            }
        }
    }
    if (end == NODE_QUIT) {
        quit(sim, machine);
    }
    tap_ended(sim, machine);
    if (!sim->is_over) {
        supervisor_start_later(sim, machine, rng_between(&sim->rng, 100, 4000));
    }
}

static void booted(void *ctx, int node)
{
    struct sim *sim = ctx;
    time_enter(sim);
    sim->cluster->changed_ms = sim->now_ms;
    sim->cluster->is_force_stopped[node - 1] = false;
    sim->cluster->stopped_at_ms[node - 1] = -1;
    sim_trace(sim, "n%d starts", node);
}

/* The node has just loaded its log and says so. No other node has had time to tell it what is
 * missing. */
static void check_join_state(struct sim *sim, int node, const char *line)
{
    const char *started = strstr(line, "raftlog_started ");
    uint64_t must_have = sim->cluster->must_have[node - 1];
    unsigned long long last = 0;
    char join_state[16] = "";
    if (started != NULL && must_have > 0 &&
        sscanf(started, "raftlog_started node=%*d term=%*u last_index=%llu join_state=%15s", &last,
               join_state) == 2 &&
        strcmp(join_state, "voter") == 0 && last < must_have) {
        sim_fail(sim, "n%d votes without entries up to %llu that it had, and has not noticed", node,
                 (unsigned long long)must_have);
    }
}

/* The operator has read that the node has the disk of another cluster. */
static void empty_foreign(struct sim *sim, void *who, uint64_t machine)
{
    (void)who;
    if (sim->cluster->is_foreign[machine]) {
        sim->cluster->failed_starts[machine] = STARTS_BEFORE_WIPE;
        node_kill((int)machine + 1);
    }
}

static void logged(void *ctx, int node, const char *line)
{
    struct sim *sim = ctx;
    if (strstr(line, " stopping ") != NULL) {
        sim->cluster->pauses_before_end_ms[node - 1] = sim->machines[node - 1].pauses_ms;
    } else if (strstr(line, " stopped_immediately ") != NULL) { /* second SIGTERM */
        sim->cluster->is_force_stopped[node - 1] = true;
    } else if (strstr(line, " raftlog_config_epoch_closing ") != NULL) {
        time_enter(sim);
        nemesis_inject_soon(sim);
    } else if (strstr(line, "other-cluster") != NULL) {
        time_enter(sim);
        events_add(sim, sim->now_ms + rng_below(&sim->rng, 8000), empty_foreign, NULL,
                   (uint64_t)node - 1);
    }
    check_join_state(sim, node, line);
}

/* ---- Pauses ---- */

void supervisor_stop(struct sim *sim, int machine, bool is_frozen, bool loses_time)
{
    bool is_done = is_frozen ? node_freeze(machine + 1, loses_time) : node_stop(machine + 1);
    if (is_done && sim->cluster->stopped_at_ms[machine] < 0) {
        sim_trace(sim, "n%d stands still", machine + 1);
        sim->cluster->stopped_at_ms[machine] = sim->now_ms;
    }
}

void supervisor_continue(struct sim *sim, int machine)
{
    int64_t since_ms = sim->cluster->stopped_at_ms[machine];
    if (node_is_frozen(machine + 1)) {
        node_thaw(machine + 1);
    } else if (node_is_stopped(machine + 1)) {
        node_continue(machine + 1);
    }
    bool goes_on = !node_is_frozen(machine + 1) && !node_is_stopped(machine + 1);
    if (since_ms >= 0 && goes_on) {
        sim_trace(sim, "n%d goes on", machine + 1);
        sim->machines[machine].pauses_ms += sim->now_ms - since_ms;
        sim->cluster->stopped_at_ms[machine] = -1;
    }
}

/* ---- Damage ---- */

bool supervisor_may_tear_writes(const struct sim *sim, int machine)
{
    for (int i = 0; i < sim->machines_count; i++) {
        if (sim->cluster->is_damaged[i] && i != machine) {
            return false;
        }
    }
    return true;
}

bool supervisor_may_damage(const struct sim *sim, int machine)
{
    for (int i = 0; i < sim->machines_count; i++) {
        if (i != machine && !is_healthy(i)) {
            return false;
        }
    }
    return supervisor_may_tear_writes(sim, machine) && sim->position > 0 &&
           reconfig_tolerates_disk_loss(sim);
}

void supervisor_damage(struct sim *sim, int machine)
{
    sim->cluster->is_damaged[machine] = true;
    for (int i = 0; i < sim->machines_count; i++) {
        if (!supervisor_may_tear_writes(sim, i)) { /* cancels the faults that are still to come */
            disk_fail_no_more(i + 1);
            node_lose_power_at_step(i + 1, 0);
        }
    }
}

void supervisor_expect_detection(struct sim *sim, int machine, const char *path)
{
    unsigned long long last = 0;
    const char *name = strrchr(path, '/');
    if (name != NULL && sscanf(name, "/%*u-%llu", &last) == 1) {
        sim->cluster->must_have[machine] = last;
    }
}

void supervisor_poll(struct sim *sim)
{
    struct cluster *cluster = sim->cluster;
    for (int i = 0; i < sim->machines_count; i++) {
        const struct machine *machine = &sim->machines[i];
        check_started(sim, i);
        if (cluster->is_foreign[i] && durability_log_of(i) != NULL &&
            durability_log_of(i)->guard.leader_id != 0) {
            sim_fail(sim, "n%d takes part with the disk of another cluster", i + 1);
        }
        if (cluster->is_damaged[i] && !cluster->is_foreign[i] && machine->core != NULL &&
            is_healthy(i) && durability_log_of(i) != NULL &&
            durability_log_of(i)->epoch.number >= cluster->reconfig.epoch &&
            machine->position + LAG >= sim->position) {
            sim_trace(sim, "n%d has caught up", i + 1);
            cluster->is_damaged[i] = false;
            cluster->must_have[i] = 0;
            cluster->failed_starts[i] = 0;
        }
    }
}

/* ---- Setup and teardown ---- */

void supervisor_open(struct sim *sim)
{
    static const struct node_events events = {booted, ended, logged};
    struct cluster *cluster = sim->cluster;
    cluster->sim = sim;
    for (int i = 0; i < sim->machines_count; i++) {
        cluster->stopped_at_ms[i] = -1;
    }
    node_listen(&events, sim);
    for (int i = 0; i < sim->machines_count; i++) {
        supervisor_start_later(sim, i, rng_below(&sim->rng, 1500));
    }
}

void supervisor_close(struct sim *sim)
{
    static const struct node_events nobody = {NULL, NULL, NULL};
    node_listen(&nobody, sim);
    node_watch_iterations(NULL, NULL);
}
