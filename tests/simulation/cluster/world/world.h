/* The discrete-event simulator ("the world"): virtual time, random numbers, events and the trace.
 * Its state is global, so main.c forks a child for each seed.
 *
 *   node.h      rosterd processes, in fibers
 *   network.h   links and TCP connections
 *   disk.h      disks, their crash behaviour and faults
 *   coordinator_tap.h    observation of the coordinators
 *   workload.h  what main.c runs
 *
 * Nothing depends on real time, memory addresses or uninitialized memory, so a seed gives the same
 * hash on every machine and with every compiler. */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_WORLD_H
#define TESTS_SIMULATION_CLUSTER_WORLD_WORLD_H

#include <stddef.h>
#include <stdint.h>

#include "tests/simulation/cluster/runner/rng.h"

enum {
    WORLD_NODES_MAX = 5, /* ids 1 to 5; 0: no node, the world itself */
    WORLD_CLIENTS_MAX = 64
};
constexpr int WORLD_MS = 1000; /* time is in microseconds since the run began */
constexpr int WORLD_SECOND = 1000 * WORLD_MS;

struct world_config {
    uint64_t seed;
    int nodes; /* 3 or 5 */
    bool is_traced;
};

/* Independent random streams: an additional draw from one does not affect the others. */
enum world_stream {
    WORLD_RNG_NETWORK,
    WORLD_RNG_DISK,
    WORLD_RNG_NODES,   /* for the nodes' getrandom() */
    WORLD_RNG_TIMING,  /* for the time that nodes take */
    WORLD_RNG_NEMESIS, /* for the faults ... */
    WORLD_RNG_CLIENTS, /* ... and the clients */
    WORLD_STREAMS
};

void world_open(const struct world_config *setting);
/* Ends all nodes and frees everything. */
void world_close(void);

uint64_t world_seed(void);
int world_nodes(void);
int64_t world_now_us(void);
struct rng *world_rng(enum world_stream stream);

/* Adds an event. Events happen in the order of their time, and at the same time in the order in
 * which they were added. A time that has passed means now, after all other events that are due now.
 * [what] is for the caller. Returns a number for world_cancel(), never 0. */
typedef void world_fn(void *ctx, uint64_t what);
uint64_t world_at(int64_t at_us, world_fn *fn, void *ctx, uint64_t what);
uint64_t world_after(int64_t wait_us, world_fn *fn, void *ctx, uint64_t what);
/* Cancels the event. Does nothing if it has happened already. */
void world_cancel(uint64_t number);

/* Executes all events until then, and sets the time to it. Must not be called from within an
 * event. */
void world_run_until(int64_t at_us);
/* Executes the next event only. If there is none until then, sets the time and returns false. */
bool world_step(int64_t until_us);
/* Makes world_run_until() return after the present event. */
void world_halt(void);
/* The number of events so far. */
uint64_t world_events(void);

/* Adds a line with time and node to the trace. The lines are printed while tracing is on. If the
 * run fails, the last lines are printed in any case. They are not part of the hash. */
void world_trace(int node, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool world_is_traced(void);

/* Adds an event to the hash of the run, with its time. Every event that matters is added. The
 * caller chooses [kind]; world/ uses those below 100. */
void world_hash_event(unsigned kind, int node, const void *bytes, size_t len);
uint64_t world_hash(void);

/* Reports an error with the seed and the end of the trace, and ends the process. May be called from
 * anywhere, also from within a node. */
[[noreturn]] void world_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* world_fail() calls this after the end of the trace, to print the options that the caller
 * knows. */
void world_set_epilogue(void (*print)(void *ctx), void *ctx);

#endif
