/* Interposes posix_fallocate(), which libraft calls in the thread pool to preallocate a segment.
 *
 * libc only reserves extents. The first write to an unwritten extent also updates the file system's
 * journal, so a commit would wait for two or three writes. This version zero-fills the file.
 *
 * The first segment of a process is only reserved: an entry is already waiting for it, often the
 * barrier of a new leader. */
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/stat.h>
#include <unistd.h>

#include "rpc/base/minmax.h"

/* libraft's file is open with O_DSYNC: each piece is on the disk before the next one begins, and
 * entries that are written meanwhile wait for one piece at most. */
enum { PIECE_BYTES = 256 << 10 };

static int write_zeros(int fd, off_t from, off_t to)
{
    static const uint8_t zeros[PIECE_BYTES];
    while (from < to) {
        size_t len = (size_t)min(to - from, PIECE_BYTES);
        ssize_t written = pwrite(fd, zeros, len, from);
        if (written < 0 && errno != EINTR) {
            return errno;
        }
        from += max(written, 0);
    }
    return 0;
}

/* Ignores the small files with which libraft probes the file system. */
static bool is_first_of_log(off_t len)
{
    static atomic_flag has_begun = ATOMIC_FLAG_INIT;
    if (len <= PIECE_BYTES) {
        return false;
    }
    return !atomic_flag_test_and_set(&has_begun);
}

/* As in POSIX it returns 0 or an error's number, and leaves the bytes that the file has. */
int posix_fallocate(int fd, off_t offset, off_t len)
{
    struct stat before;
    if (offset < 0 || len <= 0) {
        return EINVAL;
    }
    if (fstat(fd, &before) != 0) {
        return errno;
    }
    bool needs_zeros = !is_first_of_log(len);
    /* This reserves all of the room first, so that a full disk is known before anything is written.
     * If the file system cannot reserve, writing zeros finds out. */
    while (fallocate(fd, 0, offset, len) != 0) {
        if (errno == EOPNOTSUPP) {
            needs_zeros = true;
            break;
        }
        if (errno != EINTR) {
            return errno;
        }
    }
    /* O_DSYNC makes the length durable only as far as the file is written. After a power loss it
     * could end within a torn batch, and would then look like a truncated file. */
    if (!needs_zeros) {
        if (fsync(fd) != 0) {
            return errno;
        }
        return 0;
    }
    off_t from = max(before.st_size, offset);
    return write_zeros(fd, from, offset + len);
}
