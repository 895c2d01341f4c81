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

static bool fail(const struct open_context *o, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static bool fail(const struct open_context *o, const char *format, ...)
{
    va_list arguments;
    int len = snprintf(o->message, o->message_len, "data.dir %s: ", o->path);
    if (len > 0 && (size_t)len < o->message_len) {
        va_start(arguments, format);
        vsnprintf(o->message + len, o->message_len - (size_t)len, format, arguments);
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

static bool fail_errno(const struct open_context *o, const char *what)
{
    int error = errno;
    return fail(o, "%s: %s%s", what, strerror(error), advice(error));
}

/* Makes sure that the name of the directory survives a power loss. If the parent may not be read,
 * this node did not create the directory, and there is nothing to do. */
static bool sync_parent(const struct open_context *o)
{
    int fd = openat(o->fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return errno == EACCES || fail_errno(o, "cannot open its parent directory");
    }
    bool is_synced = fsync(fd) == 0 || fail_errno(o, "cannot sync its parent directory");
    close(fd);
    return is_synced;
}

static bool open_directory(struct open_context *o)
{
    if (mkdir(o->path, 0750) != 0 && errno != EEXIST) {
        return fail_errno(o, "cannot create this directory");
    }
    o->fd = open(o->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (o->fd < 0) {
        return fail_errno(o, "cannot open this directory");
    }
    return sync_parent(o);
}

static bool take_lock(const struct open_context *o, struct datadir *datadir)
{
    datadir->lock_fd = openat(o->fd, "lock", O_RDWR | O_CREAT | O_CLOEXEC, 0640);
    if (datadir->lock_fd < 0) {
        return fail_errno(o, "cannot write to this directory");
    }
    if (flock(datadir->lock_fd, LOCK_EX | LOCK_NB) == 0) {
        return true;
    }
    if (errno == EWOULDBLOCK) {
        return fail(o,
                    "another rosterd uses this directory; stop that process, or give each node its "
                    "own data.dir");
    }
    return fail_errno(o, "cannot lock the file 'lock'");
}

/* Returns 1 if the directory is new: it holds nothing but the lock and what a new file system has.
 * Returns 0 if it holds anything else, and -1 if it cannot be read. */
static int is_empty_dir(const struct open_context *o)
{
    int fd = openat(o->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *directory = fd < 0 ? NULL : fdopendir(fd);
    if (directory == NULL) {
        return -1;
    }
    static const char *const expected[] = {".", "..", "lock", "lost+found", "format.new"};
    int empty = 1;
    const struct dirent *entry;
    while ((entry = readdir(directory)) != NULL) {
        bool is_expected = false;
        for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
            is_expected = is_expected || strcmp(entry->d_name, expected[i]) == 0;
        }
        empty = is_expected ? empty : 0;
    }
    closedir(directory);
    return empty;
}

static void format_text(const struct open_context *o, char *text, size_t size)
{
    snprintf(text, size, MAGIC "%d\ncluster.id=%s\nnode.id=%llu\n", o->version, o->cluster_id,
             (unsigned long long)o->node_id);
}

static bool write_format(const struct open_context *o)
{
    char text[FORMAT_BYTES];
    format_text(o, text, sizeof text);
    int fd = openat(o->fd, "format.new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
    if (fd < 0) {
        return fail_errno(o, "cannot write to this directory");
    }
    size_t len = strlen(text);
    bool is_written = write(fd, text, len) == (ssize_t)len && fsync(fd) == 0;
    if (!is_written) {
        fail_errno(o, "cannot write the file 'format.new'");
    }
    close(fd);
    if (is_written && (renameat(o->fd, "format.new", o->fd, "format") != 0 || fsync(o->fd) != 0)) {
        is_written = fail_errno(o, "cannot rename format.new to format");
    }
    return is_written;
}

static bool check_format(struct open_context *o, char *found)
{
    char expected[FORMAT_BYTES];
    for (o->version = 1; o->version <= feature_level_highest; o->version++) {
        format_text(o, expected, sizeof expected);
        if (strcmp(found, expected) == 0) {
            return true;
        }
    }
    if (strncmp(found, MAGIC, strlen(MAGIC)) != 0) {
        return fail(o,
                    "its file 'format' is invalid; choose another directory; if a node has used "
                    "this one, the file is damaged: %s",
                    o->remedy);
    }
    long version = strtol(found + strlen(MAGIC), NULL, 10);
    if (version > feature_level_highest) {
        return fail(
            o,
            "this directory was written by a newer rosterd (format %ld, this one reads %d); use "
            "that version",
            version, feature_level_highest);
    }
    for (char *at = found; (at = strchr(at, '\n')) != NULL;) {
        *at = ' ';
    }
    return fail(o,
                "this directory belongs to another node or cluster (its file 'format' says: %s); "
                "correct node.id, cluster.id or data.dir, or attach this node's own volume; keep "
                "this directory",
                found);
}

enum dir_status { REJECTED, IS_NEW, IS_OURS };

/* Determines which node owns the directory. */
static enum dir_status inspect(struct open_context *o)
{
    char text[FORMAT_BYTES];
    int fd = openat(o->fd, "format", O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        ssize_t got = read(fd, text, sizeof text - 1);
        close(fd);
        if (got < 0) {
            fail_errno(o, "cannot read the file 'format'");
            return REJECTED;
        }
        text[got] = '\0';
        return check_format(o, text) ? IS_OURS : REJECTED;
    }
    if (errno != ENOENT) {
        fail_errno(o, "cannot open the file 'format'");
        return REJECTED;
    }
    switch (is_empty_dir(o)) {
        case 1:
            return IS_NEW;
        case 0:
            fail(o,
                 "this directory is not empty and has no file 'format'; choose an empty directory");
            return REJECTED;
        default:
            fail_errno(o, "cannot read this directory");
            return REJECTED;
    }
}

/* Checks the file format, or creates it in a new directory. */
static bool ensure_format(struct open_context *o)
{
    enum dir_status found = inspect(o);
    return found == IS_NEW ? write_format(o) : found == IS_OURS;
}

bool datadir_open(struct datadir *datadir,
                  const char *path,
                  const char *cluster_id,
                  uint64_t node_id,
                  const char *remedy,
                  char *message,
                  size_t message_len)
{
    struct open_context o = {path, cluster_id, node_id, remedy, -1, message, message_len, 1};
    *datadir =
        (struct datadir){.lock_fd = -1, .path = path, .cluster_id = cluster_id, .node_id = node_id};
    int len = snprintf(datadir->raft, sizeof datadir->raft, "%s/raft", path);
    bool is_open = len > 0 && (size_t)len < sizeof datadir->raft;
    is_open = is_open ? open_directory(&o) && take_lock(&o, datadir) && ensure_format(&o)
                      : fail(&o, "the path is too long");
    if (o.fd >= 0) {
        close(o.fd);
    }
    if (!is_open) {
        datadir_close(datadir);
    }
    datadir->feature_level = o.version;
    return is_open;
}

/* Writes the file format of a directory that is not open, and creates that if necessary. */
static bool write_format_at(struct open_context o)
{
    bool is_written = open_directory(&o) && write_format(&o);
    if (o.fd >= 0) {
        close(o.fd);
    }
    return is_written;
}

static struct open_context open_context_of(const struct datadir *d,
                                           char *message,
                                           size_t message_len)
{
    return (struct open_context){d->path, d->cluster_id, d->node_id,  "",
                                 -1,      message,       message_len, d->feature_level};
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
    const char *at = read(fd, text, sizeof text - 1) > 0 ? strstr(text, key) : NULL;
    close(fd);
    if (at != NULL) {
        at += strlen(key);
        snprintf(cluster_id, size, "%.*s", (int)strcspn(at, "\n"), at);
    }
    return at != NULL;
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
    if (!write_format_at(former)) {
        return false;
    }
    if (rename(datadir->raft, raft) != 0 && errno != ENOENT) {
        return fail_errno(&former, "cannot move the log of the former cluster here");
    }
    return write_format_at(former) &&
           write_format_at(next); /* each makes its side of the move durable */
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
    struct open_context o = {path, cluster_id, node_id, remedy, -1, message, message_len, 1};
    o.fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (o.fd < 0) {
        bool may_be_good = errno == EACCES || (errno == ENOENT && has_parent(path));
        return may_be_good || fail_errno(&o, "cannot use this directory");
    }
    bool is_good = inspect(&o) != REJECTED;
    close(o.fd);
    return is_good;
}

void datadir_close(struct datadir *datadir)
{
    if (datadir->lock_fd >= 0) {
        close(datadir->lock_fd);
        datadir->lock_fd = -1;
    }
}
