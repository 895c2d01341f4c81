/* Cooperative yielding for long tasks on the event loop.
 *
 * A task counts its steps. A step is one message element, one row of the state, or YIELD_STEP_BYTES
 * copied or compared. The scheduler decides when the task yields and may never resume it, so a task
 * must allocate only from its caller's arena or buffer.
 *
 * Any function that takes a struct yield may yield, which invalidates all pointers into the state.
 * Passing NULL disables yielding. */
#ifndef RPC_BASE_YIELD_H
#define RPC_BASE_YIELD_H

#include <stddef.h>
#include <stdint.h>

enum {
    YIELD_STEP_BYTES = 64,
    /* After this many steps a task is long. Only one long task runs at a time. */
    YIELD_LONG_STEPS = 32 << 10
};

struct yield {
    int64_t steps;    /* so far */
    int64_t pause_at; /* the step count at which pause() is called */
    void (*pause)(struct yield *yield);
};

/* Counts [steps]. Returns true if the task yielded. */
static inline bool yield_steps(struct yield *yield, int64_t steps)
{
    if (yield == NULL) {
        return false;
    }
    yield->steps += steps;
    if (yield->steps < yield->pause_at) {
        return false;
    }
    yield->pause(yield);
    return true;
}

/* Counts one step, and those for its [bytes]. */
static inline bool yield_step(struct yield *yield, size_t bytes)
{
    return yield_steps(yield, 1 + (int64_t)(bytes / YIELD_STEP_BYTES));
}

#endif
