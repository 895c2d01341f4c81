#include "server/ctl/work/shim.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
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
#include "server/ctl/work/children.h"
#include "server/system/clock.h"

enum { CONTROL = STDIN_FILENO, PAUSE_MIN_MS = 2, PAUSE_MAX_MS = 200 };

struct shim {
    struct shim_deadlines deadlines;
    uint8_t partial[sizeof(struct shim_deadlines)]; /* incomplete message */
    size_t partial_len;
    int children; /* signalfd: SIGCHLD */
    int timer;
    pid_t command;      /* 0 once it is reaped, because its id may then be reused */
    int64_t stop_at_ms; /* the end of the stop timeout; INT64_MAX before SIGTERM */
    int status;         /* of the command, once it has ended */
    int leftovers;      /* see struct shim_report */
    bool was_stopped;   /* the command got SIGTERM before it ended */
    bool has_deadlines;
    bool sent_sigterm; /* SIGTERM was sent */
    bool is_orphan;
};

static void report(const struct shim *g)
{
    struct shim_report r = {.status = g->status, .leftovers = g->leftovers};
    /* If this fails the worker has died, and nobody needs the report. */
    (void)!send(CONTROL, &r, sizeof r, MSG_NOSIGNAL);
}

/* ---- The command ---- */

static _Noreturn void exec_command(char **argv, pid_t shim)
{
    sigset_t none;
    sigemptyset(&none);
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    int null = open("/dev/null", O_RDONLY);
    if (getppid() != shim || null < 0 || dup2(null, STDIN_FILENO) < 0) {
        _exit(SHIM_NOT_EXECUTABLE);
    }
    if (null != STDIN_FILENO) {
        close(null);
    }
    sigprocmask(SIG_SETMASK, &none, NULL);
    execvp(argv[0], argv);
    int error = errno;
    dprintf(STDERR_FILENO, "%s: %s\n", argv[0], strerror(error));
    _exit(error == ENOENT ? SHIM_NOT_FOUND : SHIM_NOT_EXECUTABLE);
}

static bool start(struct shim *g, char **argv)
{
    pid_t self = getpid();
    g->command = fork();
    if (g->command == 0) {
        exec_command(argv, self);
    }
    if (g->command < 0) {
        dprintf(STDERR_FILENO, "cannot start a process: %s\n", strerror(errno));
        return false;
    }
    setpgid(g->command, g->command); /* the command does so, too; one of them is first */
    return true;
}

static void signal_all(const struct shim *g, int signal)
{
    children_signal_tree(signal, g->command);
    if (g->command != 0) {
        kill(-g->command, signal);
        kill(-g->command, SIGCONT); /* a stopped process would not see SIGTERM */
    }
}

static void terminate(struct shim *g)
{
    if (!g->sent_sigterm) {
        g->sent_sigterm = true;
        g->stop_at_ms = clock_boottime_ms() + g->deadlines.stop_timeout_ms;
        if (g->deadlines.kill_mode == SHIM_KILL_MIXED) {
            kill(g->command, SIGTERM); /* not 0: reap() calls this function first */
            signal_all(g, SIGCONT);
        } else {
            signal_all(g, SIGTERM);
        }
    }
}

/* Reaps the command and adopted orphans. Returns false if no child is left. */
static bool reap(struct shim *g)
{
    for (;;) {
        siginfo_t info = {0};
        if (waitid(P_ALL, 0, &info, WEXITED | WNOWAIT | WNOHANG) != 0) {
            return errno != ECHILD;
        }
        if (info.si_pid == 0) {
            return true;
        }
        if (info.si_pid == g->command) {
            g->was_stopped = g->sent_sigterm;
            terminate(g); /* while the zombie still reserves the id of the process group */
            waitpid(g->command, &g->status, 0);
            g->command = 0;
        } else {
            bool is_unexpected = g->deadlines.kill_mode == SHIM_KILL_MIXED
                                     ? info.si_code == CLD_KILLED
                                     : !g->was_stopped;
            if (g->command == 0 && is_unexpected) {
                g->leftovers++;
            }
            waitpid(info.si_pid, NULL, 0);
        }
    }
}

/* Returns when no process is left. Processes of another user cannot be killed; waits for them. The
 * search for those that signal_all() has missed reads all of /proc, and is rarely needed. */
