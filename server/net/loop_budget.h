/* Limits the connection work of one loop iteration, so that timers and Raft are not delayed. Each
 * kind of work has a count limit. All share one limit on the CPU time that the loop thread has used
 * in this iteration for any purpose. The remaining work moves to the next iteration.
 *
 * Reading the CPU time is a system call, and reading the monotonic clock is not. CPU time cannot
 * exceed elapsed time, so it is read only when the elapsed time could have reached the limit. */
#ifndef SERVER_NET_LOOP_BUDGET_H
#define SERVER_NET_LOOP_BUDGET_H

#include <stddef.h>
#include <stdint.h>

enum loop_work {
    LOOP_WORK_ACCEPT,  /* accept a connection; others wait at the listeners */
    LOOP_WORK_READ,    /* read from a socket */
    LOOP_WORK_REQUEST, /* begin a request; the other connections wait and are not read from */
    LOOP_WORK_WRITE,   /* send a connection's responses; others keep theirs */
    LOOP_WORK_CLOSE,   /* close a connection that has timed out */
    LOOP_WORK_KINDS
};

enum {
    LOOP_BUDGET_ACCEPTS = 128,
    LOOP_BUDGET_CLOSES = 64,
    LOOP_BUDGET_READS = 256,
    LOOP_BUDGET_REQUESTS = 256,
    LOOP_BUDGET_WRITES = 192,
    /* After this much CPU time, in microseconds, an iteration starts no further work. */
    LOOP_BUDGET_US = 5000,
    /* Iterations that begin within this time share one reading of the CPU time. The last of them
     * is charged for the others. */
    LOOP_BUDGET_RESOLUTION_US = 500,
    /* So that no kind of work starves, each gets this many units in any case, unless LOOP_BUDGET_US
     * have passed since its own first unit. */
    LOOP_BUDGET_MIN_UNITS = 16,
    /* The turn of one client among those whose reads or requests wait for an iteration. It is a
     * time and not a count, because a client chooses what its work costs. */
    LOOP_BUDGET_TURN_US = 250,
    LOOP_BUDGET_TURN_WRITES = 15, /* the same for responses; these writes take about as long */
};

struct loop_budget_clocks {
    int64_t (*cpu_us)(void); /* the CPU time of the loop's thread */
    int64_t (*monotonic_us)(void);
};

struct loop_budget {
    struct loop_budget_clocks clocks;
    int64_t began_us;     /* the CPU time when this iteration began */
    int64_t used_us;      /* how much of it this iteration had used at [sampled_us] */
    int64_t sampled_us;   /* this and the next three are times of the monotonic clock */
    int64_t restarted_us; /* when [began_us] was read */
    int64_t now_us;
    int64_t first_us[LOOP_WORK_KINDS]; /* when the first piece of each kind was counted */
    bool has_worked;                   /* since [now_us] */
    int32_t done[LOOP_WORK_KINDS];
    uint32_t number;
};

/* Begins the first iteration. */
void loop_budget_init(struct loop_budget *budget, struct loop_budget_clocks clocks);
void loop_budget_begin(struct loop_budget *budget);
/* Whether the iteration has time for one more unit of this work. Once it has none, it has none
 * until the next iteration. */
bool loop_budget_has_time(struct loop_budget *budget, enum loop_work work);
/* Counts one unit of work, before it is done. */
void loop_budget_count(struct loop_budget *budget, enum loop_work work);

#endif
