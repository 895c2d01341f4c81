/* The shim is a supervisor process between `rosterctl work` and one command, like containerd's
 * shim. It stops the command before the lease expires, even if the worker cannot.
 *
 *     rosterctl work --- control socket ---> roster-shim --- fork ---> command and descendants
 *
 * It kills the command and all its descendants when
 *   - the deadline passes. The worker extends it after each accepted heartbeat, so this covers a
 *     worker that hangs or is disconnected;
 *   - the control socket closes, because the worker has died;
 *   - descendants outlive the command by the stop timeout.
 *
 * Except in the second case they all get SIGTERM first, as with systemd's KillMode=control-group.
 * With SHIM_KILL_MIXED, only the command's main process does.
 *
 * The shim may not signal a command that runs as another user through sudo. It makes sudo end that
 * command, and sends a terminal's signals to what the command has started (children.h).
 *
 * The shim is a subreaper (prctl(2)), so a process cannot escape by daemonizing. If the shim is
 * killed, the kernel kills the command (PR_SET_PDEATHSIG), and the worker, also a subreaper, kills
 * the descendants.
 *
 * The shim is a separate program, and runs in its own session. Neither signals to the worker's
 * process group nor `killall rosterctl` reach it. It ignores those that do, such as a signal to a
 * whole cgroup. One that is meant for the command comes over the control socket.
 *
 *     roster-shim VERSION [COMMAND [ARGUMENT...]]
 *
 * VERSION is the worker's, and must be the shim's too, since the messages below may change.
 * Descriptors 1 and 2 are for the command's output. */
#ifndef SERVER_CTL_WORK_SHIM_H
#define SERVER_CTL_WORK_SHIM_H

#include <stdint.h>

#define SHIM_NAME "roster-shim"

/* The descriptor at which the shim gets the watchdog's pipe, and that at which the command does.
 * Shell scripts use the low descriptors for their own purposes. */
enum { SHIM_WATCHDOG_FD = 3, SHIM_COMMAND_WATCHDOG_FD = 20 };

/* The descriptor at which the shim gets the command's standard input. */
enum { SHIM_INPUT_FD = 4 };

enum shim_kill_mode { SHIM_KILL_CONTROL_GROUP, SHIM_KILL_MIXED };

/* The first deadlines start the command, unless they have already passed; later ones replace them.
 * Times are CLOCK_BOOTTIME, which is monotonic and advances during suspend. */
struct shim_deadlines {
    int64_t term_at_ms;      /* when SIGTERM is sent */
    int64_t kill_at_ms;      /* when everything gets SIGKILL */
    int64_t stop_timeout_ms; /* the longest time between the two */
    int64_t kill_mode;       /* enum shim_kill_mode */
};

/* The worker's message on the control socket (the shim's descriptor 0). */
struct shim_message {
    int64_t signal; /* for the command's main process; 0: the message has deadlines instead */
    struct shim_deadlines deadlines;
};

/* Sent once by the shim, when the command and all its descendants have exited. */
struct shim_report {
    int32_t status;        /* of the command, as waitpid() gives it */
    int32_t leftovers;     /* children that outlived the command and had to be stopped */
    int32_t was_signalled; /* the shim got SIGTERM, so its sender has signalled the command too */
};

/* Exit statuses for a command that cannot be executed. A shell uses the same. */
enum { SHIM_NOT_EXECUTABLE = 126, SHIM_NOT_FOUND = 127 };

/* The shim's exit status if it gets the right version and no command. It is not 0, with which even
 * an empty file exits. With a command, the shim's own exit status has no meaning. */
enum { SHIM_VERSION_MATCHES = 10 };

#endif
