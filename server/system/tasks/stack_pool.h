/* Allocates the stacks of coroutines, and keeps some for reuse.
 *
 * Each stack has an inaccessible guard below it. An overflow then ends the process with SIGSEGV,
 * instead of overwriting other memory. -fstack-clash-protection keeps a large frame from skipping
 * the guard. A pool belongs to one thread. */
#ifndef SERVER_SYSTEM_TASKS_STACK_POOL_H
#define SERVER_SYSTEM_TASKS_STACK_POOL_H

#include <stddef.h>

enum {
    /* Unused stacks that a pool keeps. Each other one costs three system calls. */
    STACK_POOL_CACHED_MAX = 16,
    /* A guarded stack takes two of the 65,530 memory mappings that Linux allows by default
     * (vm.max_map_count). Clients must not be able to exhaust those, so any further stacks come
     * from the heap, and have no guard. */
    STACK_POOL_GUARDED_MAX = 8192
};

struct task_stack {
    char *base; /* the lowest address */
    bool is_guarded;
};

struct stack_pool {
    size_t stack_bytes;
    int guarded_count; /* in use or cached */
    int cached_count;
    struct task_stack cached[STACK_POOL_CACHED_MAX];
};

void stack_pool_init(struct stack_pool *pool, size_t stack_bytes);
/* All stacks must have been released. */
void stack_pool_close(struct stack_pool *pool);

/* Returns an uninitialized stack of the pool's size. Aborts if memory is exhausted. */
struct task_stack stack_pool_acquire(struct stack_pool *pool);
/* The stack's coroutine need not have ended, but must never be resumed. */
void stack_pool_release(struct stack_pool *pool, struct task_stack stack);

#endif
