#include "server/ctl/cli/time_limit.h"

#include <signal.h>
#include <sys/time.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/ctl/cli/interrupt.h"
#include "server/system/clock.h"

static struct {
    bool is_set;
    int64_t deadline_ms; /* monotonic */
    int64_t suspended_ms;
} limit;

static void on_timer(int signal)
{
    (void)signal;
    interrupt_exit("timed out while blocked on a file, a pipe or a name server");
}

/* 0 stops the timer. */
static void set_timer(int64_t ms)
{
    const struct itimerval timer = {.it_value = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000}};
    ensure(setitimer(ITIMER_REAL, &timer, NULL) == 0);
}

void time_limit_start(int64_t timeout_ms)
{
    limit.is_set = true;
    limit.deadline_ms = clock_monotonic_ms() + timeout_ms;
    ensure(sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_timer}, NULL) == 0);
    set_timer(timeout_ms + TIME_LIMIT_EXIT_MS);
}

void time_limit_suspend(void)
{
    if (limit.is_set) {
        limit.suspended_ms = clock_monotonic_ms();
        set_timer(0);
    }
}

void time_limit_resume(void)
{
    if (limit.is_set) {
        limit.deadline_ms += clock_monotonic_ms() - limit.suspended_ms;
        set_timer(max(time_limit_left_ms(), 0) + TIME_LIMIT_EXIT_MS);
    }
}

bool time_limit_is_set(void)
{
    return limit.is_set;
}

bool time_limit_has_passed(void)
{
    return time_limit_left_ms() <= 0;
}

int64_t time_limit_left_ms(void)
{
    /* Callers add to it, so it stays far from an overflow. */
    return limit.is_set ? limit.deadline_ms - clock_monotonic_ms() : INT64_MAX / 2;
}

int64_t time_limit_read_ms(void)
{
    int64_t left_ms = time_limit_left_ms();
    int64_t wanted_ms = max(left_ms, TIME_LIMIT_READ_MS);
    return min(wanted_ms, left_ms + TIME_LIMIT_GRACE_MS);
}

int64_t time_limit_write_ms(void)
{
    int64_t left_ms = time_limit_left_ms();
    return left_ms > 0 ? max(left_ms, TIME_LIMIT_GRACE_MS) : 0;
}
