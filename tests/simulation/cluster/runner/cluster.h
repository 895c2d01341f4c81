/* Fault injection and process supervision for the cluster simulation. */
#ifndef TESTS_SIMULATION_CLUSTER_RUNNER_CLUSTER_H
#define TESTS_SIMULATION_CLUSTER_RUNNER_CLUSTER_H

#include <stdio.h>

#include "tests/simulation/cluster/runner/reconfig.h"
#include "tests/simulation/cluster/runner/sim.h"
#include "tests/simulation/cluster/world/workload.h"

/* X(name, help). Each kind of fault is switched off in half of the seeds. "off=" on the command
 * line takes these names. */
#define FAULTS(X)                                                             \
    X(crash, "processes are killed and start again")                          \
    X(power, "machines lose power: writes that were not synced are lost")     \
    X(steps, "the same, in the middle of some I/O")                           \
    X(stop, "processes are stopped (SIGSTOP) and continue")                   \
    X(freeze, "machines are paused, with their network, and continue")        \
    X(term, "processes are instructed to end (SIGTERM), and start again")     \
    X(storm, "all nodes, or most, end at once")                               \
    X(partition, "nodes do not hear each other")                              \
    X(oneway, "links lose everything in one direction")                       \
    X(loss, "links lose much and take long")                                  \
    X(slow_link, "links carry few bytes per second")                          \
    X(hold, "links keep back what they carry, and release it")                \
    X(reset, "connections break, between nodes and with clients")             \
    X(clients, "clients cannot reach a node, or it cannot reach them")        \
    X(slow_disk, "disks take long")                                           \
    X(disk_error, "calls to the disk fail")                                   \
    X(disk_full, "disks are full, and have room again")                       \
    X(corrupt, "files are damaged while a node is down (one node at a time)") \
    X(wipe, "disks are emptied (one at a time)")                              \
    X(foreign, "the disk of a former cluster comes back (one at a time)")     \
    X(clock, "wall clocks jump")                                              \
    X(drift, "monotonic clocks run at different speeds")                      \
    X(slow_cpu, "nodes take long for everything")                             \
    X(fuzzer, "clients send garbage")

enum fault {
#define X(name, help) FAULT_##name,
    FAULTS(X)
#undef X
        FAULT_KINDS
};

extern const char *const fault_names[FAULT_KINDS];

struct faults {
    bool is_on[FAULT_KINDS];
    int64_t interval_ms;  /* average time between two faults */
    int64_t length_ms;    /* longest duration of a fault */
    int leader_per_mille; /* fraction of the faults that target the leader */
    int dead;             /* this many nodes stay dead at the end */
    uint64_t injected[FAULT_KINDS];
};

struct cluster {
    struct sim *sim;
    char config[2048];             /* lines of each node's configuration */
    bool is_damaged[MACHINES_MAX]; /* its disk has lost something, and it has not caught up yet */
    bool is_foreign[MACHINES_MAX]; /* it has the disk of the former cluster */
    bool is_dead[MACHINES_MAX];    /* forever */
    bool is_force_stopped[MACHINES_MAX]; /* got a second SIGTERM during its shutdown */
    int failed_starts[MACHINES_MAX];
    /* the last entry of a file of this node that was damaged */
    uint64_t must_have[MACHINES_MAX];
    uint64_t start_number[MACHINES_MAX]; /* number of the event that will start it */
    int64_t start_by_ms[MACHINES_MAX];   /* when that is */
    int64_t stopped_at_ms[MACHINES_MAX]; /* since when it is stopped, frozen or both; -1: it runs */
    int64_t pauses_before_end_ms[MACHINES_MAX]; /* its pauses_ms when it began to end */
    int64_t changed_ms;                         /* when its last process began or ended */
    struct reconfig reconfig;
    uint64_t quits, restarts, reseeds;
};

/* ---- options.c ---- */

int options_nodes(const struct workload_config *setting);
void options_draw(struct sim *sim, const struct workload_config *setting);
void options_print(const struct sim *sim, FILE *out);

/* ---- supervisor.c ---- */

void supervisor_open(struct sim *sim);
void supervisor_close(struct sim *sim);
/* Starts the node after a while, unless it runs by then. */
void supervisor_start_later(struct sim *sim, int machine, int64_t after_ms);
void supervisor_stop(struct sim *sim, int machine, bool is_frozen, bool loses_time);
/* Resumes the node. If it is both stopped and frozen, the first call only thaws the machine. */
void supervisor_continue(struct sim *sim, int machine);
/* Whether this disk may lose data: no other disk has, and all other nodes vote. Two nodes without
 * their data would wait for each other forever. A power failure can also force a rejoin, if a later
 * batch was written completely and an earlier one was not. */
bool supervisor_may_damage(const struct sim *sim, int machine);
/* Whether the node may lose its power or fail a write: no other disk has lost anything. A torn
 * write can look like corruption, and two nodes that have lost data wait for an operator. */
bool supervisor_may_tear_writes(const struct sim *sim, int machine);
void supervisor_damage(struct sim *sim, int machine);
/* Records that the segment at [path] was damaged. The node must detect that, and not vote as if it
 * never had those entries. */
void supervisor_expect_detection(struct sim *sim, int machine, const char *path);
/* Marks damaged nodes that have caught up as healthy, and makes sure that all nodes run that
 * should. */
void supervisor_poll(struct sim *sim);

/* ---- foreign_cluster.c ---- */

/* Runs a cluster with the same configuration up to a high term, keeps a copy of each disk
 * (disk_keep_copy()), and empties the disks. Call it before the oracle watches the nodes. */
void foreign_cluster_run(struct sim *sim);

/* ---- nemesis.c ---- */

void nemesis_start(struct sim *sim);
/* A configuration epoch is about to end. A fault often comes within the next milliseconds. */
void nemesis_inject_soon(struct sim *sim);
/* Ends all faults. All nodes run, except those that stay dead. */
void nemesis_heal(struct sim *sim);

#endif
