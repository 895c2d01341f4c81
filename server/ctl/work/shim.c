#include "server/ctl/work/shim.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/base/minmax.h"
#include "rpc/build.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/work/children.h"
#include "server/system/clock.h"

enum { CONTROL = STDIN_FILENO, PAUSE_MIN_MS = 2, PAUSE_MAX_MS = 200 };
enum { RELAY_MS = 40 }; /* for sudo to pass on SIGTERM; well within LEASE_KILL_MARGIN_MS */
enum { ARGUMENT_VERSION = 1, ARGUMENT_COMMAND };
enum { NOT_STARTED_STATUS = SHIM_NOT_EXECUTABLE << 8 }; /* as waitpid() would give it */

struct shim {
    struct shim_deadlines deadlines;
    uint8_t partial[sizeof(struct shim_message)]; /* incomplete message */
    size_t partial_len;
    int children; /* signalfd: SIGCHLD */
    int timer;
    pid_t command;      /* 0 once it is reaped, because its id may then be reused */
    int64_t stop_at_ms; /* the end of the stop timeout; INT64_MAX before SIGTERM */
    int status;         /* of the command, once it has ended */
    int leftovers;      /* see struct shim_report */
    bool was_stopped;   /* the command got SIGTERM before it ended */
    bool has_deadlines;
    bool sent_sigterm;
    bool is_orphan; /* the worker has died, or the timer has failed */
};

static void report(const struct shim *shim)
{
    sigset_t pending; /* the shim blocks all signals */
    sigpending(&pending);
    struct shim_report message = {.status = shim->status,
                                  .leftovers = shim->leftovers,
                                  .was_signalled = sigismember(&pending, SIGTERM)};
    /* If this fails the worker has died, and nobody needs the report. */
    (void)!send(CONTROL, &message, sizeof message, MSG_NOSIGNAL);
}

/* ---- The command ---- */

[[noreturn]] static void exec_command(char **argv, pid_t shim)
{
    sigset_t none;
    sigemptyset(&none);
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    /* If the shim has died before that call, the signal will never come. */
    if (getppid() != shim) {
        _exit(SHIM_NOT_EXECUTABLE);
    }

    /* Standard input is still the control socket, which the command must not read. */
    if (dup2(SHIM_INPUT_FD, STDIN_FILENO) < 0) {
        _exit(SHIM_NOT_EXECUTABLE);
    }
    close(SHIM_INPUT_FD);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execvp(argv[0], argv);
    int error = errno;
    terminal_print_to(stderr, "%s: %s\n", argv[0], strerror(error));
    _exit(error == ENOENT ? SHIM_NOT_FOUND : SHIM_NOT_EXECUTABLE);
}

static bool start(struct shim *shim, char **argv)
{
    pid_t self = getpid();
    shim->command = fork();
    if (shim->command == 0) {
        exec_command(argv, self);
    }
    if (shim->command < 0) {
        terminal_print_to(stderr, "cannot start a process: %s\n", strerror(errno));
        return false;
    }
    close(SHIM_INPUT_FD);
    setpgid(shim->command, shim->command); /* the command does so, too; one of them is first */
    return true;
}

static void signal_all(const struct shim *shim, int signal)
{
    children_signal_tree(signal, shim->command);
    if (shim->command != 0) {
        kill(-shim->command, signal);
        kill(-shim->command, SIGCONT); /* a stopped process would not see SIGTERM */
    }
}

static void terminate(struct shim *shim)
{
    if (!shim->sent_sigterm) {
        shim->sent_sigterm = true;
        shim->stop_at_ms = clock_boottime_ms() + shim->deadlines.stop_timeout_ms;
        if (shim->deadlines.kill_mode == SHIM_KILL_MIXED) {
            kill(shim->command, SIGTERM); /* not 0: reap() calls this function first */
            signal_all(shim, SIGCONT);
        } else {
            signal_all(shim, SIGTERM);
        }
    }
}

