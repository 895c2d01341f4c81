/* Interposes syscall() to run io_destroy() on a detached thread. libraft calls it on the loop's
 * thread at startup and whenever a segment is full, and the kernel blocks for an RCU grace period
 * of 30 to 60 ms. No write is pending then, and nothing depends on the result. All other system
 * calls are forwarded to libc. */
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { ARGUMENTS_MAX = 6 };

typedef long syscall_fn(long number, ...);

static syscall_fn *find_next(void)
{
    static syscall_fn *_Atomic found;
    syscall_fn *next = atomic_load_explicit(&found, memory_order_relaxed);
    if (next == NULL) {
        void *symbol = dlsym(RTLD_NEXT, "syscall");
        memcpy(&next, &symbol, sizeof next);
        atomic_store_explicit(&found, next, memory_order_relaxed);
    }
    return next;
}

static void *destroy(void *context)
{
    find_next()(SYS_io_destroy, context);
    return NULL;
}

/* Blocks all signals in the thread: it may outlive the loop's handlers, and a signal would then
 * kill the process. */
static bool destroy_in_thread(void *context)
{
    pthread_t thread;
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool has_thread = pthread_create(&thread, NULL, destroy, context) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (has_thread) {
        pthread_detach(thread);
    }
    return has_thread;
}

/* Like libc's function, this one reads six arguments however many there are. */
__attribute__((no_sanitize("address"))) long syscall(long number, ...)
{
    long with[ARGUMENTS_MAX];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < ARGUMENTS_MAX; i++) {
        with[i] = va_arg(list, long);
    }
    va_end(list);
    if (number == SYS_io_destroy) {
        if (destroy_in_thread((void *)with[0])) {
            return 0;
        }
    }
    return find_next()(number, with[0], with[1], with[2], with[3], with[4], with[5]);
}
