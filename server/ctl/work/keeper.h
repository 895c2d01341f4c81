/* The keeper: a process that tells the cluster when nothing of a dead worker runs any more. The
 * shards are then free at once, and not at the end of the session.
 *
 *     rosterctl work, its guards, their commands --- pipe ---> roster-keeper --- DELETE ---> leader
 *
 * Nobody writes to the pipe. The kernel closes it when the last of these processes has ended, and a
 * guard ends only after all that its command has started. The commands inherit the pipe, too, for
 * the case that their guards are killed with the worker.
 *
 * The keeper only saves time: without it the session ends the member. Like a guard, it is the
 * program rosterctl under another name, in a session of its own. */
#ifndef CTL_WORK_KEEPER_H
#define CTL_WORK_KEEPER_H

#include <stdint.h>
#include <uv.h>

#include "server/ctl/work/options.h"

#define KEEPER_NAME "roster-keeper"

struct keeper {
    uv_process_t *process; /* NULL: none runs */
    int pipe;              /* the end to read from */
    int64_t start_at_ms;   /* the earliest time for the next start */
};

/* Makes the pipe, which every child inherits from now on. */
void keeper_init(struct keeper *keeper);

/* Starts a keeper for the member with the path [member], unless one runs. Returns the time when it
 * must be called again. */
int64_t keeper_turn(struct keeper *keeper,
                    uv_loop_t *loop,
                    const struct options *options,
                    const char *member,
                    int64_t now_ms);

/* Kills the keeper, because its member has left. The loop waits for its end. */
void keeper_dismiss(struct keeper *keeper);

/* The keeper's main function. Its descriptor 0 is the pipe. */
int keeper_run(int argc, char **argv);

#endif
