/* The stacks of coroutines: guards, reuse and limits. */
#include <criterion/criterion.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/system/tasks/coroutine.h"
#include "server/system/tasks/stack_pool.h"

enum { STACK_BYTES = 64 << 10 };

static struct stack_pool pool;

static void set_up(void)
{
    stack_pool_init(&pool, STACK_BYTES);
}

TestSuite(stack_pool, .init = set_up);

/* The kernel reads the byte, so neither a signal nor a sanitizer interferes. */
static bool is_readable(const char *address)
{
    int ends[2];
    cr_assert_eq(pipe(ends), 0);
    long written = syscall(SYS_write, ends[1], address, 1);
    close(ends[0]);
    close(ends[1]);
    return written == 1;
}

static void use_more_than_the_stack(void *arg)
{
    (void)arg;
    volatile char frame[STACK_BYTES + 4096];
    frame[0] = 1;
    (void)frame[0];
}

Test(stack_pool, an_overflow_ends_the_process, .signal = SIGSEGV)
{
    signal(SIGSEGV, SIG_DFL); /* a sanitizer's handler would exit normally */
    struct coroutine coroutine;
    struct task_stack stack = stack_pool_acquire(&pool);
    coroutine_init(&coroutine, use_more_than_the_stack, NULL, stack.base, STACK_BYTES);
    coroutine_resume(&coroutine);
}

Test(stack_pool, released_stacks_are_reused_up_to_the_limit)
{
    struct task_stack stacks[STACK_POOL_CACHED_MAX + 1];
    for (int i = 0; i <= STACK_POOL_CACHED_MAX; i++) {
        stacks[i] = stack_pool_acquire(&pool);
        memset(stacks[i].base, 'x', STACK_BYTES);
    }
    for (int i = 0; i <= STACK_POOL_CACHED_MAX; i++) {
        stack_pool_release(&pool, stacks[i]);
    }

    /* A new mapping has only zeros. */
    for (int i = 0; i < STACK_POOL_CACHED_MAX; i++) {
        cr_assert_eq(stack_pool_acquire(&pool).base[0], 'x');
    }
    cr_assert_eq(stack_pool_acquire(&pool).base[0], 0);
}

Test(stack_pool, a_stack_beyond_the_limit_has_no_guard_and_is_not_reused)
{
    struct task_stack last = {0};
    for (int i = 0; i < STACK_POOL_GUARDED_MAX; i++) {
        last = stack_pool_acquire(&pool);
    }
    cr_assert(is_readable(last.base));
    cr_assert_not(is_readable(last.base - 1));

    struct task_stack extra = stack_pool_acquire(&pool);
    cr_assert_not(extra.is_guarded);
    memset(extra.base, 'x', STACK_BYTES);

    stack_pool_release(&pool, last);
    stack_pool_release(&pool, extra);
    cr_assert_eq(stack_pool_acquire(&pool).base, last.base);
}
