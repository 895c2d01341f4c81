#include "server/ctl/work/signals.h"

#include <errno.h>
#include <signal.h>

static const int numbers[] = {SIGTERM, SIGINT, SIGHUP};

static volatile sig_atomic_t last_number;
static volatile sig_atomic_t count;
static uv_async_t wakeup;
static signals_fn *callback;

static void catch_signal(int number)
{
    int saved_errno = errno;
    last_number = number;
    count++;
    uv_async_send(&wakeup); /* it is async-signal-safe */
    errno = saved_errno;
}

static void on_wakeup(uv_async_t *handle)
{
    callback(handle->data, last_number);
}

static void set_handler(void (*handler)(int))
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = SA_RESTART};
    sigfillset(&action.sa_mask);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        sigaction(numbers[i], &action, NULL);
    }
}

void signals_open(uv_loop_t *loop, signals_fn *on_signal, void *ctx)
{
    uv_async_init(loop, &wakeup, on_wakeup);
    wakeup.data = ctx;
    callback = on_signal;
    set_handler(catch_signal);
}

void signals_close(void)
{
    set_handler(SIG_DFL);
    uv_close((uv_handle_t *)&wakeup, NULL);
}

int signals_count(void)
{
    return count;
}
