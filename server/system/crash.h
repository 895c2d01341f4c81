/* Logs a crash of the process, with the entry of the replicated log that was being applied:
 *
 *   ERROR crashed signal=SIGSEGV raft_index=4711 advice="..."
 *
 * Every node applies the same entries, so such a crash may recur on all nodes and at every start.
 * The operator then needs the index to make a backup that ends before it (backup/offline.h).
 * Afterwards the signal has its usual effect: a core dump, or the report of a sanitizer. */
#ifndef SERVER_SYSTEM_CRASH_H
#define SERVER_SYSTEM_CRASH_H

#include <stdint.h>

/* Installs the handlers for abort() and for the processor's faults. Call this once. */
void crash_install_handlers(void);

/* Says which entry the calling thread applies from now on, by Raft's index. 0: none. */
void crash_set_entry(uint64_t raft_index);

/* Gives the calling thread a separate stack for the handlers, so that they also run after a stack
 * overflow. The same thread must call crash_stack_free(). */
struct crash_stack;
struct crash_stack *crash_stack_new(void);
void crash_stack_free(struct crash_stack *stack);

#endif
