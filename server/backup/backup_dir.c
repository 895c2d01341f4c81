#include "server/backup/backup_dir.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "rpc/base/memory.h"
#include "server/core/containers/ids.h"
#include "server/system/atomic_file.h"

#define SUFFIX "-%Y%m%dT%H%M%SZ.backup"

static void make_path(const struct config *config, const char *suffix, char path[PATH_MAX])
{
    const char *dir = config->backup_dir;
    const char *slash = dir[strlen(dir) - 1] == '/' ? "" : "/";
    snprintf(path, PATH_MAX, "%s%s%s-node%lld%s", dir, slash, config->cluster_id,
             (long long)config->node_id, suffix);
}

static void path_at(const struct config *config, time_t seconds, char path[PATH_MAX])
{
    char suffix[40];
    struct tm fields;
    strftime(suffix, sizeof suffix, SUFFIX, gmtime_r(&seconds, &fields));
    make_path(config, suffix, path);
}

/* Returns the time in a backup's file name, or 0 if it is not a backup of this node. */
static time_t time_of(const struct config *config, const char *name)
{
    char path[PATH_MAX];
    struct tm fields = {0};
    const char *suffix = strrchr(name, '-');
    time_t seconds =
        suffix != NULL && strptime(suffix, SUFFIX, &fields) != NULL ? timegm(&fields) : 0;
    path_at(config, seconds, path);
    return strcmp(strrchr(path, '/') + 1, name) == 0 ? seconds : 0;
}

/* Lists the times of all backups in ascending order. Returns the count, or -1 with errno set. */
static int32_t list(const struct config *config, uint64_t **seconds)
{
    int32_t count = 0;
    *seconds = NULL;
    if (s3_is_url(config->backup_dir)) {
        return 0;
    }
    DIR *dir = opendir(config->backup_dir);
    if (dir == NULL) {
        return -1;
    }
    for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        time_t found = time_of(config, entry->d_name);
        if (found > 0) {
            *seconds = memory_grow(*seconds, count, sizeof **seconds);
            (*seconds)[count++] = (uint64_t)found;
        }
    }
    closedir(dir);
    return count == 0 ? 0 : ids_sort(*seconds, count);
}

int backup_dir_check(const struct config *config)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/", config->backup_dir); /* so that a file gives ENOTDIR */
    if (s3_is_url(path) || access(path, R_OK | W_OK | X_OK) == 0) {
        return 0;
    }
    return errno == ENOENT && access(dirname(path), W_OK | X_OK) == 0 ? 0 : errno;
}

int64_t backup_dir_newest_ms(const struct config *config)
{
    uint64_t *seconds;
    int32_t count = list(config, &seconds);
    int64_t newest_ms = count > 0 ? (int64_t)seconds[count - 1] * 1000 : 0;
    free(seconds);
    return newest_ms;
}

static bool would_fill_data_disk(const struct config *config, size_t bytes)
{
    struct stat ours;
    struct stat logs;
    struct statvfs disk;
    return stat(config->backup_dir, &ours) == 0 && stat(config->data_dir, &logs) == 0 &&
           ours.st_dev == logs.st_dev && statvfs(config->backup_dir, &disk) == 0 &&
           disk.f_blocks > 0 &&
           disk.f_bavail * disk.f_frsize / 2 < bytes / 2 + (uint64_t)config->disk_free_min_bytes;
}

static int write_file(const struct config *config, const char *path, struct span file)
{
    char part[PATH_MAX];
    make_path(config, ".part", part);
    if (mkdir(config->backup_dir, 0750) != 0 && errno != EEXIST) {
        return errno;
    }
    unlink(part); /* a crash may have left it */
    return would_fill_data_disk(config, file.len) ? ENOSPC : atomic_file_write(path, part, file);
}

bool backup_dir_add(const struct config *config,
                    int64_t at_ms,
                    struct span file,
                    char path[PATH_MAX],
                    char error[S3_ERROR_BYTES])
{
    path_at(config, at_ms / 1000, path);
    if (s3_is_url(path)) {
        return s3_put(path, file, false, error); /* some stores reject conditional writes */
    }
    int code = write_file(config, path, file);
    snprintf(error, S3_ERROR_BYTES, "%s; check free space and permissions of backup.dir",
             strerror(code));
    return code == 0;
}

/* The lock file is created with the data directory and never modified. */
static uint64_t data_dir_created_s(const struct config *config)
{
    char path[PATH_MAX];
    struct stat lock;
    snprintf(path, sizeof path, "%s/lock", config->data_dir);
    return stat(path, &lock) == 0 ? (uint64_t)lock.st_mtime : UINT64_MAX;
}

int backup_dir_prune(const struct config *config, int64_t spared_ms)
{
    uint64_t *seconds;
    int32_t count = list(config, &seconds);
    uint64_t created_s = data_dir_created_s(config);
    int error = count < 0 ? errno : 0;
    for (int32_t i = 0, left = count; i < count && left > config->backup_keep; i++) {
        char path[PATH_MAX];
        if (seconds[i] < created_s) {
            left--;
        } else if ((int64_t)seconds[i] != spared_ms / 1000) {
            path_at(config, (time_t)seconds[i], path);
            error = unlink(path) == 0 || errno == ENOENT ? error : errno;
            left--;
        }
    }
    free(seconds);
    return error;
}
