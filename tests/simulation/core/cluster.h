/* Coordinators on an in-memory log with the semantics of raftlog/raftlog.h: proposals queue at the
 * leader and form the next batch, one batch is in flight, and each machine applies committed
 * batches with its own lag. nemesis.c chooses the leader, and whether the batch of a deposed leader
 * commits.
 *
 * A reference coordinator applies each batch immediately, for the oracle to compare against. */
#ifndef TESTS_SIMULATION_CORE_CLUSTER_H
#define TESTS_SIMULATION_CORE_CLUSTER_H

#include "rpc/base/buf.h"
#include "server/core/state/state.h"
#include "tests/simulation/cluster/oracle/machine.h"
#include "tests/simulation/cluster/runner/sim.h"

enum { MACHINES = 3 };

/* The enabled faults. Each kind is disabled in half of the seeds. */
struct faults {
    bool fails_over, cuts, crashes, pauses, stops;
    bool rejects, is_slow, jumps_wall, loses_wall;
    bool snapshots, installs;
    bool breaks_channels;
    bool rejects_inputs; /* set by --rejected-inputs, and not by the seed */
    /* Faults of runs that have subscribers. */
    bool loses_responses, delays, reorders, computes_late;
};

struct item {
    uint64_t number;
    struct buf records;
};

struct cluster_batch {
    uint64_t index;
    uint64_t term;
    int64_t stamp_ms;
    int proposer;
    uint64_t incarnation;
    struct item *items;
    size_t count, cap;
};

struct machine_private {
    uint64_t applied; /* batches */
    bool is_elected;
    bool is_stopping;
    int64_t resume_ms; /* the machine is paused until this time */
    struct cluster_batch
        *queue; /* what the machine has proposed and not submitted yet; NULL: nothing */
    struct cluster_batch *flight; /* submitted */
    void *frozen;
    uint64_t frozen_index, frozen_position;
    struct buf snapshot;
    uint64_t snapshot_index, snapshot_position;
    int64_t computed_ms; /* at this time all jobs that the machine has given to the pool are done */
    int64_t rejected_ms; /* when the log last rejected a proposal of the machine */
    int rejected_count;  /* how many it has rejected in that millisecond */
};

struct cluster {
    struct machine machines[MACHINES];
    struct machine_private own[MACHINES];
    struct cluster_batch **log;
    uint64_t *hashes; /* the hash of the state after each batch */
    size_t log_count, log_cap;
    int leader;    /* the machine that can commit; -1: none */
    int rejecting; /* in this many of 1000 cases the log has no room for a proposal */
    bool rejects_as_follower;
    int64_t commit_ms_max; /* how long a batch takes */
    int64_t commit_due_ms; /* when the latest batch commits */
    int64_t lag_ms_max;    /* maximum lag of the followers */
    int64_t wall_ahead_ms;
    bool is_wall_off;
};

void cluster_init(struct sim *sim);
void cluster_close(struct sim *sim);

static inline int64_t cluster_wall_ms(const struct sim *sim)
{
    return sim->now_ms + sim->cluster->wall_ahead_ms;
}

static inline bool cluster_is_paused(const struct sim *sim, const struct machine *machine)
{
    return machine->own->resume_ms > sim->now_ms;
}

/* Called before and after each input of a machine's coordinator. */
void cluster_begin_input(struct sim *sim, struct machine *machine);
void cluster_end_input(struct sim *sim, struct machine *machine);
/* The machine's next deadline. INT64_MAX: it has none, or is paused. */
int64_t cluster_next_ms(const struct sim *sim, int *machine);
void cluster_tick(struct sim *sim, int machine);

/* Another machine wins an election. The batch of the old leader is committed before, or never. The
 * old leader hears of the election after [stale_ms]. */
void cluster_fail_over(struct sim *sim,
                       int machine,
                       bool is_committed,
                       int64_t stale_ms,
                       int64_t settling_ms);
/* The machine's process ends. If it leads, its batch is committed or lost. */
void cluster_crash(struct sim *sim, int machine, bool is_committed);
void cluster_restart(struct sim *sim, int machine);
void cluster_pause(struct sim *sim, int machine, int64_t ms);
void cluster_stop(struct sim *sim, int machine);
/* Begins a snapshot of the machine. When the snapshot is complete, the machine restarts from it
 * after a crash. */
void cluster_freeze(struct sim *sim, int machine);
void cluster_thaw(struct sim *sim, int machine);
/* Replaces the machine's state by the snapshot of another machine, if that is newer. */
void cluster_install(struct sim *sim, int machine, int from);

/* ---- The rest of this simulation ---- */

/* stages.c */
enum kind {
    KIND_CLASSIC,     /* only groups of the classic protocol */
    KIND_SUBSCRIBERS, /* also consumer groups */
    KIND_MIXED,       /* also groups with members of both protocols, and shards with lineage */
    KIND_POLICY,      /* like KIND_MIXED, with settings, pauses, seeks, pins and drains */
    KIND_STREAMS,     /* only the readers of a stream; for sim_run_streams() */
    KIND_LATEST       /* also groups with start=latest */
};
/* What the command line decides. */
struct run_options {
    enum kind kind;
    bool has_quirks;
    bool rejects_inputs;
    bool is_traced;
};
void sim_run(struct sim *sim, uint64_t seed, struct run_options options);
/* Adds to [counts] what has occurred. */
struct stream_counts;
void sim_run_streams(struct sim *sim,
                     uint64_t seed,
                     struct run_options options,
                     struct stream_counts *counts);
/* Runs the next event or tick. Returns false if there is none until [end_ms]. */
bool stages_run_next(struct sim *sim, int64_t end_ms);
void stages_run_until(struct sim *sim, int64_t end_ms);
/* Runs until all groups have settled, and sets sim->settled_ms. Fails if that takes too long. */
void stages_settle(struct sim *sim);
/* incidents.c: runs a random incident. All groups are settled before and after it. */
void incidents_run(struct sim *sim);
/* options.c */
void options_draw(struct sim *sim);
/* Later draws of a seed, for runs that also have consumer groups. */
void options_draw_subscribers(struct sim *sim);
/* After that, one of these. */
void options_draw_mixed(struct sim *sim);
void options_draw_latest(struct sim *sim);
void options_draw_policy(struct sim *sim);
void options_draw_streams(struct sim *sim);
/* nemesis.c */
void nemesis_start(struct sim *sim);
/* Ends all faults. */
void nemesis_heal(struct sim *sim);

#endif
