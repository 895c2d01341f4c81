#include "raftlog/disk/disk_error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static const char *advice(int error)
{
    switch (error) {
        case -EACCES:
        case -EPERM:
            return "make the user that runs this node the owner of the data directory";
        case -EROFS:
            return "remount the file system read-write";
        case -ENOSPC:
        case -EDQUOT:
            return "free up disk space";
        case -EMFILE:
        case -ENFILE:
            return "raise the open file limit";
        case -ENOMEM:
            return "give this node more memory";
        case -ENOENT:
            return "create the parent directory";
        case -ENOTDIR:
            return "part of the path is not a directory; move that file, or choose another data "
                   "directory";
        default:
            return "check this disk, then restart the node";
    }
}

bool disk_error_format(char *message, size_t len, int error, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int n = vsnprintf(message, len, format, args);
    va_end(args);
    if (n >= 0 && (size_t)n < len) {
        snprintf(message + n, len - (size_t)n, ": %s; %s", strerror(-error), advice(error));
    }
    return false;
}
