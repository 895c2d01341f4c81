#include "server/system/crash.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/system/log/log.h"

enum {
    STACK_BYTES = 128 << 10, /* log_event() alone needs more than SIGSTKSZ */
    LOG_TIMEOUT_S = 5
};

struct crash_stack {
    stack_t previous;
    char bytes[STACK_BYTES];
};

struct fatal_signal {
    int number;
    const char *name;
    struct sigaction previous;
};

static struct fatal_signal fatal_signals[] = {
    {.number = SIGABRT, .name = "SIGABRT"}, {.number = SIGSEGV, .name = "SIGSEGV"},
    {.number = SIGBUS, .name = "SIGBUS"},   {.number = SIGFPE, .name = "SIGFPE"},
    {.number = SIGILL, .name = "SIGILL"},   {.number = SIGTRAP, .name = "SIGTRAP"},
};
enum { FATAL_SIGNALS_COUNT = sizeof fatal_signals / sizeof fatal_signals[0] };

/* A fault is handled on the thread that has caused it. So a crash of one thread is never blamed on
 * the entry that another one is applying. */
static thread_local volatile uint64_t current_entry;

void crash_set_entry(uint64_t raft_index)
{
    current_entry = raft_index;
}

static void log_crash(const char *signal_name)
{
    /* The crash may have left the heap or a lock in any state. Formatting a line allocates nothing,
     * but the observer takes a lock, so it is removed. gmtime_r() takes one, too: if this thread
     * holds that, the alarm ends the process. */
    log_observe_warnings(NULL);
    alarm(LOG_TIMEOUT_S);

    if (current_entry == 0) {
        log_event(LOG_LEVEL_ERROR, "crashed signal=%s", signal_name);
    } else {
        log_event(LOG_LEVEL_ERROR,
                  "crashed signal=%s raft_index=%" PRIu64
                  " advice=\"if this index recurs, see 'An entry crashes every node' in the "
                  "runbook\"",
                  signal_name, current_entry);
    }
    alarm(0);
}

static void on_fatal_signal(int number, siginfo_t *info, void *context)
{
    (void)context;
    const struct fatal_signal *fatal = fatal_signals;
    while (fatal->number != number) {
        fatal++;
    }
    log_crash(fatal->name);

    /* All handlers are removed, because a sanitizer's report ends with abort(). That should not be
     * logged as a second crash. */
    for (size_t i = 0; i < FATAL_SIGNALS_COUNT; i++) {
        sigaction(fatal_signals[i].number, &fatal_signals[i].previous, NULL);
    }

    /* An invalid access is repeated when this returns, so a core dump or a sanitizer sees its
     * address. Any other signal is sent again. */
    bool is_invalid_access = number == SIGSEGV && info->si_code > 0;
    if (!is_invalid_access) {
        raise(number);
    }
}

void crash_install_handlers(void)
{
    tzset(); /* or the first gmtime_r() would do it, which allocates */
    struct sigaction action = {.sa_sigaction = on_fatal_signal,
                               .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < FATAL_SIGNALS_COUNT; i++) {
        struct fatal_signal *fatal = &fatal_signals[i];
        ensure(sigaction(fatal->number, &action, &fatal->previous) == 0);
    }
}

struct crash_stack *crash_stack_new(void)
{
    struct crash_stack *stack = memory_alloc(sizeof *stack);
    stack_t ours = {.ss_sp = stack->bytes, .ss_size = sizeof stack->bytes};
    ensure(sigaltstack(&ours, &stack->previous) == 0);
    return stack;
}

void crash_stack_free(struct crash_stack *stack)
{
    ensure(sigaltstack(&stack->previous, NULL) == 0);
    free(stack);
}
