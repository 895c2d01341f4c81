/* server/system/tasks/coroutine.h for ThreadSanitizer, which cannot follow a longjmp() to another
 * stack. This switches with swapcontext(), and announces each switch. */
#include "server/system/tasks/coroutine.h"

#include <sanitizer/tsan_interface.h>
#include <stdint.h>
#include <ucontext.h>

#include "rpc/base/ensure.h"

struct fiber {
    ucontext_t context;
    void *handle; /* the sanitizer's */
};

/* These are at the lowest address of the coroutine's stack, so they are freed with it. */
struct fibers {
    struct fiber inside, outside;
};

/* makecontext() cannot pass a pointer. */
static thread_local struct coroutine *resumed;

static struct fibers *fibers_of(const struct coroutine *coroutine)
{
    return (struct fibers *)(uintptr_t)coroutine->inside.stack;
}

static void switch_fiber(struct fiber *from, const struct fiber *to)
{
    __tsan_switch_to_fiber(to->handle, 0);
    ensure(swapcontext(&from->context, &to->context) == 0);
}

static void first_frame(void)
{
    struct coroutine *coroutine = resumed;
    coroutine->fn(coroutine->arg);
    coroutine->is_over = true;
    coroutine_pause(coroutine);
}

void coroutine_init(struct coroutine *coroutine,
                    void (*fn)(void *arg),
                    void *arg,
                    void *stack,
                    size_t stack_bytes)
{
    *coroutine = (struct coroutine){.fn = fn, .arg = arg, .inside = {.stack = stack}};
    struct fibers *fibers = fibers_of(coroutine);
    fibers->inside.handle = __tsan_create_fiber(0);

    ucontext_t *context = &fibers->inside.context;
    ensure(getcontext(context) == 0);
    context->uc_stack.ss_sp = fibers + 1;
    context->uc_stack.ss_size = stack_bytes - sizeof *fibers;
    context->uc_link = NULL;
    makecontext(context, first_frame, 0);
}

bool coroutine_resume(struct coroutine *coroutine)
{
    ensure(!coroutine->is_over);
    struct fibers *fibers = fibers_of(coroutine);
    resumed = coroutine;
    fibers->outside.handle = __tsan_get_current_fiber();
    switch_fiber(&fibers->outside, &fibers->inside);
    /* A coroutine that is abandoned keeps its handle. The tests abandon only a few. */
    if (coroutine->is_over) {
        __tsan_destroy_fiber(fibers->inside.handle);
    }
    return !coroutine->is_over;
}

void coroutine_pause(struct coroutine *coroutine)
{
    struct fibers *fibers = fibers_of(coroutine);
    switch_fiber(&fibers->inside, &fibers->outside);
}
