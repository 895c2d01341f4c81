/* Makes processes stall at random, as a busy machine does now and then. tests/harness/stalls/run
 * preloads this library. Each variable is the longest stall in milliseconds, and is 0 if it is not
 * set:
 *
 *     STALL_LOOP_MS   of a node's event loop, before it waits for events
 *     STALL_DISK_MS   of a node's write to its log, or of a sync
 *     STALL_TEST_MS   of a Python program, before it sends
 *
 * Each node draws whether it stalls at all, so that some nodes fall behind others. */
#include <dlfcn.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* Declares [real], the function that this library hides. */
#define REAL(name)                                  \
    static typeof(name) *_Atomic real;              \
    if (real == NULL) {                             \
        typeof(name) *found;                        \
        *(void **)&found = dlsym(RTLD_NEXT, #name); \
        real = found;                               \
    }

/* A thread works this many times as long as it stalls, so that long tests still come to an end. */
enum { WORK_PER_STALL = 4 };

static uint32_t loop_ms, disk_ms, test_ms;

static uint32_t random_below(uint32_t limit)
{
    uint32_t value = 0;
    if (getrandom(&value, sizeof value, 0) < 0) {
        return 0;
    }
    return value % limit;
}

static uint32_t setting(const char *name)
{
    const char *text = getenv(name);
    return text == NULL ? 0 : (uint32_t)strtoul(text, NULL, 10);
}

__attribute__((constructor)) static void choose(void)
{
    if (strcmp(program_invocation_short_name, "rosterd") == 0) {
        loop_ms = random_below(2) == 0 ? 0 : setting("STALL_LOOP_MS");
        disk_ms = random_below(4) == 0 ? 0 : setting("STALL_DISK_MS");
    } else if (strncmp(program_invocation_short_name, "python", 6) == 0) {
        test_ms = setting("STALL_TEST_MS");
    }
}

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void stall(uint32_t longest_ms)
{
    static thread_local int64_t next_ms;
    if (longest_ms > 0 && now_ms() >= next_ms && random_below(2) == 0) {
        usleep(random_below(longest_ms * 1000));
        next_ms = now_ms() + random_below(longest_ms * WORK_PER_STALL);
    }
}

int epoll_wait(int fd, struct epoll_event *events, int count, int timeout_ms)
{
    REAL(epoll_wait)
    stall(loop_ms);
    return real(fd, events, count, timeout_ms);
}

int fsync(int fd)
{
    REAL(fsync)
    stall(disk_ms);
    return real(fd);
}

ssize_t send(int fd, const void *data, size_t len, int flags)
{
    REAL(send)
    stall(test_ms);
    return real(fd, data, len, flags);
}

/* A node writes its log with this call (raftlog/disk/blocking_write.h). */
ssize_t pwrite(int fd, const void *data, size_t len, off_t offset)
{
    REAL(pwrite)
    stall(disk_ms);
    return real(fd, data, len, offset);
}
