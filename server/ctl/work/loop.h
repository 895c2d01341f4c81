/* The event loop of `rosterctl work`.
 *
 * Callbacks only change the worker's state. Once in each turn the loop then does what is due, in
 * this order: commands that lost their guard, tasks, the keeper, beats, output. */
#ifndef CTL_WORK_LOOP_H
#define CTL_WORK_LOOP_H

struct worker;

/* Runs until the worker has ended. [worker] has its options, all else is zero. Returns the exit
 * status. */
int loop_run(struct worker *worker);

#endif
