/* Stackful coroutines within one thread. A suspended coroutine need not be resumed: its owner may
 * free or reuse the stack. */
#ifndef SERVER_SYSTEM_TASKS_COROUTINE_H
#define SERVER_SYSTEM_TASKS_COROUTINE_H

#include <setjmp.h>
#include <stddef.h>

/* A saved execution context. */
struct coroutine_context {
    jmp_buf registers;
    const void *stack; /* for AddressSanitizer */
    size_t stack_bytes;
    void *fake_stack;
};

struct coroutine {
    void (*fn)(void *arg);
    void *arg;
    bool is_begun;
    bool is_over;
    struct coroutine_context inside, outside;
};

/* [fn] begins at the first coroutine_resume(). The stack stays the caller's. */
void coroutine_init(struct coroutine *coroutine,
                    void (*fn)(void *arg),
                    void *arg,
                    void *stack,
                    size_t stack_bytes);
/* Runs the coroutine until it pauses. Returns false if its function has returned. */
bool coroutine_resume(struct coroutine *coroutine);
/* The coroutine calls this to let coroutine_resume() return. */
void coroutine_pause(struct coroutine *coroutine);

#endif
