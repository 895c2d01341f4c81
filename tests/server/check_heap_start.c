/* During a start a thread gets the pages beyond the heap's last block. It ends when the heap has
 * many holes. */
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "rpc/ensure.h"
#include "server/system/heap.h"

enum { PIECE = 2000, PIECES = 8000, BEYOND_BYTES = 4 << 20, POPULATE_WRITE = 23, GIVE_UP_S = 200 };

static void *volatile pieces[PIECES];

static bool is_resident(uintptr_t address)
{
    unsigned char flags;
    ensure(mincore((void *)(address - address % (uintptr_t)getpagesize()), 1, &flags) == 0);
    return (flags & 1) != 0;
}

static nlink_t count_threads(void)
{
    struct stat tasks;
    ensure(stat("/proc/self/task", &tasks) == 0);
    return tasks.st_nlink - 2;
}

int main(void)
{
    alarm(GIVE_UP_S);
    nlink_t before = count_threads();
    heap_init();
    heap_begin_start();
    for (int i = 0; i < PIECES; i++) {
        pieces[i] = malloc(PIECE);
    }
    bool can_fill = madvise(NULL, 0, POPULATE_WRITE) == 0;
    while (can_fill && !is_resident((uintptr_t)pieces[PIECES - 1] + BEYOND_BYTES)) {
        usleep(1000);
    }
    ensure(count_threads() == before + 1);
    for (int i = 0; i < PIECES; i += 2) {
        free(pieces[i]);
    }
    while (count_threads() > before) {
        usleep(1000);
    }
    heap_end_start();
    return 0;
}
