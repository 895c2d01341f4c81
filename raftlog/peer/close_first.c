#include "raftlog/peer/close_first.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "rpc/base/minmax.h"

/* The kernel spends 8 bytes on each descriptor below the highest, and the limit may be a
 * billion. */
enum { DESCRIPTORS_MAX = 65536 };

int close_first_open(const uv_tcp_t *tcp, enum close_first_rank rank)
{
    uv_os_fd_t fd;
    struct rlimit limit;
    if (uv_fileno((const uv_handle_t *)tcp, &fd) != 0 || getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return -1;
    }
    /* F_DUPFD takes the lowest free descriptor from the given number on. */
    int end = (int)min(limit.rlim_cur, DESCRIPTORS_MAX);
    return fcntl(fd, F_DUPFD_CLOEXEC, end - (int)rank);
}

void close_first_close(int close_first)
{
    if (close_first >= 0) {
        close(close_first);
    }
}
