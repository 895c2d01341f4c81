/* soft_ensure() is the assertion of code that only observes: the health monitor, the metrics and a
 * node's self-check. Their bugs cannot damage the replicated state, so they need not end a node.
 * The macro returns the condition, and the caller skips the work that depends on it:
 *
 *   if (!soft_ensure(backlog != NULL)) {
 *       return;
 *   }
 *
 * Without a hook it aborts like ensure(), so that no test overlooks a failure. It is for a single
 * thread. */
#ifndef RPC_BASE_SOFT_ENSURE_H
#define RPC_BASE_SOFT_ENSURE_H

#include <stdint.h>

#define soft_ensure(condition) \
    ((condition) || (soft_ensure_failed(#condition, __FILE__, __LINE__, __func__), false))

void soft_ensure_failed(const char *condition, const char *file, int line, const char *func);

/* From now on, a failure calls [hook], and the program continues. */
void soft_ensure_set_hook(
    void (*hook)(const char *condition, const char *file, int line, const char *func));

/* How many have failed since the program started. */
uint64_t soft_ensure_failures(void);

#endif
