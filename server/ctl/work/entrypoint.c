#include "server/ctl/work/entrypoint.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/ctl/cli/terminal.h"
#include "server/ctl/work/children.h"
#include "server/ctl/work/shim.h"
#include "server/ctl/work/watchdog.h"
#include "server/ctl/work/worker.h"
#include "server/system/clock.h"

enum { POLL_MS = 2 };

static bool must_forward(const siginfo_t *info)
{
    /* A terminal sends these to the whole process group, so the command has them already. */
    if (info->si_signo == SIGINT || info->si_signo == SIGQUIT) {
        return info->si_code != SI_KERNEL;
    }
    return info->si_signo != SIGCHLD;
}

/* Returns the command's status, as waitpid() gives it. */
static int wait_for_command(pid_t command, const sigset_t *signals)
{
    for (;;) {
        siginfo_t info;
        int status;
        int number = sigwaitinfo(signals, &info);
        if (number > 0 && must_forward(&info)) {
            kill(command, number);
        }
        pid_t pid;
        while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
            if (pid == command) {
                return status;
            }
        }
    }
}

static bool is_watchdog(void *ctx, pid_t pid)
{
    (void)ctx;
    static const char prefix[] = WATCHDOG_PATH_VARIABLE "=";
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/environ", (int)pid);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }

    char *entry = NULL;
    size_t size = 0;
    bool is_found = false;
    while (getdelim(&entry, &size, '\0', file) > 0) {
        if (strncmp(entry, prefix, sizeof prefix - 1) == 0) {
            is_found = true;
            break;
        }
    }
    free(entry);
    fclose(file);
    return is_found;
}

/* The watchdogs are suspended until all other processes are dead, so that they do not free shards
 * on which work still runs. */
static void stop_descendants(void)
{
    int64_t until_ms = clock_boottime_ms() + ENTRYPOINT_STOP_TIMEOUT_MS;
    bool has_work = true;
    children_signal_tree(SIGSTOP, 0);
    /* waitpid() fails when no child is left. */
    pid_t pid;
    while ((pid = waitpid(-1, NULL, WNOHANG)) >= 0) {
        if (pid > 0) {
            continue;
        }
        if (clock_boottime_ms() >= until_ms) {
            children_signal_tree(SIGKILL, 0);
            return;
        }
        if (has_work) {
            has_work = children_kill(is_watchdog, NULL) > 0;
            if (!has_work) {
                children_signal_tree(SIGCONT, 0);
            }
        }
        poll(NULL, 0, POLL_MS);
    }
}

void entrypoint_fork(void)
{
    sigset_t all;
    sigset_t inherited;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &inherited);
    signal(SIGCHLD, SIG_DFL);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t command = fork();
    if (command == 0) {
        sigprocmask(SIG_SETMASK, &inherited, NULL);
        return;
    }
    if (command < 0) {
        terminal_print_to(stderr, "rosterctl entrypoint: cannot start a process: %s\n",
                          strerror(errno));
        _exit(SHIM_NOT_EXECUTABLE);
    }

    int status = wait_for_command(command, &all);
    stop_descendants();
    /* A shell reports a signal in the same way. */
    _exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

int entrypoint_run(char **argv)
{
    if (argv[0] != NULL && strcmp(argv[0], "--") == 0) {
        argv++;
    }
    if (argv[0] == NULL || argv[0][0] == '-') {
        terminal_print_to(stderr, "usage: rosterctl entrypoint -- COMMAND [ARGUMENT...]\n");
        return WORK_USAGE;
    }
    entrypoint_fork();
    execvp(argv[0], argv);
    int error = errno;
    terminal_print_to(stderr, "rosterctl entrypoint: %s: %s\n", argv[0], strerror(error));
    return error == ENOENT ? SHIM_NOT_FOUND : SHIM_NOT_EXECUTABLE;
}
