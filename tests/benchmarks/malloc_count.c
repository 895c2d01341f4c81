/* Counts the heap allocations of a server, so that a test can show that a request costs none, or
 * that memory does not grow. The server preloads this library:
 *
 *     LD_PRELOAD=libmalloc_count.so MALLOC_COUNT_FILE=/path rosterd …
 *
 * The file has the number of allocations and the bytes in use, each in 8 bytes in the machine's
 * order. It is mapped into memory, so it is always up to date. */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* glibc's own names, so that nothing has to be looked up before the first allocation. */
void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *old, size_t size);
void *__libc_memalign(size_t alignment, size_t size);
void __libc_free(void *block);

struct counter {
    _Atomic uint64_t allocations;
    _Atomic uint64_t bytes;
};

static struct counter before_the_file;
static struct counter *counter = &before_the_file;

__attribute__((constructor)) static void map_counter(void)
{
    const char *path = getenv("MALLOC_COUNT_FILE");
    int fd = path == NULL ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    if (fd < 0) {
        return;
    }
    if (ftruncate(fd, sizeof *counter) == 0) {
        void *at = mmap(NULL, sizeof *counter, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        if (at != MAP_FAILED) {
            counter = at;
            counter->bytes = before_the_file.bytes;
        }
    }
    close(fd);
}

static void *count(void *block)
{
    atomic_fetch_add_explicit(&counter->allocations, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&counter->bytes, malloc_usable_size(block), memory_order_relaxed);
    return block;
}

void free(void *block)
{
    atomic_fetch_sub_explicit(&counter->bytes, malloc_usable_size(block), memory_order_relaxed);
    __libc_free(block);
}

void *malloc(size_t size)
{
    return count(__libc_malloc(size));
}

void *calloc(size_t number, size_t size)
{
    return count(__libc_calloc(number, size));
}

void *realloc(void *old, size_t size)
{
    size_t old_size = malloc_usable_size(old);
    void *block = __libc_realloc(old, size);
    if (block != NULL || size == 0) {
        atomic_fetch_sub_explicit(&counter->bytes, old_size, memory_order_relaxed);
    }
    return count(block);
}

void *aligned_alloc(size_t alignment, size_t size)
{
    return count(__libc_memalign(alignment, size));
}

int posix_memalign(void **out, size_t alignment, size_t size)
{
    *out = count(__libc_memalign(alignment, size));
    return *out == NULL ? ENOMEM : 0;
}
