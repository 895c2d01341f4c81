/* Lets a test advance the clocks of a server, which preloads this library:
 *
 *     LD_PRELOAD=libclock_skip.so CLOCK_SKIP_FILE=/path rosterd …
 *
 * The file has the seconds to add, in 8 bytes in the machine's order. It is mapped into memory;
 * libfaketime would read it on every call, which takes most of a node's CPU time. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static int (*real_gettime)(clockid_t id, struct timespec *now);
static _Atomic int64_t *skipped_s;

/* The first call precedes all threads. */
static void init(void)
{
    const char *path = getenv("CLOCK_SKIP_FILE");
    int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    skipped_s = mmap(NULL, sizeof *skipped_s, PROT_READ, MAP_SHARED, fd, 0);
    if (fd < 0 || skipped_s == MAP_FAILED) {
        abort();
    }
    close(fd);
    *(void **)&real_gettime = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t id, struct timespec *now)
{
    if (real_gettime == NULL) {
        init();
    }
    int result = real_gettime(id, now);
    if (result == 0 && id != CLOCK_PROCESS_CPUTIME_ID && id != CLOCK_THREAD_CPUTIME_ID) {
        now->tv_sec += *skipped_s;
    }
    return result;
}
