/* A runner carries out the runs of tasks (task.h), and calls task_end_run() at the end of each.
 * Either each run is a process, or all are events for one process (shared_process.h). */
#ifndef SERVER_CTL_WORK_RUNNER_H
#define SERVER_CTL_WORK_RUNNER_H

#include <stdint.h>

struct work_task;

struct runner {
    /* Begins a run with the task's prefix. Returns why it could not, or null. */
    const char *(*start)(struct work_task *task);
    /* The state or the lease of a task with a run has changed. It may end the run. */
    void (*update)(struct work_task *task);
    /* For a task with a run, which it may end. Returns when to call it again. */
    int64_t (*tick)(struct work_task *task, int64_t now_ms);
};

extern const struct runner own_process_runner;
extern const struct runner shared_run_runner;

#endif
