/* Makes the syncs of other programs slower, and leaves their writes to the page cache alone.
 * slow_disk.py loads this library.
 *
 * A seccomp filter passes each call that may sync to a thread of this process, which waits and then
 * lets the kernel carry it out. Unlike LD_PRELOAD, that also reaches programs in Go. It needs
 * Linux 5.19, and no privileges. */
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define NOTIFY_OF(call)                              \
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1), \
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)

/* Filters the calling thread, and all programs that it starts from now on. Returns a listener, or
 * -1 with errno. */
int slow_sync_filter_thread(void);

/* Serves one call at a time, until the listener fails. Run it in as many threads as may sync at
 * once. */
void slow_sync_serve(int listener);

/* Sets the delay of each sync, which is below a second. */
void slow_sync_set_delay(long us);

/* Returns how many syncs have been delayed. */
long slow_sync_count(void);

static _Atomic long delay_us;
static _Atomic long delayed_count;

int slow_sync_filter_thread(void)
{
    /* The systems write to files with O_DSYNC only at an offset, so write() stays fast. So does
     * msync(), which Kafka calls on indexes that have rarely changed. */
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        NOTIFY_OF(SYS_fsync),
        NOTIFY_OF(SYS_fdatasync),
        NOTIFY_OF(SYS_pwrite64),
        NOTIFY_OF(SYS_pwritev),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {.len = sizeof rules / sizeof rules[0], .filter = rules};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) {
        return -1;
    }
    /* A signal must not restart a call, which would delay it twice. Nor may the filter turn on the
     * kernel's costly mitigations of speculation. */
    unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER |
                          SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV | SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
}

static bool has_dsync(uint32_t thread, int fd)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%u/fdinfo/%d", thread, fd);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return false;
    }
    char text[128] = {};
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    const char *flags = strstr(text, "flags:");
    if (length <= 0 || flags == nullptr) {
        return false;
    }
    return (strtoul(flags + strlen("flags:"), nullptr, 8) & O_DSYNC) != 0;
}

static bool is_sync(const struct seccomp_notif *call)
{
    bool is_write = call->data.nr == SYS_pwrite64 || call->data.nr == SYS_pwritev;
    return !is_write || has_dsync(call->pid, (int)call->data.args[0]);
}

/* Only one thread waits in the kernel, which would wake all of them for each call. */
static bool receive(int listener, struct seccomp_notif *call)
{
    static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&turn);
    int result;
    do {
        *call = (struct seccomp_notif){};
        result = ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, call);
    } while (result != 0 && (errno == EINTR || errno == ENOENT)); /* ENOENT: a call was given up */
    pthread_mutex_unlock(&turn);
    return result == 0;
}

void slow_sync_serve(int listener)
{
    struct seccomp_notif call;
    while (receive(listener, &call)) {
        struct timespec delay = {.tv_nsec = 1000 * delay_us};
        if (delay.tv_nsec > 0 && is_sync(&call)) {
            delayed_count++;
            nanosleep(&delay, nullptr);
        }
        /* This fails only if the caller was killed meanwhile. */
        struct seccomp_notif_resp response = {.id = call.id,
                                              .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
        ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
    }
}

void slow_sync_set_delay(long us)
{
    delay_us = us;
}

long slow_sync_count(void)
{
    return delayed_count;
}
