/* ensure() checks an invariant, also in a release build. A broken invariant is a bug in this
 * program. The process then aborts, because its state may be wrong, and is restarted. Never use
 * ensure() for input from outside: wrong input gets an error code. */
#ifndef RPC_BASE_ENSURE_H
#define RPC_BASE_ENSURE_H

#define ensure(condition)                                            \
    do {                                                             \
        if (__builtin_expect(!(condition), 0)) {                     \
            ensure_failed(#condition, __FILE__, __LINE__, __func__); \
        }                                                            \
    } while (0)

/* Calls the hook, if there is one, and aborts. */
[[noreturn]] void ensure_failed(const char *condition,
                                const char *file,
                                int line,
                                const char *func);

/* The daemon sets a hook that writes the message to the log. The hook must not go on with the code
 * that failed. */
void ensure_set_hook(
    void (*hook)(const char *condition, const char *file, int line, const char *func));

#endif
