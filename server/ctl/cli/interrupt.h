/* What rosterctl says if a signal or the timer of --timeout ends it after it has sent a change.
 *
 * By default it says that the outcome is unknown. A command with several steps replaces that with
 * its own advice: what may be left undone, and what to do about it. */
#ifndef SERVER_CTL_CLI_INTERRUPT_H
#define SERVER_CTL_CLI_INTERRUPT_H

#include <sys/types.h>

#include "server/ctl/ctl.h"

/* Handles the signals that end a process. It still dies of them, so that a shell stops its script.
 * [is_json] is the format of the error. */
void interrupt_init(bool is_json);

/* Call before a change is sent, from any thread. Until then there is nothing to report. */
void interrupt_note_change(void);

/* Sets the advice for the steps that follow. The arguments are escaped (terminal.h). */
void interrupt_set_advice(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Reports the advice with ctl_error(), for a command that a failed step has ended. */
void interrupt_print_advice(void);

/* For a command that has to print its undo. The next signal does not end the process, and only
 * makes interrupt_is_requested() true. */
void interrupt_defer(void);
bool interrupt_is_requested(void);

/* The process group [group] ends with this process. 0: none. */
void interrupt_set_child_group(pid_t group);

/* Kills that group, reports [cause] and exits. This is safe in a signal handler. [cause] must need
 * no escaping in JSON. */
[[noreturn]] void interrupt_exit(const char *cause);

#endif