static void kill_descendants(struct shim *g)
{
    signal_all(g, SIGKILL);
    for (int pause_ms = PAUSE_MIN_MS; reap(g); pause_ms = min(2 * pause_ms, PAUSE_MAX_MS)) {
        if (pause_ms > PAUSE_MIN_MS) {
            children_kill(NULL, NULL);
        }
        poll(NULL, 0, pause_ms);
    }
}

/* ---- Deadlines ---- */

static void arm(struct shim *g)
{
    int64_t due_ms =
        min(g->deadlines.kill_at_ms, g->sent_sigterm ? g->stop_at_ms : g->deadlines.term_at_ms);
    due_ms = max(due_ms, 1);
    struct itimerspec due = {.it_value = {.tv_sec = (time_t)(due_ms / 1000),
                                          .tv_nsec = (long)(due_ms % 1000) * 1000000}};
    if (timerfd_settime(g->timer, TFD_TIMER_ABSTIME, &due, NULL) != 0) {
        g->is_orphan = true; /* without a timer the command must end now */
    }
}

static void store_deadlines(struct shim *g)
{
    memcpy(&g->deadlines, g->partial, sizeof g->deadlines);
    g->partial_len = 0;
    g->has_deadlines = true;
}

/* Reads all pending control messages. */
static void read_control(struct shim *g)
{
    for (;;) {
        ssize_t n = recv(CONTROL, g->partial + g->partial_len, sizeof g->partial - g->partial_len,
                         MSG_DONTWAIT);
        if (n > 0) {
            g->partial_len += (size_t)n;
            if (g->partial_len == sizeof g->partial) {
                store_deadlines(g);
            }
        } else if (n < 0 && errno == EINTR) {
            continue;
        } else {
            g->is_orphan |= n == 0 || (errno != EAGAIN && errno != EWOULDBLOCK);
            return;
        }
    }
}

/* Waits for a control message, SIGCHLD or the timer. */
static void wait_for_event(struct shim *g)
{
    struct pollfd fds[] = {
        {.fd = CONTROL, .events = POLLIN},
        {.fd = g->children, .events = POLLIN},
        {.fd = g->timer, .events = POLLIN},
    };
    poll(fds, sizeof fds / sizeof fds[0], -1);
    uint64_t expirations;
    struct signalfd_siginfo info;
    (void)!read(g->timer, &expirations, sizeof expirations);
    while (read(g->children, &info, sizeof info) == (ssize_t)sizeof info) {
    }
    read_control(g);
}

/* Enforces the current deadlines. Returns true if all processes must be killed now. */
static bool enforce_deadlines(struct shim *g)
{
    int64_t now_ms = clock_boottime_ms();
    if (g->is_orphan || now_ms >= min(g->deadlines.kill_at_ms, g->stop_at_ms)) {
        return true;
    }
    if (now_ms >= g->deadlines.term_at_ms) {
        terminate(g);
    }
    arm(g);
    return g->is_orphan;
}

static bool open_shim(struct shim *g)
{
    sigset_t all;
    sigset_t child;
    sigfillset(&all);
    sigemptyset(&child);
    sigaddset(&child, SIGCHLD);
    g->children = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    g->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    return sigprocmask(SIG_SETMASK, &all, NULL) == 0 && g->children >= 0 && g->timer >= 0 &&
           fcntl(CONTROL, F_SETFD, FD_CLOEXEC) == 0 && prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
}

int shim_run(int argc, char **argv)
{
    struct shim g = {.status = SHIM_NOT_EXECUTABLE << 8, .stop_at_ms = INT64_MAX};
    prctl(PR_SET_NAME, SHIM_NAME);
    if (argc < 2 || !open_shim(&g)) {
        dprintf(STDERR_FILENO, "%s: only rosterctl work can start this program: %s\n", SHIM_NAME,
                strerror(errno));
        _exit(EXIT_FAILURE);
    }
    while (!g.has_deadlines && !g.is_orphan) {
        wait_for_event(&g);
    }
    if (!g.is_orphan && clock_boottime_ms() < g.deadlines.term_at_ms && start(&g, argv + 1)) {
        while (reap(&g) && !enforce_deadlines(&g)) {
            wait_for_event(&g);
        }
        kill_descendants(&g);
    }
    report(&g);
    _exit(EXIT_SUCCESS);
}
