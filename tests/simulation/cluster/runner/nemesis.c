/* Schedules and injects random process, network, disk and clock faults. */
#include "tests/simulation/cluster/clients/tcp_client.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/oracle/tap.h"
#include "tests/simulation/cluster/runner/cluster.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/world/disk.h"
#include "tests/simulation/cluster/world/network.h"
#include "tests/simulation/cluster/world/node.h"

enum { DISK_BYTES = 1 << 30, DAY_S = 24 * 3600 };

/* ---- Random choices ---- */

static int64_t random_ms(struct sim *sim)
{
    return rng_between(&sim->rng, 20, sim->faults->length_ms);
}

static int random_node(struct sim *sim)
{
    return (int)rng_between(&sim->rng, 1, sim->machines_count);
}

static int victim(struct sim *sim)
{
    int leader = tap_leader(sim);
    bool is_leader = leader >= 0 && rng_per_mille(&sim->rng, sim->faults->leader_per_mille);
    return is_leader ? leader + 1 : random_node(sim);
}

static void later(struct sim *sim, event_fn *fn, int node)
{
    events_add(sim, sim->now_ms + random_ms(sim), fn, &sim->machines[node - 1], (uint64_t)node);
}

/* ---- Processes and machines ---- */

static void crash(struct sim *sim)
{
    node_kill(victim(sim));
}

static void lose_power(struct sim *sim)
{
    int node = victim(sim);
    if (supervisor_may_tear_writes(sim, node - 1)) {
        node_lose_power(node);
    }
}

static void end_in_some_step(struct sim *sim)
{
    int node = victim(sim);
    unsigned steps = (unsigned)rng_between(&sim->rng, 1, 60);
    if (rng_per_mille(&sim->rng, 500) && supervisor_may_tear_writes(sim, node - 1)) {
        node_lose_power_at_step(node, steps);
    } else {
        node_kill_at_step(node, steps);
    }
}

static void resume(struct sim *sim, void *who, uint64_t node)
{
    (void)who;
    supervisor_continue(sim, (int)node - 1);
}

static void stop(struct sim *sim)
{
    int node = victim(sim);
    supervisor_stop(sim, node - 1, false, false);
    later(sim, resume, node);
}

static void freeze(struct sim *sim)
{
    int node = victim(sim);
    supervisor_stop(sim, node - 1, true, rng_per_mille(&sim->rng, 500));
    later(sim, resume, node);
}

static void terminate(struct sim *sim)
{
    node_signal(victim(sim), NODE_SIGNAL_TERM);
}

static void storm(struct sim *sim)
{
    bool is_power = rng_per_mille(&sim->rng, 500);
    int spared = rng_per_mille(&sim->rng, 500) ? random_node(sim) : 0;
    for (int node = 1; node <= sim->machines_count; node++) {
        if (node == spared) {
            continue;
        }
        if (is_power && supervisor_may_tear_writes(sim, node - 1)) {
            node_lose_power(node);
        } else {
            node_kill(node);
        }
    }
}

/* ---- Network ---- */

static void end_partition(struct sim *sim, void *who, uint64_t what)
{
    (void)sim;
    (void)who;
    (void)what;
    network_partition(0);
}

static void partition(struct sim *sim)
{
    unsigned side = 1U << victim(sim);
    if (rng_per_mille(&sim->rng, 500)) {
        side |= 1U << random_node(sim);
    }
    sim_trace(sim, "partition %x", side);
    network_partition(side);
    later(sim, end_partition, 1);
}

/* Both ends of a link in one number; 0: all links. */
static uint64_t random_link(struct sim *sim)
{
    int from = victim(sim);
    int to = rng_per_mille(&sim->rng, 300) ? 0 : random_node(sim);
    return (uint64_t)(rng_per_mille(&sim->rng, 500) ? from * 64 + to : to * 64 + from);
}

static void heal_link(struct sim *sim, void *who, uint64_t link)
{
    (void)sim;
    (void)who;
    int from = (int)link / 64;
    int to = (int)link % 64;
    network_cut(from, to, false);
    network_hold(from, to, false);
    network_set_link(from, to, &network_link_default);
}

