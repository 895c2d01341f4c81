/* The watchdog is a process that leaves the group on behalf of a dead worker, once all its commands
 * have exited. The shards are then reassigned without waiting for the session timeout.
 *
 *     rosterctl work, shims, commands --- pipe ---> roster-watchdog --- DELETE ---> leader
 *
 * Nothing is written to the pipe: the watchdog waits for EOF. A shim exits only after all its
 * descendants. The commands inherit the pipe too, in case their shims are killed with the worker.
 *
 * Safety does not depend on this process. It is the rosterctl binary under another name and in its
 * own session. */
#ifndef SERVER_CTL_WORK_WATCHDOG_H
#define SERVER_CTL_WORK_WATCHDOG_H

#include <stdint.h>
#include <uv.h>

#include "server/ctl/work/options.h"

#define WATCHDOG_NAME "roster-watchdog"

/* The member's path contains its secret, so it must not be on the world-readable command line.
 * `rosterctl entrypoint` recognizes watchdogs, including those of the libraries, by this variable.
 */
#define WATCHDOG_PATH_VARIABLE "ROSTER_LEAVE_PATH"

struct watchdog {
    uv_process_t *process; /* NULL: none runs */
    int read_end;          /* of the pipe, for the watchdog */
    int write_end;         /* for the shims; open until this process ends */
    int64_t start_at_ms;   /* the earliest time for the next start */
};

/* Makes the pipe. */
void watchdog_init(struct watchdog *watchdog);

/* Starts a watchdog for the member with the path [member], unless one runs. Returns the time when
 * it must be called again. */
int64_t watchdog_tick(struct watchdog *watchdog,
                      uv_loop_t *loop,
                      const struct options *options,
                      const char *member,
                      int64_t now_ms);

/* Kills the watchdog, because its member has left. The loop waits for its end. */
void watchdog_stop(struct watchdog *watchdog);

/* The watchdog's main function. Its descriptor 0 is the pipe, and those from 3 on are the items of
 * last_good.h. */
int watchdog_run(int argc, char **argv);

#endif
