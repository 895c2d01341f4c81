#include "tests/simulation/cluster/runner/reconfig.h"

#include <inttypes.h>

#include "raftlog/crc32c.h"
#include "raftlog/raftlog_state.h"
#include "server/server.h"
#include "tests/simulation/cluster/oracle/durability.h"
#include "tests/simulation/cluster/oracle/tap.h"
#include "tests/simulation/cluster/runner/cluster.h"
#include "tests/simulation/cluster/world/node.h"

enum { RETRY_MS = 100 };

/* Uses a separate generator, so that the other draws of a seed are unaffected. */
void reconfig_draw(struct sim *sim)
{
    struct reconfig *reconfig = &sim->cluster->reconfig;
    reconfig->rng.state = sim->seed * UINT64_C(0x9e3779b97f4a7c15) + 23;
    reconfig->is_on = rng_per_mille(&reconfig->rng, 500);
    reconfig->initial_voters = 1 + 2 * (int)rng_between(&reconfig->rng, 0, (world_nodes() - 1) / 2);
    reconfig->interval_ms = rng_between(&reconfig->rng, 300, 6000);
}

int reconfig_peer_count(const struct sim *sim, int machine)
{
    const struct reconfig *reconfig = &sim->cluster->reconfig;
    bool forms = reconfig->is_on && machine < reconfig->initial_voters && reconfig->wanted == 0;
    return forms ? reconfig->initial_voters : sim->machines_count;
}

/* ---- Target membership ---- */

static unsigned all_of(const struct sim *sim)
{
    return (1U << sim->machines_count) - 1;
}

/* A two-node cluster does not tolerate even a power failure during a write. */
static unsigned draw_target(struct sim *sim)
{
    struct rng *rng = &sim->cluster->reconfig.rng;
    bool is_alone = supervisor_may_tear_writes(sim, -1) && rng_per_mille(rng, 300);
    for (;;) {
        unsigned change_target = (unsigned)rng_between(rng, 1, all_of(sim));
        if (is_alone ? __builtin_popcount(change_target) == 1
                     : __builtin_popcount(change_target) >= 3) {
            return change_target;
        }
    }
}

static void change_target(struct sim *sim, void *who, uint64_t what)
{
    struct reconfig *reconfig = &sim->cluster->reconfig;
    const struct raftlog *first = durability_log_of(0);
    if (sim->is_over) {
        return;
    }
    if (sim->position > 0) {
        reconfig->wanted = sim->stage == STAGE_CHAOS ? draw_target(sim) : all_of(sim);
        sim_trace(sim, "the operator wants the machines %x", reconfig->wanted);
        if (first != NULL && !first->has_control) {
            node_kill(1); /* it starts again with a port for peers */
        }
    }
    events_add(sim, sim->now_ms + rng_between(&reconfig->rng, 50, 2 * reconfig->interval_ms),
               change_target, who, what);
}

/* ---- Within the nodes ---- */

static void check_epoch(struct sim *sim, const struct raftlog *log)
{
    struct reconfig *reconfig = &sim->cluster->reconfig;
    uint32_t sum = crc32c(0, log->record.data, log->record.len);
    if (log->epoch.number > reconfig->epoch) {
        reconfig->epoch = log->epoch.number;
        reconfig->epoch_crc = sum;
    } else if (log->epoch.number == reconfig->epoch && reconfig->epoch > 0 &&
               sum != reconfig->epoch_crc) {
        sim_fail(sim, "configuration epoch %" PRIu64 " has two records", reconfig->epoch);
    }
}

static void request_change(const struct sim *sim, struct raftlog *log)
{
    unsigned wanted = sim->stage == STAGE_CHAOS ? sim->cluster->reconfig.wanted : all_of(sim);
    uint64_t add[MACHINES_MAX];
    uint64_t remove[MACHINES_MAX];
    struct raftlog_change change = {.add = add, .remove = remove, .nodes_max = MACHINES_MAX};
    char message[300];
    change.is_forced =
        !supervisor_may_tear_writes(sim, -1); /* nobody may have met an emptied node */
    for (int i = 0; i < sim->machines_count; i++) {
        if ((wanted >> i & 1) != 0) {
            add[change.add_count++] = (uint64_t)i + 1;
        } else {
            remove[change.remove_count++] = (uint64_t)i + 1;
        }
    }
    raftlog_change(log, &change, message, sizeof message);
}

/* The nodes have no admin port, so the operator calls the log as its route does. */
static void on_iteration(void *ctx, struct server *server)
{
    struct sim *sim = ctx;
    struct reconfig *reconfig = &sim->cluster->reconfig;
    struct raftlog *log = server->driver.log;
    int64_t *requested_ms = &reconfig->requested_ms[node_current() - 1];
    if (log == NULL || server->stop_phase != STOP_RUNNING ||
        sim->now_ms < *requested_ms + RETRY_MS) {
        return;
    }
    *requested_ms = sim->now_ms;
    check_epoch(sim, log);
    tap_sample_clocks(sim); /* this node may be alone now */
    if (reconfig->wanted != 0) {
        request_change(sim, log);
    }
}

void reconfig_start(struct sim *sim)
{
    if (sim->cluster->reconfig.is_on) {
        node_watch_iterations(on_iteration, sim);
        events_add(sim, rng_between(&sim->cluster->reconfig.rng, 4000, 20000), change_target, NULL,
                   0);
    }
}

/* ---- Queries ---- */

/* The log of a leader whose configuration epoch is that of all nodes that run; NULL: there is none.
 */
static const struct raftlog *leading_log(const struct sim *sim)
{
    int leader = tap_leader(sim);
    const struct raftlog *leading = leader < 0 ? NULL : durability_log_of(leader);
    for (int i = 0; leading != NULL && i < sim->machines_count; i++) {
        const struct raftlog *log = durability_log_of(i);
        leading = log == NULL || log->epoch.number == leading->epoch.number ? leading : NULL;
    }
    return leading;
}

bool reconfig_tolerates_disk_loss(const struct sim *sim)
{
    const struct reconfig *reconfig = &sim->cluster->reconfig;
    const struct raftlog *log = leading_log(sim);
    return !reconfig->is_on ||
           (log != NULL && log->epoch.count >= 3 && __builtin_popcount(reconfig->wanted) != 1 &&
            (!log->epoch_close.is_active || log->epoch_close.next.count >= 3));
}

bool reconfig_is_complete(const struct sim *sim)
{
    const struct raftlog *leading = leading_log(sim);
    bool are_over = leading != NULL && !leading->epoch_close.is_active;
    for (int i = 0; are_over && i < sim->machines_count; i++) {
        const struct raftlog *log = durability_log_of(i);
        are_over =
            sim->cluster->is_dead[i] || (log != NULL && log->startup.join_state == HELLO_VOTER);
    }
    return are_over || !sim->cluster->reconfig.is_on;
}
