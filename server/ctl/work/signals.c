#include "server/ctl/work/signals.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>

enum action { ACTION_NONE, ACTION_STOP, ACTION_FORWARD };

static enum action actions[NSIG] = {
    [SIGTERM] = ACTION_STOP,
    [SIGINT] = ACTION_STOP,
    [SIGUSR1] = ACTION_FORWARD,
    [SIGUSR2] = ACTION_FORWARD,
};

static const char *const names[] = {
    [SIGTERM] = "SIGTERM", [SIGINT] = "SIGINT",   [SIGHUP] = "SIGHUP",
    [SIGUSR1] = "SIGUSR1", [SIGUSR2] = "SIGUSR2",
};

/* The handler may also run in the thread of a lookup. */
static atomic_bool is_pending[NSIG];
static atomic_int stop_count;

static uv_async_t wakeup;
static struct signals_spec callbacks;

static void catch_signal(int number)
{
    int saved_errno = errno;
    if (actions[number] == ACTION_STOP) {
        stop_count++;
    }
    is_pending[number] = true;
    uv_async_send(&wakeup); /* it is async-signal-safe */
    errno = saved_errno;
}

static void on_wakeup(uv_async_t *handle)
{
    (void)handle;
    for (int number = 1; number < NSIG; number++) {
        bool has_arrived = atomic_exchange(&is_pending[number], false);
        if (!has_arrived) {
            continue;
        }
        if (actions[number] == ACTION_STOP) {
            callbacks.stop(callbacks.ctx, number);
        } else {
            callbacks.forward(callbacks.ctx, number);
        }
    }
}

static void set_handler(enum action action, void (*handler)(int))
{
    struct sigaction how = {.sa_handler = handler, .sa_flags = SA_RESTART};
    sigfillset(&how.sa_mask);
    for (int number = 1; number < NSIG; number++) {
        if (actions[number] == action) {
            sigaction(number, &how, NULL);
        }
    }
}

/* [how] is SIG_BLOCK or SIG_UNBLOCK. */
static void mask_early_signals(int how)
{
    sigset_t early;
    sigemptyset(&early);
    sigaddset(&early, SIGUSR1);
    sigaddset(&early, SIGUSR2);
    sigaddset(&early, SIGHUP); /* the options have not been read yet */
    sigprocmask(how, &early, NULL);
}

static enum action action_of_sighup(const struct signals_spec *spec)
{
    if (spec->forwards_sighup) {
        return ACTION_FORWARD;
    }
    struct sigaction inherited;
    sigaction(SIGHUP, NULL, &inherited);
    return inherited.sa_handler == SIG_IGN ? ACTION_NONE : ACTION_STOP;
}

void signals_block_early(void)
{
    mask_early_signals(SIG_BLOCK);
}

void signals_open(uv_loop_t *loop, const struct signals_spec *spec)
{
    uv_async_init(loop, &wakeup, on_wakeup);
    callbacks = *spec;
    actions[SIGHUP] = action_of_sighup(spec);
    set_handler(ACTION_STOP, catch_signal);
    set_handler(ACTION_FORWARD, catch_signal);
    mask_early_signals(SIG_UNBLOCK);
}

void signals_close(void)
{
    set_handler(ACTION_STOP, SIG_DFL);
    set_handler(ACTION_FORWARD, SIG_IGN);
    uv_close((uv_handle_t *)&wakeup, NULL);
}

const char *signals_name(int number)
{
    return names[number];
}

int signals_stop_count(void)
{
    return stop_count;
}
