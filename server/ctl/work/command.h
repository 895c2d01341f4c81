/* Spawns the user's command under a shim (shim.h), and reports its output and exit status. */
#ifndef CTL_WORK_COMMAND_H
#define CTL_WORK_COMMAND_H

#include <sys/resource.h>
#include <sys/types.h>
#include <uv.h>

#include "rpc/base/span.h"
#include "server/ctl/work/lines.h"
#include "server/ctl/work/shim.h"

struct work_command;

struct command_spec {
    char **argv;                /* of the command, ends with NULL */
    char **env;                 /* ends with NULL; all three are only read by command_start() */
    const struct rlimit *files; /* the limit on open files */
    int input_fd;               /* the command's standard input */
    int watchdog_fd; /* the write end of the watchdog's pipe, which the command inherits */
    int shim_fd;     /* from shim_program_open() */
    void *ctx;
    /* Gets each line of the command's output (fd 1) and errors (fd 2). */
    void (*line)(void *ctx, int fd, struct span line, enum line_part part);
    /* Called once, when the command and everything that it started have ended, and line() has got
     * all lines. If the shim has died, the status is that of SIGKILL. The command frees itself
     * afterwards. */
    void (*end)(void *ctx, struct shim_report report);
};

/* Deadlines without a grace period. Descendants are also killed as soon as the command has ended.
 */
static inline struct shim_deadlines command_kill_deadlines(int64_t kill_at_ms)
{
    return (struct shim_deadlines){
        .term_at_ms = kill_at_ms, .kill_at_ms = kill_at_ms, .kill_mode = SHIM_KILL_MIXED};
}

/* [deadlines] must be in the future. Returns NULL on failure, with a libuv code in [*error]. */
struct work_command *command_start(uv_loop_t *loop,
                                   const struct command_spec *spec,
                                   const struct shim_deadlines *deadlines,
                                   int *error);

/* Never blocks. Returns false if the control socket is full, or the shim has ended. It then keeps
 * its previous deadlines. */
bool command_set_deadlines(struct work_command *command, const struct shim_deadlines *deadlines);

/* Has the shim send a signal to the command's main process, if that runs. Never blocks. */
void command_signal(struct work_command *command, int number);

/* Pauses or resumes reading the command's output. While paused, the command blocks once its pipes
 * are full. */
void command_set_reading(struct work_command *command, bool reads);

/* The shim kills the command at [kill_at_ms]. This kills a shim that is late, for example after
 * SIGSTOP. The kernel then kills the command, and the caller kills its descendants: see
 * command_is_orphaned(). Returns when to call it again. */
int64_t command_enforce_kill(struct work_command *command, int64_t kill_at_ms, int64_t now_ms);

/* The shim's process id, or 0 if the shim has ended. */
pid_t command_shim_pid(const struct work_command *command);

/* Whether the shim died before it reported the exit of all descendants. They are then children of
 * this process. The caller must kill them (children.h), then call command_mark_reaped(). */
bool command_is_orphaned(const struct work_command *command);
void command_mark_reaped(struct work_command *command);

/* Call in each loop iteration. Closes output streams that stay open too long after the shim
 * exits. */
void command_tick(struct work_command *command, int64_t now_ms);

/* Writes "status=1" or "signal=9" for a [status] of waitpid(). */
void command_describe_status(int status, char *text, size_t size);

#endif
