/* Stackful coroutines for simulated threads. A fiber yields where a thread would block, and an
 * event resumes it. */
#ifndef TESTS_SIMULATION_CLUSTER_WORLD_FIBER_H
#define TESTS_SIMULATION_CLUSTER_WORLD_FIBER_H

#include <stdint.h>

struct fiber;

/* [fn] begins at the first fiber_enter(). [owner] is for the caller. */
struct fiber *fiber_new(void (*fn)(void *arg), void *arg, void *owner);
/* Runs the fiber until it yields. Returns false if it has finished. Must not be called from a
 * fiber. */
bool fiber_enter(struct fiber *fiber);
/* Yields to the caller of fiber_enter(). */
void fiber_leave(void);
/* Frees a fiber that will never continue. A fiber must not free itself. */
void fiber_free(struct fiber *fiber);
/* NULL: none runs. */
struct fiber *fiber_running(void);
void *fiber_owner(const struct fiber *fiber);
/* Frees the stacks that are kept for reuse. */
void fiber_close_all(void);

#endif
