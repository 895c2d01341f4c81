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
    int error = fsync(fd) == 0 || errno == EINVAL ? 0 : errno; /* not every file system can */
    close(fd);
    return error;
}

int atomic_file_write(const char *path, const char *part, struct span bytes)
{
    int fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno;
    }
    FILE *file = fdopen(fd, "w");
    ensure(file != NULL);
    bool is_written =
        fwrite(bytes.data, bytes.len, 1, file) == 1 && fflush(file) == 0 && fsync(fd) == 0;
    int error = is_written ? 0 : errno;
    if (fclose(file) != 0 || error != 0 || rename(part, path) != 0) {
        error = error != 0 ? error : errno;
        unlink(part);
        return error;
    }
    return sync_directory_of(path);
}
