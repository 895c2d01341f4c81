#include "raftlog/disk/data_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftlog/disk/disk_error.h"
#include "raftlog/disk/raft_files.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

enum { LINE_MAX_LEN = 512, DIR_MODE = 0750, FILE_MODE = 0640 };

/* By enum data_dir_marker. */
static const char *const marker_texts[] = {"", "fresh", "voter", "rejoin"};

static bool join(char *path, const char *dir, const char *name)
{
    int n = snprintf(path, DATA_DIR_PATH_MAX, "%s/%s", dir, name);
    return n > 0 && n < DATA_DIR_PATH_MAX;
}

static int write_all(int fd, struct span bytes)
{
    ssize_t n = write(fd, bytes.data, bytes.len);
    int rv = disk_error_of_write(n, bytes.len);
    if (rv != 0) {
        return rv;
    }
    if (fsync(fd) != 0) {
        return -errno;
    }
    return 0;
}

int data_dir_write(const struct data_dir *data, const char *name, struct span bytes)
{
    const char *dir = data->dir;
    char path[DATA_DIR_PATH_MAX];
    char temporary[DATA_DIR_PATH_MAX];
    char temporary_name[64];
    snprintf(temporary_name, sizeof temporary_name, "%s.new", name);
    if (!join(path, dir, name) || !join(temporary, dir, temporary_name)) {
        return -ENAMETOOLONG;
    }

    /* The content is durable before the rename, so a crash leaves the old file or the new one. */
    int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE);
    if (fd < 0) {
        return -errno;
    }
    int rv = write_all(fd, bytes);
    close(fd);
    if (rv != 0) {
        unlink(temporary);
        return rv;
    }
    if (rename(temporary, path) != 0) {
        return -errno;
    }
    return raft_files_sync(dir);
}

/* The first line of a small file; 0, or a negative errno. */
static int read_file(const char *dir, const char *name, char line[LINE_MAX_LEN])
{
    char path[DATA_DIR_PATH_MAX];
    if (!join(path, dir, name)) {
        return -ENAMETOOLONG;
    }
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    ssize_t n = read(fd, line, LINE_MAX_LEN - 1);
    int rv = n < 0 ? -errno : 0;
    close(fd);
    line[max(n, 0)] = '\0';
    line[strcspn(line, "\n")] = '\0';
    return rv;
}

/* What the file "identity" must say. */
static void identity_line(const struct data_dir *data, const char *end, char line[LINE_MAX_LEN])
{
    snprintf(line, LINE_MAX_LEN, "roster raftlog format=%d node=%" PRIu64 " cluster=%s%s",
             DATA_DIR_FORMAT, data->node_id, data->cluster_id, end);
}

static int write_identity(const struct data_dir *data)
{
    char line[LINE_MAX_LEN];
    identity_line(data, "\n", line);
    return data_dir_write(data, "identity", span_from_cstr(line));
}

static bool check_identity(struct data_dir *data,
                           const char *recovery_hint,
                           char *message,
                           size_t message_len)
{
    char ours[LINE_MAX_LEN];
    char found[LINE_MAX_LEN];
    int rv = read_file(data->dir, "identity", found);
    if (rv == -ENOENT) {
        rv = write_identity(data);
        if (rv != 0) {
            return disk_error_format(message, message_len, rv, "cannot write %s/identity",
                                     data->dir);
        }
        return true;
    }
    if (rv != 0) {
        return disk_error_format(message, message_len, rv, "cannot read %s/identity", data->dir);
    }

    /* Checked first, or a newer release's directory would be reported as another node's. */
    int format = 0;
    if (sscanf(found, "roster raftlog format=%d ", &format) == 1 && format > DATA_DIR_FORMAT) {
        snprintf(message, message_len,
                 "%s was written by a newer release (format %d, this one supports %d): use that "
                 "release",
                 data->dir, format, DATA_DIR_FORMAT);
        data->is_foreign = true;
        return false;
    }
    identity_line(data, "", ours);
    if (strcmp(ours, found) != 0) {
        snprintf(message, message_len,
                 "%s belongs to another node: it says '%s', the configuration '%s'; correct the "
                 "configuration or the path; if they are right, %s/identity is damaged: %s",
                 data->dir, found, ours, data->dir, recovery_hint);
        data->is_foreign = true;
        return false;
    }
    return true;
}

static bool read_marker(struct data_dir *data,
                        const char *recovery_hint,
                        char *message,
                        size_t message_len)
{
    char line[LINE_MAX_LEN];
    int rv = read_file(data->dir, "voter", line);
    if (rv == -ENOENT) {
        data->marker = DATA_DIR_MARKER_NONE;
        return true;
    }
    if (rv != 0) {
        return disk_error_format(message, message_len, rv, "cannot read %s/voter", data->dir);
    }
    for (int i = DATA_DIR_MARKER_FRESH; i <= DATA_DIR_MARKER_REJOIN; i++) {
        if (strcmp(line, marker_texts[i]) == 0) {
            data->marker = (enum data_dir_marker)i;
            return true;
        }
    }
    snprintf(message, message_len, "%s/voter is damaged: %s", data->dir, recovery_hint);
    return false;
}

/* A new directory is durable only once its parent is synced. */
static int sync_with_parent(const char *dir)
{
    char parent[DATA_DIR_PATH_MAX];
    if (!join(parent, dir, "..")) {
        return -ENAMETOOLONG;
    }
    int rv = raft_files_sync(parent);
    /* The node's user need not be allowed to read the parent. */
    if (rv != 0 && rv != -EACCES) {
        return rv;
    }
    return raft_files_sync(dir);
}

bool data_dir_open(struct data_dir *data,
                   const char *dir,
                   const char *cluster_id,
                   uint64_t node_id,
                   const char *recovery_hint,
                   char *message,
                   size_t message_len)
{
    *data = (struct data_dir){.cluster_id = cluster_id, .node_id = node_id};
    int n = snprintf(data->dir, sizeof data->dir, "%s", dir);
    bool has_valid_len = n > 0 && n < DATA_DIR_PATH_MAX;
    if (!has_valid_len || !join(data->raft_dir, dir, "raft")) {
        snprintf(message, message_len, "the data directory's path is empty or too long");
        return false;
    }
    const char *const dirs[] = {data->dir, data->raft_dir};
    for (int i = 0; i < 2; i++) {
        if (mkdir(dirs[i], DIR_MODE) != 0 && errno != EEXIST) {
            return disk_error_format(message, message_len, -errno, "cannot create %s", dirs[i]);
        }
    }
    int rv = sync_with_parent(data->dir);
    if (rv != 0) {
        return disk_error_format(message, message_len, rv, "cannot use %s", data->dir);
    }

    if (!check_identity(data, recovery_hint, message, message_len)) {
        return false;
    }
    return read_marker(data, recovery_hint, message, message_len);
}

int data_dir_set_marker(struct data_dir *data, enum data_dir_marker marker)
{
    ensure(marker != DATA_DIR_MARKER_NONE);
    char text[32];
    snprintf(text, sizeof text, "%s\n", marker_texts[marker]);
    int rv = data_dir_write(data, "voter", span_from_cstr(text));
    if (rv == 0) {
        data->marker = marker;
    }
    return rv;
}

int data_dir_clear_marker(struct data_dir *data)
{
    char path[DATA_DIR_PATH_MAX];
    if (!join(path, data->dir, "voter")) {
        return -ENAMETOOLONG;
    }
    if (unlink(path) != 0 && errno != ENOENT) {
        return -errno;
    }
    data->marker = DATA_DIR_MARKER_NONE;
    return raft_files_sync(data->dir);
}
