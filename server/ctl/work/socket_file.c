#include "server/ctl/work/socket_file.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "server/system/entropy.h"

#define FOLDER_PREFIX "roster-socket-"

/* Another worker may take a new folder for a leftover, in the moment before it is locked. */
constexpr int ATTEMPTS = 3;

/* ---- Folders ---- */

/* Returns the descriptor, or -1 if the folder is in use or is not ours. */
static int lock_folder(int parent_fd, const char *name)
{
    int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return -1;
    }
    struct stat about;
    bool is_ours = fstat(fd, &about) == 0 && about.st_uid == geteuid();
    if (is_ours) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
            return fd;
        }
    }
    close(fd);
    return -1;
}

/* Closes [fd]. A folder that has anything but sockets stays. */
static void remove_folder(int parent_fd, const char *name, int fd)
{
    DIR *folder = fdopendir(fd);
    if (folder == nullptr) {
        close(fd);
        return;
    }
    for (struct dirent *entry = readdir(folder); entry != nullptr; entry = readdir(folder)) {
        struct stat about;
        bool is_found = fstatat(fd, entry->d_name, &about, AT_SYMLINK_NOFOLLOW) == 0;
        if (is_found && S_ISSOCK(about.st_mode)) {
            unlinkat(fd, entry->d_name, 0);
        }
    }
    unlinkat(parent_fd, name, AT_REMOVEDIR);
    closedir(folder);
}

static void remove_leftovers(const char *place)
{
    DIR *parent = opendir(place);
    if (parent == nullptr) {
        return;
    }
    int parent_fd = dirfd(parent);
    ensure(parent_fd >= 0);
    for (struct dirent *entry = readdir(parent); entry != nullptr; entry = readdir(parent)) {
        if (strncmp(entry->d_name, FOLDER_PREFIX, strlen(FOLDER_PREFIX)) != 0) {
            continue;
        }
        int fd = lock_folder(parent_fd, entry->d_name);
        if (fd >= 0) {
            remove_folder(parent_fd, entry->d_name, fd);
        }
    }
    closedir(parent);
}

/* ---- The socket ---- */

/* Every user can read in /proc/net/unix what a socket was bound to. So it gets its secret name only
 * afterwards, while the folder is still closed to others. Sets errno if it returns false. */
static bool bind_secretly(const struct socket_file *file, int fd)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s/new", file->folder);
    if (bind(fd, (const struct sockaddr *)&address, sizeof address) != 0) {
        return false;
    }
    if (chmod(address.sun_path, 0666) != 0) {
        return false;
    }
    if (rename(address.sun_path, file->path) != 0) {
        return false;
    }
    return fchmod(file->folder_fd, 0711) == 0;
}

static int listen_in_folder(const struct socket_file *file)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return -errno;
    }
    if (bind_secretly(file, fd)) {
        if (listen(fd, SOMAXCONN) == 0) {
            return fd;
        }
    }
    int error = errno;
    close(fd);
    return -error;
}

static int open_in(struct socket_file *file, const char *place)
{
    uint64_t secret[2];
    entropy_fill(secret, sizeof secret);
    int folder_len =
        snprintf(file->folder, sizeof file->folder, "%s/" FOLDER_PREFIX "XXXXXX", place);
    int len = snprintf(file->path, sizeof file->path, "%s/%016" PRIx64 "%016" PRIx64, file->folder,
                       secret[0], secret[1]);
    if (len >= (int)sizeof file->path) {
        return -ENAMETOOLONG;
    }
    if (mkdtemp(file->folder) == nullptr) {
        return -errno;
    }
    memcpy(file->path, file->folder, (size_t)folder_len);

    file->folder_fd = lock_folder(AT_FDCWD, file->folder);
    if (file->folder_fd < 0) {
        rmdir(file->folder);
        return -EBUSY;
    }
    int fd = listen_in_folder(file);
    if (fd < 0) {
        socket_file_close(file);
    }
    return fd;
}

int socket_file_open(struct socket_file *file)
{
    const char *places[] = {getenv("TMPDIR"), "/tmp", "/dev/shm"};
    int fd = -ENOENT;
    for (size_t i = 0; i < sizeof places / sizeof places[0] && fd < 0; i++) {
        /* The command may change its working directory. */
        if (places[i] == nullptr || places[i][0] != '/') {
            continue;
        }
        remove_leftovers(places[i]);
        for (int attempt = 0; attempt < ATTEMPTS && fd < 0; attempt++) {
            fd = open_in(file, places[i]);
        }
    }
    return fd;
}

void socket_file_close(struct socket_file *file)
{
    remove_folder(AT_FDCWD, file->folder, file->folder_fd);
}
