/* Switches with setjmp() and longjmp() between stacks, which needs no system call. Only the first
 * entry goes through makecontext(). glibc's fortified longjmp() would take the switch for an
 * error. */
#undef _FORTIFY_SOURCE
#include "server/system/tasks/coroutine.h"

#include <stdint.h>
#include <ucontext.h>

#include "rpc/base/ensure.h"
#include "rpc/base/sanitizer.h"

#if HAS_ASAN
#define start_switch(fake, to) __sanitizer_start_switch_fiber(fake, (to).stack, (to).stack_bytes)
#define finish_switch(fake, from) \
    __sanitizer_finish_switch_fiber(fake, &(from).stack, &(from).stack_bytes)
#else
#define start_switch(fake, to) ((void)0)
#define finish_switch(fake, from) ((void)0)
#endif

/* makecontext() cannot pass a pointer. */
static thread_local struct coroutine *beginning;

void coroutine_init(struct coroutine *coroutine,
                    void (*fn)(void *arg),
                    void *arg,
                    void *stack,
                    size_t stack_bytes)
{
    ASAN_UNPOISON_MEMORY_REGION(stack, stack_bytes);
    *coroutine = (struct coroutine){
        .fn = fn, .arg = arg, .inside = {.stack = stack, .stack_bytes = stack_bytes}};
}

static void first_frame(void)
{
    struct coroutine *coroutine = beginning;
    finish_switch(NULL, coroutine->outside);
    coroutine->fn(coroutine->arg);
    coroutine->is_over = true;
    start_switch(NULL, coroutine->outside);
    _longjmp(coroutine->outside.registers, 1);
}

static void begin(struct coroutine *coroutine)
{
    static thread_local ucontext_t start;
    coroutine->is_begun = true;
    beginning = coroutine;
    ensure(getcontext(&start) == 0);
    start.uc_stack.ss_sp = (void *)(uintptr_t)beginning->inside.stack;
    start.uc_stack.ss_size = beginning->inside.stack_bytes;
    start.uc_link = NULL;
    makecontext(&start, first_frame, 0);
    setcontext(&start);
}

bool coroutine_resume(struct coroutine *coroutine)
{
    ensure(!coroutine->is_over);
    /* _setjmp() returns again, with 1, when the coroutine pauses or ends. */
    if (_setjmp(coroutine->outside.registers) == 0) {
        start_switch(&coroutine->outside.fake_stack, coroutine->inside);
        if (coroutine->is_begun) {
            _longjmp(coroutine->inside.registers, 1);
        }
        begin(coroutine);
    }
    finish_switch(coroutine->outside.fake_stack, coroutine->inside);
    return !coroutine->is_over;
}

void coroutine_pause(struct coroutine *coroutine)
{
    if (_setjmp(coroutine->inside.registers) == 0) {
        start_switch(&coroutine->inside.fake_stack, coroutine->outside);
        _longjmp(coroutine->outside.registers, 1);
    }
    finish_switch(coroutine->inside.fake_stack, coroutine->outside);
}
