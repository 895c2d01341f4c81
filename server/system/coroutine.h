/* A function with a stack of its own, which can pause anywhere and go on later in the same thread.
 * One that has paused need not go on: its owner may free the stack, or use it again. */
#ifndef SERVER_COROUTINE_H
#define SERVER_COROUTINE_H

#include <setjmp.h>
#include <stdbool.h>
#include <stddef.h>

/* Where the thread goes on, inside or outside of the coroutine. */
struct coroutine_place {
    jmp_buf registers;
    const void *stack; /* AddressSanitizer wants to know these */
    size_t stack_bytes;
    void *fake_stack;
};

struct coroutine {
    void (*fn)(void *arg);
    void *arg;
    bool is_begun;
    bool is_over;
    struct coroutine_place inside, outside;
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