/* Whether a descendant that has ended had to be stopped because the command left it behind. */
static bool is_leftover(const struct shim *shim, const siginfo_t *info)
{
    if (shim->command != 0) {
        return false;
    }
    /* In this mode it gets no SIGTERM, and may finish by itself until the stop timeout. */
    if (shim->deadlines.kill_mode == SHIM_KILL_MIXED) {
        return info->si_code == CLD_KILLED;
    }
    /* Processes that were stopped together may end in any order. */
    return !shim->was_stopped;
}

/* Reaps the command and adopted orphans. Returns false if no child is left. */
static bool reap(struct shim *shim)
{
    for (;;) {
        siginfo_t info = {0};
        if (waitid(P_ALL, 0, &info, WEXITED | WNOWAIT | WNOHANG) != 0) {
            return errno != ECHILD;
        }
        if (info.si_pid == 0) {
            return true;
        }
        if (info.si_pid == shim->command) {
            shim->was_stopped = shim->sent_sigterm;
            terminate(shim); /* while the zombie still reserves the id of the process group */
            waitpid(shim->command, &shim->status, 0);
            shim->command = 0;
        } else {
            if (is_leftover(shim, &info)) {
                shim->leftovers++;
            }
            waitpid(info.si_pid, NULL, 0);
        }
    }
}

/* Returns when no process is left. That may be never, if one of another user ignores every signal
 * that can reach it. The search for those that the first signals have missed reads all of /proc,
 * and is rarely needed. */
static void kill_descendants(struct shim *shim)
{
    if (children_have_foreign()) {
        children_kill_around_relays();
        poll(NULL, 0, RELAY_MS);
    } else {
        signal_all(shim, SIGKILL);
    }
    int pause_ms = PAUSE_MIN_MS;
    while (reap(shim)) {
        if (pause_ms > PAUSE_MIN_MS) {
            children_kill(NULL, NULL);
            children_interrupt_foreign();
        }
        poll(NULL, 0, pause_ms);
        pause_ms = min(2 * pause_ms, PAUSE_MAX_MS);
    }
}

/* ---- Deadlines ---- */

static void arm(struct shim *shim)
{
    int64_t due_ms = min(shim->deadlines.kill_at_ms,
                         shim->sent_sigterm ? shim->stop_at_ms : shim->deadlines.term_at_ms);
    due_ms = max(due_ms, 1); /* 0 would stop the timer */
    struct itimerspec due = {.it_value = {.tv_sec = (time_t)(due_ms / 1000),
                                          .tv_nsec = (long)(due_ms % 1000) * 1000000}};
    if (timerfd_settime(shim->timer, TFD_TIMER_ABSTIME, &due, NULL) != 0) {
        shim->is_orphan = true; /* without a timer the command must end now */
    }
}

static void handle_message(struct shim *shim)
{
    struct shim_message message;
    memcpy(&message, shim->partial, sizeof message);
    shim->partial_len = 0;
    if (message.signal == 0) {
        shim->deadlines = message.deadlines;
        shim->has_deadlines = true;
    } else if (shim->command != 0) {
        /* A signal is not kept for a command that has yet to start, and so has no handler. */
        kill(shim->command, (int)message.signal);
    }
}

/* Reads all pending control messages. */
static void read_control(struct shim *shim)
{
    for (;;) {
        ssize_t n = recv(CONTROL, shim->partial + shim->partial_len,
                         sizeof shim->partial - shim->partial_len, MSG_DONTWAIT);
        if (n > 0) {
            shim->partial_len += (size_t)n;
            if (shim->partial_len == sizeof shim->partial) {
                handle_message(shim);
            }
        } else if (n == 0) {
            shim->is_orphan = true;
            return;
        } else if (errno != EINTR) {
            shim->is_orphan |= errno != EAGAIN && errno != EWOULDBLOCK;
            return;
        }
    }
}

