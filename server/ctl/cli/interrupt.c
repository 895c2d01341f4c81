#include "server/ctl/cli/interrupt.h"

#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/ctl/cli/terminal.h"

/* It is formatted in advance, since a signal handler cannot allocate. */
struct advice {
    char *text;
    char *json; /* the same as a JSON string, with its quotes */
    /* No advice is freed, since a handler in another thread may be reading it. */
    const struct advice *previous;
};

static struct {
    volatile sig_atomic_t is_json;
    volatile sig_atomic_t child_group; /* 0: none */
    atomic_bool has_sent_change;
    atomic_bool is_deferred;
    atomic_bool is_requested;
    const struct advice *_Atomic advice;
} interrupt;

/* ---- In a signal handler ---- */

static void write_error(const char *text)
{
    /* Standard error may be a pipe that is full. */
    struct pollfd errors = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&errors, 1, 0) == 1) {
        ssize_t ignored = write(STDERR_FILENO, text, strlen(text));
        (void)ignored;
    }
}

/* These two write the lines that ctl_error() would. [advice] is NULL if no change was sent. */
static void report_as_text(const char *cause, const struct advice *advice)
{
    write_error("rosterctl: ");
    write_error(cause);
    write_error("\n");
    if (advice != NULL) {
        write_error(advice->text);
        write_error("\n");
    }
}

static void report_as_json(const char *cause, const struct advice *advice)
{
    write_error("{\"error\": \"");
    write_error(advice != NULL ? "UNKNOWN_OUTCOME" : "UNREACHABLE");
    write_error("\", \"message\": \"");
    write_error(cause);
    if (advice != NULL) {
        write_error("\\n");
        write_error(advice->json + 1); /* its closing quote ends the message */
    } else {
        write_error("\"");
    }
    write_error("}\n");
}

static void report(const char *cause)
{
    const struct advice *advice = interrupt.has_sent_change ? interrupt.advice : NULL;
    if (interrupt.is_json) {
        report_as_json(cause, advice);
    } else {
        report_as_text(cause, advice);
    }
}

static void signal_children(int number)
{
    if (interrupt.child_group > 0) {
        kill(-interrupt.child_group, number);
    }
}

static void on_signal(int number)
{
    if (atomic_exchange(&interrupt.is_deferred, false)) {
        interrupt.is_requested = true;
        return;
    }
    signal_children(number);
    if (interrupt.has_sent_change) {
        report("interrupted");
    }
    signal(number, SIG_DFL);
    raise(number);
}

void interrupt_exit(const char *cause)
{
    signal_children(SIGKILL);
    report(cause);
    _exit(interrupt.has_sent_change ? CTL_UNKNOWN : CTL_UNREACHABLE);
}

/* ---- In the command ---- */

void interrupt_init(bool is_json)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
    interrupt.is_json = is_json;
    interrupt_set_advice("Outcome unknown: check whether the change was applied before retrying.");
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        struct sigaction inherited;
        ensure(sigaction(numbers[i], NULL, &inherited) == 0);
        /* A signal that the caller ignores, as nohup does, stays ignored. */
        if (inherited.sa_handler != SIG_IGN) {
            ensure(sigaction(numbers[i], &action, NULL) == 0);
        }
    }
}

void interrupt_note_change(void)
{
    /* The output about earlier steps would be lost with the process. */
    fflush(stdout);
    interrupt.has_sent_change = true;
}

void interrupt_set_advice(const char *format, ...)
{
    struct advice *advice = memory_new(sizeof *advice);
    va_list arguments;
    va_start(arguments, format);
    advice->text = terminal_format(format, arguments);
    va_end(arguments);

    json_t *string = json_string(advice->text);
    advice->json = json_dumps(string, JSON_ENCODE_ANY);
    ensure(advice->json != NULL);
    json_decref(string);
    advice->previous = interrupt.advice;
    interrupt.advice = advice;
}

void interrupt_print_advice(void)
{
    const struct advice *advice = interrupt.advice;
    ctl_error("%s", advice->text);
}

void interrupt_defer(void)
{
    interrupt.is_deferred = true;
}

bool interrupt_is_requested(void)
{
    return interrupt.is_requested;
}

void interrupt_set_child_group(pid_t group)
{
    interrupt.child_group = group;
}
