/* Schedules and injects random faults: failovers, crashes, pauses, log errors and disconnects. */
#include "rpc/base/ensure.h"
#include "tests/simulation/cluster/clients/classic_client.h"
#include "tests/simulation/cluster/oracle/oracle.h"
#include "tests/simulation/core/cluster.h"
#include "tests/simulation/core/wire.h"

static int random_machine(struct sim *sim)
{
    return (int)rng_below(&sim->rng, MACHINES);
}

static bool can_lead(const struct sim *sim, int machine)
{
    const struct machine *m = &sim->machines[machine];
    return m->core != NULL && !cluster_is_paused(sim, m) && !m->own->is_stopping;
}

static void fail_over(struct sim *sim)
{
    int machine = random_machine(sim);
    bool is_cut = sim->faults->cuts && rng_per_mille(&sim->rng, 500);
    if (!can_lead(sim, machine)) {
        return;
    }
    int64_t settling_ms =
        rng_per_mille(&sim->rng, 100) ? rng_below(&sim->rng, 2000) : rng_below(&sim->rng, 60);
    bool is_committed = rng_per_mille(&sim->rng, 500);
    cluster_fail_over(sim, machine, is_committed, is_cut ? rng_below(&sim->rng, 600) : 0,
                      settling_ms);
}

/* Raft elects a leader sooner or later. */
static void watch(struct sim *sim, void *who, uint64_t what)
{
    struct cluster *cluster = sim->cluster;
    (void)who;
    (void)what;
    if (sim->is_over) {
        return;
    }
    events_add(sim, sim->now_ms + rng_between(&sim->rng, 150, 700), watch, NULL, 0);
    wire_check(sim);
    const struct machine *leader = cluster->leader < 0 ? NULL : &sim->machines[cluster->leader];
    bool is_asleep = leader != NULL && cluster_is_paused(sim, leader);
    bool is_leaving = leader != NULL && leader->own->is_stopping && rng_per_mille(&sim->rng, 500);
    if (leader == NULL || is_leaving || (is_asleep && rng_per_mille(&sim->rng, 300))) {
        fail_over(sim);
    }
}

static void restart_event(struct sim *sim, void *who, uint64_t what)
{
    struct machine *machine = who;
    (void)what;
    cluster_restart(sim, machine->at);
}

static void crash(struct sim *sim, int machine)
{
    cluster_crash(sim, machine, rng_per_mille(&sim->rng, 500));
    events_add(sim, sim->now_ms + rng_between(&sim->rng, 100, 10000), restart_event,
               &sim->machines[machine], 0);
}

static void end_event(struct sim *sim, void *who, uint64_t incarnation)
{
    struct machine *machine = who;
    if (machine->core != NULL && machine->incarnation == incarnation) {
        crash(sim, machine->at);
    }
}

static void stop(struct sim *sim, int machine)
{
    struct machine *m = &sim->machines[machine];
    if (m->core == NULL || cluster_is_paused(sim, m)) {
        return;
    }
    cluster_stop(sim, machine);
    events_add(sim, sim->now_ms + rng_between(&sim->rng, 100, 2000), end_event, m, m->incarnation);
}

static void heal_log(struct sim *sim, void *who, uint64_t what)
{
    (void)who;
    (void)what;
    sim->cluster->rejecting = 0;
    sim->cluster->commit_ms_max = 5;
    sim->cluster->lag_ms_max = 20;
    sim->cluster->is_wall_off = false;
}

static void thaw_event(struct sim *sim, void *who, uint64_t what)
{
    struct machine *machine = who;
    (void)what;
    cluster_thaw(sim, machine->at);
}

static void snapshot(struct sim *sim, int machine)
{
    cluster_freeze(sim, machine);
    events_add(sim, sim->now_ms + rng_below(&sim->rng, 3000), thaw_event, &sim->machines[machine],
               0);
}

static void break_some_channel(struct sim *sim)
{
    for (struct channel *channel = sim->wire->channels; channel != NULL; channel = channel->next) {
        if (channel_is_busy(channel) && rng_per_mille(&sim->rng, 300)) {
            channel_break(sim, channel);
            return;
        }
    }
}

static void degrade_log(struct sim *sim, const struct faults *faults)
{
    struct cluster *cluster = sim->cluster;
    if (faults->rejects && rng_per_mille(&sim->rng, 500)) {
        cluster->rejecting = (int)rng_between(&sim->rng, 100, 1000);
        cluster->rejects_as_follower = rng_per_mille(&sim->rng, 300);
    }
    if (faults->is_slow) {
        cluster->commit_ms_max = rng_between(&sim->rng, 50, 4000);
        cluster->lag_ms_max = rng_between(&sim->rng, 20, 3000);
    }
    if (faults->loses_wall) {
        sim->cluster->is_wall_off = true;
    }
    events_add(sim, sim->now_ms + rng_between(&sim->rng, 100, 6000), heal_log, NULL, 0);
}

static void inject(struct sim *sim)
{
    const struct faults *faults = sim->faults;
    int machine = random_machine(sim);
    if (rng_per_mille(&sim->rng, 500) && sim->cluster->leader >= 0) {
        machine = sim->cluster->leader;
    }
    sim->injected++;
    switch (rng_below(&sim->rng, 9)) {
        case 0:
            if (faults->fails_over) {
                fail_over(sim);
            }
            break;
        case 1:
            if (faults->crashes) {
                crash(sim, machine);
            }
            break;
        case 2:
            if (faults->pauses) {
                cluster_pause(sim, machine, rng_between(&sim->rng, 50, 4000));
            }
            break;
        case 3:
            if (faults->stops) {
                stop(sim, machine);
            }
            break;
        case 4:
            degrade_log(sim, faults);
            break;
        case 5:
            if (faults->jumps_wall) {
                sim->cluster->wall_ahead_ms += rng_below(&sim->rng, 3 * 24) * 3600 * 1000;
            }
            break;
        case 6:
            if (faults->snapshots) {
                snapshot(sim, machine);
            }
            break;
        case 7:
            if (faults->installs) {
                cluster_install(sim, machine, random_machine(sim));
            }
            break;
        default:
            if (faults->breaks_channels) {
                break_some_channel(sim);
            }
            break;
    }
}

static void inject_event(struct sim *sim, void *who, uint64_t what)
{
    (void)who;
    (void)what;
    if (sim->stage != STAGE_CHAOS || sim->is_over) {
        return;
    }
    inject(sim);
    events_add(sim, sim->now_ms + rng_between(&sim->rng, 50, 3000), inject_event, NULL, 0);
}

void nemesis_start(struct sim *sim)
{
    events_add(sim, 0, watch, NULL, 0);
    events_add(sim, rng_below(&sim->rng, 10000), inject_event, NULL, 0);
}

void nemesis_heal(struct sim *sim)
{
    heal_log(sim, NULL, 0);
    for (int i = 0; i < MACHINES; i++) {
        struct machine *machine = &sim->machines[i];
        if (machine->own->is_stopping) {
            cluster_crash(sim, i, true);
        }
        cluster_restart(sim, i);
    }
    for (struct channel *channel = sim->wire->channels; channel != NULL; channel = channel->next) {
        if (channel->machine >= 0 &&
            channel->incarnation != sim->machines[channel->machine].incarnation) {
            channel_break(sim, channel); /* its node is unreachable */
        }
        if (sim->faults->delays && channel_is_busy(channel)) {
            /* a delayed message must not disturb the failover stage */
            channel_break(sim, channel);
        }
    }
}
