#include "server/system/atomic_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "rpc/base/ensure.h"

static int sync_directory_of(const char *path)
{
    char copy[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return errno;
    }
    int error = 0;
    if (fsync(fd) != 0 && errno != EINVAL) { /* not every file system can sync a directory */
        error = errno;
    }
    close(fd);
    return error;
}

static bool write_durably(FILE *file, struct span bytes)
{
    if (fwrite(bytes.data, bytes.len, 1, file) != 1) {
        return false;
    }
    if (fflush(file) != 0) {
        return false;
    }
    return fsync(fileno(file)) == 0;
}

/* Returns 0, or the errno of the first failure. */
static int write_and_close(int fd, struct span bytes)
{
    FILE *file = fdopen(fd, "w");
    ensure(file != NULL);
    int error = 0;
    if (!write_durably(file, bytes)) {
        error = errno;
    }
    int rv = fclose(file);
    if (rv != 0 && error == 0) {
        error = errno;
    }
    return error;
}

int atomic_file_write(const char *path, const char *part, struct span bytes)
{
    int fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno;
    }
    int error = write_and_close(fd, bytes);
    if (error == 0) {
        if (rename(part, path) != 0) {
            error = errno;
        }
    }
    if (error != 0) {
        unlink(part);
        return error;
    }
    return sync_directory_of(path);
}