static void for_a_while(struct sim *sim, uint64_t link)
{
    events_add(sim, sim->now_ms + random_ms(sim), heal_link, sim->machines, link);
}

static void cut_one_way(struct sim *sim)
{
    uint64_t link = random_link(sim);
    network_cut((int)link / 64, (int)link % 64, true);
    for_a_while(sim, link);
}

static void lose_packets(struct sim *sim)
{
    uint64_t link = rng_per_mille(&sim->rng, 300) ? 0 : random_link(sim);
    struct network_link worse = {.min_us = 100};
    worse.max_us = rng_between(&sim->rng, 500, 100000);
    worse.tail_per_mille = (int)rng_below(&sim->rng, 100);
    worse.tail_us = rng_between(&sim->rng, 1000, 1000000);
    worse.loss_per_mille = (int)rng_below(&sim->rng, 300);
    network_set_link((int)link / 64, (int)link % 64, &worse);
    for_a_while(sim, link);
}

static void throttle(struct sim *sim)
{
    uint64_t link = random_link(sim);
    struct network_link slow = network_link_default;
    slow.bytes_per_second = INT64_C(1) << rng_between(&sim->rng, 16, 23); /* 64 KiB to 8 MiB */
    network_set_link((int)link / 64, (int)link % 64, &slow);
    for_a_while(sim, link);
}

static void hold(struct sim *sim)
{
    uint64_t link = random_link(sim);
    network_hold((int)link / 64, (int)link % 64, true);
    for_a_while(sim, link);
}

static void reset(struct sim *sim)
{
    if (rng_per_mille(&sim->rng, 500)) {
        wire_break_some(sim, (int)rng_between(&sim->rng, 20, 500));
    } else {
        int node = victim(sim);
        network_break(node, rng_per_mille(&sim->rng, 500) ? 0 : random_node(sim));
    }
}

static void cut_clients(struct sim *sim)
{
    int node = victim(sim);
    for (int client = 0; client < CLASSIC_CLIENTS_MAX + STANDALONES_MAX; client++) {
        if (rng_per_mille(&sim->rng, 500)) {
            continue;
        }
        int host = network_client_host(client);
        bool is_to = rng_per_mille(&sim->rng, 500);
        int from = is_to ? host : node;
        int to = is_to ? node : host;
        network_cut(from, to, true);
        for_a_while(sim, (uint64_t)(from * 64 + to));
    }
}

/* ---- Disks ---- */

static void heal_disk(struct sim *sim, void *who, uint64_t node)
{
    (void)sim;
    (void)who;
    disk_set_speed((int)node, &disk_speed_default);
    disk_fail_no_more((int)node);
    disk_set_capacity((int)node, DISK_BYTES);
}

static void slow_disk(struct sim *sim)
{
    int node = victim(sim);
    struct disk_speed slow = {.min_us = 1000};
    slow.max_us = rng_between(&sim->rng, 2000, 300000);
    slow.tail_per_mille = (int)rng_below(&sim->rng, 100);
    slow.tail_us = rng_between(&sim->rng, 10000, 2000000);
    disk_set_speed(node, &slow);
    later(sim, heal_disk, node);
}

static void fail_disk(struct sim *sim)
{
    static const unsigned some[] = {
        DISK_WRITE, DISK_SYNC, DISK_NAMES, DISK_ALLOCATE, DISK_WRITE | DISK_SYNC,
        DISK_OPEN,  DISK_READ, DISK_ANY};
    int node = victim(sim);
    unsigned operations = some[rng_below(&sim->rng, 8)];
    unsigned after = (unsigned)rng_between(&sim->rng, 1, 40);
    unsigned times = (unsigned)rng_between(&sim->rng, 1, 5);
    if (!supervisor_may_tear_writes(sim, node - 1)) {
        operations &= ~(unsigned)DISK_WRITE;
    }
    disk_fail(node, operations, after, times, rng_per_mille(&sim->rng, 500) ? 1000 : 300);
    later(sim, heal_disk, node);
}

static void fill_disk(struct sim *sim)
{
    int node = victim(sim);
    disk_fill(node, rng_per_mille(&sim->rng, 300) ? 0 : (uint64_t)rng_below(&sim->rng, 24 << 20));
    later(sim, heal_disk, node);
}

