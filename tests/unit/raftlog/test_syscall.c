/* The loop does not wait for the kernel when libraft destroys the context of a file. */
#include <criterion/criterion.h>
#include <errno.h>
#include <linux/aio_abi.h>
#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The kernel would reject this context, so the result is not the kernel's. */
Test(syscall, does_not_wait_for_the_end_of_a_context)
{
    cr_assert_eq(syscall(SYS_io_destroy, 0L), 0);
}

Test(syscall, still_destroys_the_context, .timeout = 600)
{
    aio_context_t context = 0;
    struct io_event event;
    cr_assert_eq(syscall(SYS_io_setup, 1L, &context), 0);
    cr_assert_eq(syscall(SYS_io_getevents, context, 0L, 1L, &event, NULL), 0);
    cr_assert_eq(syscall(SYS_io_destroy, context), 0);
    while (syscall(SYS_io_getevents, context, 0L, 1L, &event, NULL) == 0) {
        sched_yield();
    }
    cr_assert_eq(errno, EINVAL);
}
