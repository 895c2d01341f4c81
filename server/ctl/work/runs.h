/* The runs of a task with --cron. The shard's offset is their memory, which each owner gets:
 *
 *     1000 × T       the run for the time T has begun
 *     1000 × T + 1   it is over
 *
 * A command starts only when the cluster has stored that its run has begun. So no time gets a
 * second run unless --interrupted asks for it, whatever the workers' clocks say. */
#ifndef CTL_WORK_RUNS_H
#define CTL_WORK_RUNS_H

#include <stdbool.h>
#include <stdint.h>

struct task;

/* For a task without a command. Reports the beginning of a run if one is due. Returns 0 if its
 * command may start now, and otherwise the milliseconds after which to ask again. */
int64_t runs_wait_ms(struct task *task, int64_t wall_ms);

/* The time of the run that has begun, in seconds since 1970. */
int64_t runs_time_s(const struct task *task);

/* The command has ended. [how] is stored for operators. */
void runs_end(struct task *task, bool is_interrupted, const char *how);

#endif