static void corrupt(struct sim *sim)
{
    int node = random_node(sim);
    char path[200] = "";
    if (!supervisor_may_damage(sim, node - 1)) {
        return;
    }
    supervisor_damage(sim, node - 1);
    if (rng_per_mille(&sim->rng, 500)) {
        node_kill(node);
    } else {
        node_lose_power(node);
    }
    if (node_is_on(node)) {
        return;
    }
    enum disk_kind kind = (enum disk_kind)rng_below(&sim->rng, DISK_KINDS);
    bool is_cut = rng_per_mille(&sim->rng, 300);
    bool is_done = is_cut ? disk_truncate(node, kind, path, sizeof path)
                          : disk_flip_bit(node, kind, path, sizeof path);
    if (is_done) {
        sim_trace(sim, "n%d: %s is %s", node, path, is_cut ? "shorter" : "damaged");
        if (kind == DISK_SEGMENT_CLOSED) {
            supervisor_expect_detection(sim, node - 1, path);
        }
    }
}

static void replace_disk(struct sim *sim, bool is_foreign)
{
    int node = random_node(sim);
    if (!supervisor_may_damage(sim, node - 1)) {
        return;
    }
    supervisor_damage(sim, node - 1);
    node_lose_power(node);
    (is_foreign ? disk_restore_copy : disk_wipe)(node);
    sim->cluster->is_foreign[node - 1] = is_foreign;
    sim->cluster->must_have[node - 1] = 0;
    sim_trace(sim, "n%d: its disk is %s", node, is_foreign ? "the former cluster's" : "emptied");
}

static void wipe(struct sim *sim)
{
    replace_disk(sim, false);
}

static void bring_back_disk(struct sim *sim)
{
    replace_disk(sim, true);
}

/* ---- Time ---- */

static void step_clock(struct sim *sim, int node, int64_t by_ms)
{
    tap_sample_clocks(sim);
    node_step_wall_clock(node, by_ms);
    tap_sample_clocks(sim);
}

static void jump(struct sim *sim)
{
    int64_t by_ms;
    if (rng_per_mille(&sim->rng, 500)) { /* sets all clocks alike, as a broken NTP server would */
        by_ms = rng_below(&sim->rng, 3 * DAY_S) * 1000;
        for (int node = 1; node <= sim->machines_count; node++) {
            step_clock(sim, node, by_ms);
        }
        return;
    }
    by_ms = rng_between(&sim->rng, -2 * DAY_S, 2 * DAY_S) * 1000;
    if (rng_per_mille(&sim->rng, 500)) {
        by_ms /= 1000;
    }
    step_clock(sim, victim(sim), by_ms);
}

static void drift(struct sim *sim)
{
    int node = victim(sim);
    node_set_drift(node, (int)rng_between(&sim->rng, -NODE_DRIFT_MAX, NODE_DRIFT_MAX));
}

static void heal_cpu(struct sim *sim, void *who, uint64_t node)
{
    (void)sim;
    (void)who;
    node_set_iteration_cost((int)node, 20, 80);
}

static void slow_cpu(struct sim *sim)
{
    int node = victim(sim);
    node_set_iteration_cost(node, 100, rng_between(&sim->rng, 1000, 60000));
    later(sim, heal_cpu, node);
}

/* ---- Scheduling ---- */

static void nothing(struct sim *sim)
{
    (void)sim; /* fuzzers need no event: they work by themselves */
}

