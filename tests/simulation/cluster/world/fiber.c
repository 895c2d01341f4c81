#include "tests/simulation/cluster/world/fiber.h"

#include <stddef.h>
#include <sys/mman.h>

#include "rpc/base/ensure.h"
#include "rpc/base/sanitizer.h"
#include "server/system/tasks/coroutine.h"
#include "tests/simulation/cluster/world/heap.h"

void *__real_mmap(void *address, size_t size, int protection, int flags, int fd, off_t offset);
int __real_mprotect(void *memory, size_t size, int protection);
int __real_munmap(void *memory, size_t size);

/* The guard is a multiple of every page size of amd64 and arm64. */
enum { STACK_BYTES = HAS_ASAN ? 1024 * 1024 : 256 * 1024, GUARD_BYTES = 64 * 1024 };

struct stack {
    struct stack *next; /* of those kept */
    char *base;         /* behind the guard page */
};

struct fiber {
    struct coroutine coroutine;
    void *owner;
    struct stack *stack;
};

static struct fiber *running;
static struct stack *kept;

static struct stack *take_stack(void)
{
    struct stack *stack = kept;
    if (stack != NULL) {
        kept = stack->next;
        return stack;
    }
    stack = heap_world_calloc(sizeof *stack);
    char *memory = __real_mmap(NULL, STACK_BYTES + GUARD_BYTES, PROT_READ | PROT_WRITE,
                               MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    ensure(memory != MAP_FAILED);
    ensure(__real_mprotect(memory, GUARD_BYTES, PROT_NONE) == 0);
    stack->base = memory + GUARD_BYTES;
    return stack;
}

struct fiber *fiber_new(void (*fn)(void *arg), void *arg, void *owner)
{
    struct fiber *fiber = heap_world_calloc(sizeof *fiber);
    fiber->owner = owner;
    fiber->stack = take_stack();
    coroutine_init(&fiber->coroutine, fn, arg, fiber->stack->base, STACK_BYTES);
    return fiber;
}

void fiber_free(struct fiber *fiber)
{
    ensure(fiber != running);
    fiber->stack->next = kept;
    kept = fiber->stack;
    heap_world_free(fiber);
}

void fiber_close_all(void)
{
    while (kept != NULL) {
        struct stack *stack = kept;
        kept = stack->next;
        __real_munmap(stack->base - GUARD_BYTES, STACK_BYTES + GUARD_BYTES);
        heap_world_free(stack);
    }
}

struct fiber *fiber_running(void)
{
    return running;
}

void *fiber_owner(const struct fiber *fiber)
{
    return fiber->owner;
}

bool fiber_enter(struct fiber *fiber)
{
    ensure(running == NULL);
    running = fiber;
    bool goes_on = coroutine_resume(&fiber->coroutine);
    running = NULL;
    return goes_on;
}

void fiber_leave(void)
{
    ensure(running != NULL);
    coroutine_pause(&running->coroutine);
}
