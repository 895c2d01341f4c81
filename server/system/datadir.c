#include "server/system/datadir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/core/state/records/feature_level.h"

#define MAGIC "roster-data "

enum { FORMAT_BYTES = 512 };

struct open_context {
    const char *path;
    const char *cluster_id;
    uint64_t node_id;
    const char *remedy;
    int fd; /* the open directory */
    char *message;
    size_t message_len;
    int version;
};

/* Sets the error message. Always returns false, for the caller to return. */
__attribute__((format(printf, 2, 3))) static bool fail(const struct open_context *dir,
                                                       const char *format,
                                                       ...)
{
    va_list arguments;
    int len = snprintf(dir->message, dir->message_len, "data.dir %s: ", dir->path);
    if (len > 0 && (size_t)len < dir->message_len) {
        va_start(arguments, format);
        vsnprintf(dir->message + len, dir->message_len - (size_t)len, format, arguments);
        va_end(arguments);
    }
    return false;
}

static const char *advice(int error)
{
    switch (error) {
        case EACCES:
        case EPERM:
            return "; make the user that runs rosterd its owner";
        case EROFS:
            return "; the file system is mounted read-only";
        case ENOSPC:
        case EDQUOT:
            return "; free up disk space";
        case ENOENT:
            return "; its parent must exist";
        case ENOTDIR:
            return "; part of the path is not a directory";
        default:
            return "";
    }
}

static bool fail_errno(const struct open_context *dir, const char *what)
{
    int error = errno;
    return fail(dir, "%s: %s%s", what, strerror(error), advice(error));
}

/* Makes sure that the name of the directory survives a power loss. If the parent may not be read,
 * this node did not create the directory, and there is nothing to do. */
static bool sync_parent(const struct open_context *dir)
{
    int fd = openat(dir->fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 && errno == EACCES) {
        return true;
    }
    if (fd < 0) {
        return fail_errno(dir, "cannot open its parent directory");
    }
    bool is_synced = fsync(fd) == 0;
    if (!is_synced) {
        fail_errno(dir, "cannot sync its parent directory");
    }
    close(fd);
    return is_synced;
}

static bool open_directory(struct open_context *dir)
{
    if (mkdir(dir->path, 0750) != 0 && errno != EEXIST) {
        return fail_errno(dir, "cannot create this directory");
    }
    dir->fd = open(dir->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir->fd < 0) {
        return fail_errno(dir, "cannot open this directory");
    }
    return sync_parent(dir);
}

static bool take_lock(const struct open_context *dir, struct datadir *datadir)
{
    datadir->lock_fd = openat(dir->fd, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0640);
    if (datadir->lock_fd < 0) {
        return fail_errno(dir, "cannot write to this directory");
    }
    if (flock(datadir->lock_fd, LOCK_EX | LOCK_NB) == 0) {
        return true;
    }
    if (errno == EWOULDBLOCK) {
        return fail(dir,
                    "another rosterd uses this directory; stop that process, or give each node its "
                    "own data.dir");
    }
    return fail_errno(dir, "cannot lock the file 'lock'");
}

static void format_text(const struct open_context *dir, char *text, size_t size)
{
    snprintf(text, size, MAGIC "%d\ncluster.id=%s\nnode.id=%llu\n", dir->version, dir->cluster_id,
             (unsigned long long)dir->node_id);
}

/* Sets errno if it fails. A short write sets none, so the next write has to report the cause. */
static bool write_and_sync(int fd, const char *text)
{
    size_t len = strlen(text);
    for (size_t at = 0; at < len;) {
        ssize_t written = write(fd, text + at, len - at);
        if (written < 0) {
            return false;
        }
        at += (size_t)written;
    }
    return fsync(fd) == 0;
}

