/* The guard: a process between `rosterctl work` and one command. It stops the command in time, even
 * if the worker cannot.
 *
 *     rosterctl work --- control ---> roster-guard --- fork ---> the command and all it starts
 *
 * The guard kills the command and everything that the command has started when
 *   - the time in its last order has come. The worker sends a new order after each accepted
 *     beat. So if the worker hangs or has lost its connection, the command ends in time;
 *   - the control connection ends, because the worker has died;
 *   - the command has ended. What it has left running must not run beside its successor.
 *
 * A process cannot escape by leaving its parent or its session: the guard is a subreaper, so such a
 * process becomes the guard's child. If the guard itself is killed, the kernel kills the command
 * (PR_SET_PDEATHSIG). The worker is a subreaper, too, and kills the rest.
 *
 * The guard has a session of its own, so a terminal or shell that stops or ends the worker's
 * process group does not reach it. It is the program rosterctl under another name: killing all
 * processes by the name of rosterctl leaves the guards to do their work. */
#ifndef CTL_WORK_GUARD_H
#define CTL_WORK_GUARD_H

#include <stdint.h>

#define GUARD_NAME "roster-guard"

/* The worker sends orders on the control connection, which is the guard's descriptor 0. The first
 * order starts the command, unless its time has passed; the last one counts. Times are those of
 * CLOCK_BOOTTIME, which goes on while the machine sleeps and cannot be set. */
struct guard_order {
    int64_t term_at_ms; /* when the command's process group gets SIGTERM */
    int64_t kill_at_ms; /* when everything gets SIGKILL */
};

/* The guard sends one report, when nothing is left. */
struct guard_report {
    int32_t status; /* of the command, as waitpid() gives it */
};

/* Exit statuses for a command that cannot be executed. A shell uses the same. */
enum { GUARD_NOT_EXECUTABLE = 126, GUARD_NOT_FOUND = 127 };

/* The guard's main function. argv[0] is GUARD_NAME, and the command follows. Descriptors 1 and 2
 * are for the command's output. The guard's own exit status has no meaning. */
int guard_run(int argc, char **argv);

#endif