static void inject(struct sim *sim)
{
    static void (*const injectors[FAULT_KINDS])(struct sim *) = {
        [FAULT_crash] = crash,
        [FAULT_power] = lose_power,
        [FAULT_steps] = end_in_some_step,
        [FAULT_stop] = stop,
        [FAULT_freeze] = freeze,
        [FAULT_term] = terminate,
        [FAULT_storm] = storm,
        [FAULT_partition] = partition,
        [FAULT_oneway] = cut_one_way,
        [FAULT_loss] = lose_packets,
        [FAULT_slow_link] = throttle,
        [FAULT_hold] = hold,
        [FAULT_reset] = reset,
        [FAULT_clients] = cut_clients,
        [FAULT_slow_disk] = slow_disk,
        [FAULT_disk_error] = fail_disk,
        [FAULT_disk_full] = fill_disk,
        [FAULT_corrupt] = corrupt,
        [FAULT_wipe] = wipe,
        [FAULT_foreign] = bring_back_disk,
        [FAULT_clock] = jump,
        [FAULT_drift] = drift,
        [FAULT_slow_cpu] = slow_cpu,
        [FAULT_fuzzer] = nothing,
    };
    int kind = (int)rng_below(&sim->rng, FAULT_KINDS);
    for (int i = 0; i < FAULT_KINDS && !sim->faults->is_on[kind]; i++) {
        kind = (kind + 1) % FAULT_KINDS;
    }
    if (sim->faults->is_on[kind]) {
        sim_trace(sim, "fault: %s", fault_names[kind]);
        sim->injected++;
        sim->faults->injected[kind]++;
        injectors[kind](sim);
    }
}

static void inject_event(struct sim *sim, void *who, uint64_t what)
{
    (void)who;
    (void)what;
    if (sim->stage != STAGE_CHAOS || sim->is_over) {
        return;
    }
    supervisor_poll(sim);
    /* There are no faults before the cluster has formed, because until then no node may claim to
     * have a vote. */
    if (sim->position > 0) {
        inject(sim);
    }
    events_add(sim, sim->now_ms + rng_between(&sim->rng, 50, 2 * sim->faults->interval_ms),
               inject_event, NULL, 0);
}

static void inject_once(struct sim *sim, void *who, uint64_t what)
{
    (void)who;
    (void)what;
    if (sim->stage == STAGE_CHAOS) {
        (sim->faults->is_on[FAULT_steps] && rng_per_mille(&sim->rng, 500) ? end_in_some_step
                                                                          : inject)(sim);
    }
}

void nemesis_inject_soon(struct sim *sim)
{
    while (rng_per_mille(&sim->rng, 400)) {
        events_add(sim, sim->now_ms + rng_below(&sim->rng, 20), inject_once, NULL, 0);
    }
}

void nemesis_start(struct sim *sim)
{
    events_add(sim, rng_between(&sim->rng, 1000, 10000), inject_event, NULL, 0);
}

/* Some nodes stay dead: first those that are damaged anyway, then others. */
static void choose_dead(struct sim *sim)
{
    struct cluster *cluster = sim->cluster;
    int left = reconfig_is_complete(sim) ? sim->faults->dead : 0;
    for (int i = 0; i < sim->machines_count; i++) {
        if (cluster->is_damaged[i]) {
            left = 0; /* the node needs all others to come back */
        }
    }
    while (left > 0) {
        int machine = random_node(sim) - 1;
        if (!cluster->is_dead[machine]) {
            cluster->is_dead[machine] = true;
            left--;
            sim_trace(sim, "n%d stays dead", machine + 1);
            if (!node_lose_power(machine + 1)) {
                node_kill(machine + 1);
            }
        }
    }
}

void nemesis_heal(struct sim *sim)
{
    supervisor_poll(sim);
    choose_dead(sim);
    network_heal(true);
    for (int i = 0; i < sim->machines_count; i++) {
        node_kill_at_step(i + 1, 0);
        node_lose_power_at_step(i + 1, 0);
        heal_disk(sim, NULL, (uint64_t)i + 1);
        heal_cpu(sim, NULL, (uint64_t)i + 1);
        supervisor_continue(sim, i); /* a node that is stopped and frozen continues in two steps */
        supervisor_continue(sim, i);
        if (!sim->cluster->is_dead[i] && !node_is_on(i + 1)) {
            supervisor_start_later(sim, i, rng_below(&sim->rng, 500));
        }
    }
    for (struct channel *channel = sim->wire->channels; channel != NULL; channel = channel->next) {
        if (channel->machine >= 0 &&
            (sim->cluster->is_dead[channel->machine] ||
             sim->machines[channel->machine].core == NULL ||
             sim->machines[channel->machine].incarnation != channel->incarnation)) {
            channel_break(sim, channel); /* its node is unreachable */
        }
    }
}
