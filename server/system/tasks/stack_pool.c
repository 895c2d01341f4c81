#include "server/system/tasks/stack_pool.h"

#include <sys/mman.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/sanitizer.h"

/* A multiple of every page size, and the guard that gcc's stack probes assume on arm64. */
enum { GUARD_BYTES = 64 << 10 };

static struct task_stack map_stack(struct stack_pool *pool)
{
    char *guard = mmap(NULL, GUARD_BYTES + pool->stack_bytes, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    ensure(guard != MAP_FAILED);
    ensure(mprotect(guard, GUARD_BYTES, PROT_NONE) == 0);
    pool->guarded_count++;
    return (struct task_stack){.base = guard + GUARD_BYTES, .is_guarded = true};
}

static void unmap_stack(struct stack_pool *pool, struct task_stack stack)
{
    /* Frames that never returned would stay poisoned for the next user of these addresses. */
    ASAN_UNPOISON_MEMORY_REGION(stack.base, pool->stack_bytes);
    ensure(munmap(stack.base - GUARD_BYTES, GUARD_BYTES + pool->stack_bytes) == 0);
    pool->guarded_count--;
}

void stack_pool_init(struct stack_pool *pool, size_t stack_bytes)
{
    *pool = (struct stack_pool){.stack_bytes = stack_bytes};
}

void stack_pool_close(struct stack_pool *pool)
{
    for (int i = 0; i < pool->cached_count; i++) {
        unmap_stack(pool, pool->cached[i]);
    }
    pool->cached_count = 0;
    ensure(pool->guarded_count == 0);
}

struct task_stack stack_pool_acquire(struct stack_pool *pool)
{
    if (pool->cached_count > 0) {
        pool->cached_count--;
        return pool->cached[pool->cached_count];
    }
    if (pool->guarded_count < STACK_POOL_GUARDED_MAX) {
        return map_stack(pool);
    }
    return (struct task_stack){.base = memory_alloc(pool->stack_bytes), .is_guarded = false};
}

void stack_pool_release(struct stack_pool *pool, struct task_stack stack)
{
    if (!stack.is_guarded) {
        free(stack.base);
    } else if (pool->cached_count == STACK_POOL_CACHED_MAX) {
        unmap_stack(pool, stack);
    } else {
        pool->cached[pool->cached_count] = stack;
        pool->cached_count++;
    }
}