/* Waits for a control message, SIGCHLD or the timer. */
static void wait_for_event(struct shim *shim)
{
    struct pollfd fds[] = {
        {.fd = CONTROL, .events = POLLIN},
        {.fd = shim->children, .events = POLLIN},
        {.fd = shim->timer, .events = POLLIN},
    };
    poll(fds, sizeof fds / sizeof fds[0], -1);
    /* These two only end the wait. They are emptied so that the next poll() blocks again. */
    uint64_t expirations;
    struct signalfd_siginfo info;
    (void)!read(shim->timer, &expirations, sizeof expirations);
    while (read(shim->children, &info, sizeof info) == (ssize_t)sizeof info) {
    }
    read_control(shim);
}

/* Enforces the current deadlines. Returns true if all processes must be killed now. */
static bool enforce_deadlines(struct shim *shim)
{
    /* The worker takes a renewal that it has sent in time as proof that no SIGTERM went out. So
     * read the clock first, and then every message that was sent before that time. */
    int64_t now_ms = clock_boottime_ms();
    read_control(shim);
    if (shim->is_orphan || now_ms >= min(shim->deadlines.kill_at_ms, shim->stop_at_ms)) {
        return true;
    }
    if (now_ms >= shim->deadlines.term_at_ms) {
        terminate(shim);
    }
    arm(shim);
    return shim->is_orphan;
}

/* Leaves only the standard streams, the command's input and the watchdog's pipe. The worker cannot
 * see to this, because libcurl opens sockets without FD_CLOEXEC, some of them in other threads. */
static bool close_other_descriptors(void)
{
    closefrom(SHIM_INPUT_FD + 1);
    if (dup2(SHIM_WATCHDOG_FD, SHIM_COMMAND_WATCHDOG_FD) < 0) {
        return false;
    }
    close(SHIM_WATCHDOG_FD);
    return true;
}

static bool open_shim(struct shim *shim)
{
    if (!close_other_descriptors()) {
        return false;
    }

    sigset_t all;
    sigset_t child;
    sigfillset(&all);
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    shim->children = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    shim->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    if (shim->children < 0 || shim->timer < 0) {
        return false;
    }

    /* The shim must outlive the command, so it blocks every signal that it can. */
    if (sigprocmask(SIG_SETMASK, &all, NULL) != 0) {
        return false;
    }
    if (fcntl(CONTROL, F_SETFD, FD_CLOEXEC) != 0) {
        return false;
    }
    return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
}

[[noreturn]] static void fail_to_open(void)
{
    terminal_print_to(stderr, "%s: only rosterctl work can start this program: %s\n", SHIM_NAME,
                      strerror(errno));
    _exit(EXIT_FAILURE);
}

/* Runs the command. Returns when it and all its descendants have ended. */
static void supervise(struct shim *shim, char **argv)
{
    if (!start(shim, argv)) {
        return;
    }
    while (reap(shim)) {
        bool must_kill = enforce_deadlines(shim);
        if (must_kill) {
            break;
        }
        wait_for_event(shim);
    }
    kill_descendants(shim);
}

int main(int argc, char **argv)
{
    struct shim shim = {.status = NOT_STARTED_STATUS, .stop_at_ms = INT64_MAX};
    prctl(PR_SET_NAME, SHIM_NAME);
    if (argc <= ARGUMENT_VERSION || strcmp(argv[ARGUMENT_VERSION], ROSTER_VERSION) != 0) {
        terminal_print_to(stderr, "%s: only rosterctl work of version %s can start this program\n",
                          SHIM_NAME, ROSTER_VERSION);
        _exit(EXIT_FAILURE);
    }
    if (argc == ARGUMENT_COMMAND) {
        _exit(SHIM_VERSION_MATCHES);
    }
    if (!open_shim(&shim)) {
        fail_to_open();
    }

    /* The command must never run without a lease, which may have expired while we started. */
    while (!shim.has_deadlines && !shim.is_orphan) {
        wait_for_event(&shim);
    }
    if (!shim.is_orphan && clock_boottime_ms() < shim.deadlines.term_at_ms) {
        supervise(&shim, argv + ARGUMENT_COMMAND);
    }
    report(&shim);
    _exit(EXIT_SUCCESS);
}
