/* Runs rosterd (all but main.c) on simulated machines. A node has one fiber for its event loop and
 * one per thread pool task. Fibers yield where a process would block, and the node can be killed or
 * stopped at any such point.
 *
 * All functions may be called from simulator events. An inapplicable one, such as booting a running
 * node, does nothing and returns false. */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_NODE_H
#define TESTS_SIMULATION_CLUSTER_WORLD_NODE_H

#include <stddef.h>
#include <stdint.h>

#include "tests/simulation/cluster/world/world.h"

struct server;

enum node_end {
    NODE_NEVER,      /* it has not ended yet */
    NODE_EXITED,     /* server_run() returned: an orderly end */
    NODE_QUIT,       /* _exit(): fatal() of raftlog, or it could not start; see node_last_error() */
    NODE_ABORTED,    /* a broken invariant, which no fault may cause */
    NODE_KILLED,     /* SIGKILL */
    NODE_POWER_LOST, /* with its machine */
    NODE_ENDS
};

enum {
    NODE_CLIENT_PORT = 9092,
    NODE_PEER_PORT = 9093,
    NODE_SIGNAL_TERM = 15,
    NODE_SIGNAL_USR1 = 10
};

/* Sets further lines of the node's configuration file ("key=value\n"), which count from the next
 * boot on. The world itself sets node.id, cluster.id, cluster.nodes, peer.secret.file, data.dir,
 * listeners and advertised.listeners. The text is copied. */
void node_configure(int node, const char *lines);

/* From the next boot on, its cluster.nodes names only the first [count] nodes. */
void node_name_peers(int node, int count);

/* Starts the process, and the machine if it is off. */
bool node_boot(int node);
/* Kills the process (SIGKILL). The machine continues: it closes the connections (by FIN, or by RST
 * if bytes were unread), and keeps what was written to files. */
bool node_kill(int node);
/* Switches the machine off. No packet says so, and writes that were not synced are lost or torn. */
bool node_lose_power(int node);
/* Does the same at the [steps]-th I/O step from now. Each step of a file or socket call and of the
 * pool's work counts, and 1 is the next one. 0: cancels this. */
bool node_kill_at_step(int node, unsigned steps);
bool node_lose_power_at_step(int node, unsigned steps);
/* SIGTERM, which asks for an orderly end, or SIGUSR1. */
bool node_signal(int node, int number);

/* SIGSTOP and SIGCONT. Meanwhile the ports accept connections, and nobody reads. */
bool node_stop(int node);
bool node_stop_at_step(int node, unsigned steps);
bool node_continue(int node);
/* Freezes the whole machine, like a virtual machine that is paused, so that its network is silent,
 * too. Its clocks continue or, with [loses_time], are paused. */
bool node_freeze(int node, bool loses_time);
bool node_thaw(int node);

/* Changes the clocks. The wall clock jumps. The monotonic clock runs faster or slower by this many
 * millionths, at most NODE_DRIFT_MAX, from now on and also after boots. */
enum { NODE_DRIFT_MAX = 500 };
void node_step_wall_clock(int node, int64_t by_ms);
void node_set_drift(int node, int millionths);
int64_t node_wall_ms(int node);
int64_t node_monotonic_ms(int node);

/* The size of libraft's segments from the next boot on. By default it is libraft's own 8 MiB in a
 * quarter of all seeds, and 1 MiB in the others. With small segments there is less to read at each
 * start, and segments are closed more often. */
void node_set_segment_bytes(int node, size_t bytes);

/* Sets the duration of a loop iteration. The default is 20 to 80 us. */
void node_set_iteration_cost(int node, int64_t min_us, int64_t max_us);

/* ---- Queries ---- */
bool node_is_on(int node);      /* has a process, stopped or not */
bool node_is_stopped(int node); /* stopped or frozen */
bool node_has_power(int node);
bool node_is_frozen(int node);
uint64_t node_incarnation(int node); /* rises with each boot; 0: never booted */
unsigned node_steps(int node);       /* I/O steps of this incarnation so far */
enum node_end node_ended(int node);  /* how the last incarnation ended */
int node_exit_status(int node);      /* if that was NODE_QUIT or NODE_EXITED */
/* The last line that this or the last incarnation has logged at level error; "" if there is
 * none. */
const char *node_last_error(int node);
const char *node_end_text(enum node_end end);
/* The node's server, only for reading: driver_state(&server->driver) and so on. NULL while the node
 * is off. */
const struct server *node_server(int node);
/* The node whose code runs now; 0: none. */
int node_current(void);
/* The node's own memory in bytes. */
size_t node_memory(int node);

/* Calls the listener at each end of an incarnation, before its memory is freed. There is one
 * listener at most. */
struct node_events {
    void (*booted)(void *ctx, int node);
    void (*ended)(void *ctx, int node, enum node_end end);
    /* Each line of its log. */
    void (*logged)(void *ctx, int node, const char *line);
};
void node_listen(const struct node_events *events, void *ctx);

/* Wakes the loop of a node that is on. From now on it calls [visit] at the end of each loop
 * iteration. */
void node_set_loop_hook(int node, void (*visit)(struct server *server));
/* Calls [watch] within each node, at the end of each loop iteration of its loop. NULL: nobody is
 * called. */
void node_watch_iterations(void (*watch)(void *ctx, struct server *server), void *ctx);

#endif