static bool write_format(const struct open_context *dir)
{
    char text[FORMAT_BYTES];
    format_text(dir, text, sizeof text);
    int fd = openat(dir->fd, "format.new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
    if (fd < 0) {
        return fail_errno(dir, "cannot write to this directory");
    }
    bool is_written = write_and_sync(fd, text);
    if (!is_written) {
        fail_errno(dir, "cannot write the file 'format.new'");
    }
    close(fd);
    if (!is_written) {
        return false;
    }

    int rv = renameat(dir->fd, "format.new", dir->fd, "format");
    if (rv == 0) {
        rv = fsync(dir->fd);
    }
    if (rv != 0) {
        return fail_errno(dir, "cannot rename format.new to format");
    }
    return true;
}

enum dir_status {
    UNUSABLE,
    MISMATCHED, /* of another node or cluster, or of a newer build */
    IS_NEW,
    IS_OURS,
};

/* Checks [found], the text of the file "format". If it is this node's, sets the version. */
static enum dir_status check_format(struct open_context *dir, char *found)
{
    char expected[FORMAT_BYTES];
    for (dir->version = 1; dir->version <= feature_level_highest; dir->version++) {
        format_text(dir, expected, sizeof expected);
        if (strcmp(found, expected) == 0) {
            return IS_OURS;
        }
    }
    if (strncmp(found, MAGIC, strlen(MAGIC)) != 0) {
        fail(dir,
             "its file 'format' is invalid; choose another directory; if a node has used "
             "this one, the file is damaged: %s",
             dir->remedy);
        return UNUSABLE;
    }
    long version = strtol(found + strlen(MAGIC), NULL, 10);
    if (version > feature_level_highest) {
        fail(dir,
             "this directory was written by a newer rosterd (format %ld, this one reads %d); use "
             "that version",
             version, feature_level_highest);
        return MISMATCHED;
    }

    /* The message quotes the file, and must be one line. */
    for (char *at = strchr(found, '\n'); at != NULL; at = strchr(at, '\n')) {
        *at = ' ';
    }
    fail(dir,
         "this directory belongs to another node or cluster (its file 'format' says: %s); "
         "correct node.id, cluster.id or data.dir, or attach this node's own volume; keep "
         "this directory, unless it was only created by a start with a mistyped id",
         found);
    return MISMATCHED;
}

/* What a new file system has, or an interrupted first start leaves. */
static bool is_expected_in_new_dir(const char *name)
{
    static const char *const expected[] = {".", "..", "lock", "lost+found", "format.new"};
    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        if (strcmp(name, expected[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool check_empty(const struct open_context *dir)
{
    int fd = openat(dir->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return fail_errno(dir, "cannot read this directory");
    }
    DIR *directory = fdopendir(fd);
    if (directory == NULL) {
        fail_errno(dir, "cannot read this directory");
        close(fd);
        return false;
    }

    bool is_empty = true;
    const struct dirent *entry;
    while ((entry = readdir(directory)) != NULL) {
        if (!is_expected_in_new_dir(entry->d_name)) {
            is_empty = false;
        }
    }
    closedir(directory);
    if (!is_empty) {
        return fail(
            dir, "this directory is not empty and has no file 'format'; choose an empty directory");
    }
    return true;
}

/* Determines which node owns the directory. UNUSABLE and MISMATCHED come with a message. */
static enum dir_status inspect(struct open_context *dir)
{
    int fd = openat(dir->fd, "format", O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        bool is_empty = check_empty(dir);
        return is_empty ? IS_NEW : UNUSABLE;
    }
    if (fd < 0) {
        fail_errno(dir, "cannot open the file 'format'");
        return UNUSABLE;
    }

    char text[FORMAT_BYTES];
    ssize_t got = read(fd, text, sizeof text - 1);
    close(fd);
    if (got < 0) {
        fail_errno(dir, "cannot read the file 'format'");
        return UNUSABLE;
    }
    text[got] = '\0';
    return check_format(dir, text);
}

static bool set_raft_path(const struct open_context *dir, struct datadir *datadir)
{
    int len = snprintf(datadir->raft, sizeof datadir->raft, "%s/raft", dir->path);
    if (len <= 0 || (size_t)len >= sizeof datadir->raft) {
        return fail(dir, "the path is too long");
    }
    return true;
}

/* Locks the directory, and checks the file "format", or creates it in a new directory. */
static enum start_result claim(struct open_context *dir, struct datadir *datadir)
{
    if (!set_raft_path(dir, datadir)) {
        return START_FAILED;
    }
    if (!open_directory(dir)) {
        return START_FAILED;
    }

    /* The lock comes first, or two processes could both find the directory new. */
    if (!take_lock(dir, datadir)) {
        return START_FAILED;
    }
    enum dir_status found = inspect(dir);
    if (found == IS_NEW) {
        bool is_written = write_format(dir);
        return is_written ? START_OK : START_FAILED;
    }
    if (found == MISMATCHED) {
        return START_MISMATCH;
    }
    return found == IS_OURS ? START_OK : START_FAILED;
}

enum start_result datadir_open(struct datadir *datadir,
                               const char *path,
                               const char *cluster_id,
                               uint64_t node_id,
                               const char *remedy,
                               char *message,
                               size_t message_len)
{
    struct open_context dir = {.path = path,
                               .cluster_id = cluster_id,
                               .node_id = node_id,
                               .remedy = remedy,
                               .fd = -1,
                               .message = message,
                               .message_len = message_len,
                               .version = 1};
    *datadir =
        (struct datadir){.lock_fd = -1, .path = path, .cluster_id = cluster_id, .node_id = node_id};
    enum start_result result = claim(&dir, datadir);
    if (dir.fd >= 0) {
        close(dir.fd);
    }
    if (result != START_OK) {
        datadir_close(datadir);
    }
    datadir->feature_level = dir.version;
    return result;
}

/* Writes the file format of a directory that is not open, and creates that if necessary. */
static bool write_format_at(struct open_context dir)
{
    bool is_written = false;
    if (open_directory(&dir)) {
        is_written = write_format(&dir);
    }
    if (dir.fd >= 0) {
        close(dir.fd);
    }
    return is_written;
}

static struct open_context open_context_of(const struct datadir *datadir,
                                           char *message,
                                           size_t message_len)
{
    return (struct open_context){.path = datadir->path,
                                 .cluster_id = datadir->cluster_id,
                                 .node_id = datadir->node_id,
                                 .remedy = "",
                                 .fd = -1,
                                 .message = message,
                                 .message_len = message_len,
                                 .version = datadir->feature_level};
}

bool datadir_set_feature_level(struct datadir *datadir,
                               int32_t feature_level,
                               char *message,
                               size_t message_len)
{
    datadir->feature_level = feature_level;
    return write_format_at(open_context_of(datadir, message, message_len));
}

bool datadir_owner(const char *path, char *cluster_id, size_t size)
{
    static const char key[] = "\ncluster.id=";
    char name[DATADIR_PATH_BYTES];
    char text[FORMAT_BYTES] = "";
    snprintf(name, sizeof name, "%s/format", path);
    int fd = open(name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    ssize_t got = read(fd, text, sizeof text - 1);
    close(fd);

    const char *line = strstr(text, key);
    if (got <= 0 || line == NULL) {
        return false;
    }
    const char *value = line + strlen(key);
    snprintf(cluster_id, size, "%.*s", (int)strcspn(value, "\n"), value);
    return true;
}

static bool take_read_lock(const struct open_context *dir, struct datadir *datadir)
{
    char name[DATADIR_PATH_BYTES];
    snprintf(name, sizeof name, "%s/lock", dir->path);
    datadir->lock_fd = open(name, O_RDONLY | O_CLOEXEC);
    if (datadir->lock_fd < 0 && errno == ENOENT) {
        return true; /* a copy may lack the file, and a running node would have created it */
    }
    if (datadir->lock_fd < 0) {
        return fail_errno(dir, "cannot open the file 'lock'");
    }
    if (flock(datadir->lock_fd, LOCK_SH | LOCK_NB) == 0) {
        return true;
    }
    if (errno == EWOULDBLOCK) {
        return fail(dir, "a rosterd uses this directory; stop that node first");
    }
    return fail_errno(dir, "cannot lock the file 'lock'");
}

bool datadir_open_stopped(struct datadir *datadir,
                          const char *path,
                          char *cluster_id,
                          size_t cluster_id_size,
                          char *message,
                          size_t message_len)
{
    struct open_context dir = {.path = path, .message = message, .message_len = message_len};
    *datadir = (struct datadir){.lock_fd = -1, .path = path, .cluster_id = cluster_id};
    if (!set_raft_path(&dir, datadir)) {
        return false;
    }
    bool is_open = take_read_lock(&dir, datadir);
    if (is_open && !datadir_owner(path, cluster_id, cluster_id_size)) {
        is_open = fail(&dir,
                       "it has no readable file 'format' that names a cluster; correct data.dir, "
                       "and run this as the node's user");
    }
    if (!is_open) {
        datadir_close(datadir);
    }
    return is_open;
}

bool datadir_archive(const struct datadir *datadir,
                     const char *cluster_id,
                     char *message,
                     size_t message_len)
{
    char path[DATADIR_PATH_BYTES];
    char raft[DATADIR_PATH_BYTES + sizeof "/raft"];
    snprintf(path, sizeof path, "%s/former-%s", datadir->path, datadir->cluster_id);
    snprintf(raft, sizeof raft, "%s/raft", path);
    struct open_context former = open_context_of(datadir, message, message_len);
    struct open_context next = former;
    former.path = path;
    next.cluster_id = cluster_id;
    next.version = 1;

    /* The archive becomes a complete data directory, so that an operator can roll back to it. */
    if (!write_format_at(former)) {
        return false;
    }
    if (rename(datadir->raft, raft) != 0 && errno != ENOENT) {
        return fail_errno(&former, "cannot move the log of the former cluster here");
    }

    /* Each write syncs its directory, and so makes that side of the move durable. The new owner is
     * recorded last, so that a start after a crash repeats the whole procedure. */
    if (!write_format_at(former)) {
        return false;
    }
    return write_format_at(next);
}

/* Whether a directory could be made at this path. */
static bool has_parent(const char *path)
{
    char copy[DATADIR_PATH_BYTES];
    snprintf(copy, sizeof copy, "%s", path);
    int fd = open(dirname(copy), O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        close(fd);
    }
    return fd >= 0;
}

bool datadir_check(const char *path,
                   const char *cluster_id,
                   uint64_t node_id,
                   const char *remedy,
                   char *message,
                   size_t message_len)
{
    struct open_context dir = {.path = path,
                               .cluster_id = cluster_id,
                               .node_id = node_id,
                               .remedy = remedy,
                               .fd = -1,
                               .message = message,
                               .message_len = message_len,
                               .version = 1};
    dir.fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir.fd < 0) {
        if (errno == EACCES) {
            return true; /* the node may run as another user */
        }
        if (errno == ENOENT && has_parent(path)) {
            return true;
        }
        return fail_errno(&dir, "cannot use this directory");
    }
    enum dir_status found = inspect(&dir);
    close(dir.fd);
    return found == IS_NEW || found == IS_OURS;
}

void datadir_close(struct datadir *datadir)
{
    if (datadir->lock_fd >= 0) {
        close(datadir->lock_fd);
        datadir->lock_fd = -1;
    }
}
