/* Messages about a file that cannot be read or written: which one, why, and what to do. */
#ifndef RAFTLOG_DISK_ERROR_H
#define RAFTLOG_DISK_ERROR_H

#include <errno.h>
#include <stddef.h>
#include <sys/types.h>

/* Turns the result of a write() of [len] bytes, which has just returned, into 0 or a negative
 * errno. A short write counts as a full disk. */
static inline int disk_error_of_write(ssize_t written, size_t len)
{
    if (written < 0) {
        return -errno;
    }
    return (size_t)written == len ? 0 : -ENOSPC;
}

/* Writes to [message], of [len] bytes: what [format] gives, the text of [error] (a negative errno),
 * and what to do. Always returns false, so that a function that has failed can return this. */
bool disk_error_format(char *message, size_t len, int error, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#endif
