#include "server/ctl/commands/list_command.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "server/ctl/cli/input.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/ctl.h"

/* Twice the largest request that a node accepts for a sync. */
enum { LIST_MIB = 32 };

/* With --timeout the command gets its own process group, so that its children can be killed too.
 * Returns 0 or an error number. */
static int spawn(char **argv, const posix_spawn_file_actions_t *actions, pid_t *pid)
{
    if (!time_limit_is_set()) {
        return posix_spawnp(pid, argv[0], actions, NULL, argv, environ);
    }
    posix_spawnattr_t attributes;
    ensure(posix_spawnattr_init(&attributes) == 0);
    ensure(posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP) == 0);
    int error = posix_spawnp(pid, argv[0], actions, &attributes, argv, environ);
    posix_spawnattr_destroy(&attributes);
    if (error == 0) {
        interrupt_set_child_group(*pid);
    }
    return error;
}

/* Returns the command's standard output, or NULL after printing an error. */
static FILE *start_command(char **argv, pid_t *pid)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        ctl_error("cannot create a pipe: %s", strerror(errno));
        return NULL;
    }
    signal(SIGCHLD, SIG_DFL); /* if our caller ignores it, the exit status would be lost */

    posix_spawn_file_actions_t actions;
    ensure(posix_spawn_file_actions_init(&actions) == 0);
    ensure(posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO) == 0);
    /* libcurl opens sockets without FD_CLOEXEC. */
    ensure(posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1) == 0);
    int error = spawn(argv, &actions, pid);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    if (error != 0) {
        ctl_error("cannot run %s: %s", argv[0], strerror(error));
        close(ends[0]);
        return NULL;
    }
    FILE *output = fdopen(ends[0], "r");
    ensure(output != NULL);
    return output;
}

bool list_command_run(char **argv, struct buf *text)
{
    pid_t pid;
    FILE *output = start_command(argv, &pid);
    if (output == NULL) {
        return false;
    }
    bool is_complete = input_read_stream(output, "the list", LIST_MIB, text);
    if (!is_complete) {
        /* The command may ignore that its output is closed. */
        kill(time_limit_is_set() ? -pid : pid, SIGKILL);
    }
    fclose(output);

    int status;
    ensure(waitpid(pid, &status, 0) == pid);
    interrupt_set_child_group(0);

    if (!is_complete) {
        return false;
    }
    if (status != 0) {
        ctl_error("%s has failed, so its list is ignored", argv[0]);
        return false;
    }
    return input_check_text("the list", buf_span(text));
}
