#include "raftlog/disk/installation.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "raftlog/disk/raft_files.h"

int installation_begin(const char *path, uint64_t index)
{
    char file[RAFT_FILES_PATH_LEN];
    snprintf(file, sizeof file, "%s/" RAFT_FILES_INSTALLING "%" PRIu64, path, index);
    int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        return -errno;
    }
    close(fd);
    return raft_files_sync(path);
}

int installation_end(const char *path, uint64_t index)
{
    char name[RAFT_FILES_NAME_LEN];
    snprintf(name, sizeof name, RAFT_FILES_INSTALLING "%" PRIu64, index);
    return raft_files_remove(path, name);
}

static int is_in_use(void *ctx, int dir, const char *name)
{
    (void)ctx;
    return raft_files_is_in_use(dir, name);
}

/* Removes the closed segments if the snapshot has replaced them. Returns their number, or a
 * negative errno. */
static int remove_if_replaced(const char *path, const struct raft_files *files)
{
    size_t count = files->closed_count;
    if (count == 0 || files->snapshot_index == 0) {
        return 0;
    }
    bool is_being_installed = files->installing_index == files->snapshot_index;
    bool ends_before_snapshot = files->closed[count - 1].last < files->snapshot_index;
    if (!is_being_installed && !ends_before_snapshot) {
        return 0;
    }
    int in_use = raft_files_visit(path, is_in_use, NULL);
    if (in_use < 0) {
        return in_use;
    }
    if (in_use > 0) {
        return 0; /* the log continues in an open segment, and may reach the snapshot there */
    }

    for (size_t i = 0; i < count; i++) {
        char name[RAFT_FILES_NAME_LEN];
        raft_files_name_closed(&files->closed[i], name);
        int rv = raft_files_remove(path, name);
        if (rv != 0) {
            return rv;
        }
    }
    return (int)count;
}

static int recover(const char *path, const struct raft_files *files)
{
    int removed = remove_if_replaced(path, files);
    if (removed < 0 || files->installing_index == 0) {
        return removed;
    }
    /* Removed last, so that the next start continues after a crash in between. */
    int rv = installation_end(path, files->installing_index);
    return rv == 0 ? removed : rv;
}

int installation_recover(const char *path)
{
    int rv = raft_files_sync(path); /* else a power loss could undo what we see now */
    if (rv != 0) {
        return rv;
    }
    struct raft_files files;
    rv = raft_files_list(path, &files);
    if (rv == 0) {
        rv = recover(path, &files);
    }
    raft_files_close(&files);
    return rv;
}
