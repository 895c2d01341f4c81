#include "server/backup/offline.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "rpc/build.h"
#include "server/backup/backup_encode.h"
#include "server/config/cluster_id.h"
#include "server/system/atomic_file.h"
#include "server/system/clock.h"
#include "server/system/datadir.h"

enum { MESSAGE_BYTES = 4096 };

struct offline_backup {
    const char *data_dir;
    uint64_t before_index;
    const char *path;

    char cluster_id[CLUSTER_ID_BYTES_MAX + 1];
    struct datadir datadir; /* closed once the log has been read */
    struct raftlog_stopped log;
    struct backup_tail tail; /* between the snapshot and [before_index] */
    struct buf file;
    bool is_wrong_release;
    char message[MESSAGE_BYTES];
};

static bool read_directory(struct offline_backup *backup)
{
    if (!datadir_open_stopped(&backup->datadir, backup->data_dir, backup->cluster_id,
                              sizeof backup->cluster_id, backup->message, MESSAGE_BYTES)) {
        return false;
    }
    /* The log is copied beside the backup, since a container may have no other writable place. */
    struct raftlog_stopped_options options = {.release = ROSTER_VERSION,
                                              .dir = backup->datadir.raft,
                                              .scratch_prefix = backup->path,
                                              .before_index = backup->before_index,
                                              .visit = backup_tail_append,
                                              .ctx = &backup->tail};
    bool is_read = raftlog_read_stopped(&options, &backup->log, backup->message, MESSAGE_BYTES);
    backup->tail.required_hash = backup->log.required_hash;
    datadir_close(&backup->datadir);
    return is_read;
}

static bool restore_snapshot(const struct raftlog_stopped *log, struct state *state)
{
    if (log->snapshot.len == 0) {
        return true;
    }
    if (state_restore(state, buf_span(&log->snapshot)) != 0) {
        return false;
    }
    return state_totals(state)->hash == log->snapshot_hash;
}

static void describe_wrong_release(struct offline_backup *backup, enum backup_result result)
{
    backup->is_wrong_release = true;
    if (result == BACKUP_MISMATCH) {
        raftlog_describe_replay_mismatch(&backup->tail.required_hash, ROSTER_VERSION,
                                         backup->datadir.raft, backup->message, MESSAGE_BYTES);
    } else {
        snprintf(backup->message, MESSAGE_BYTES,
                 "data.dir %s: this rosterd cannot read its snapshot or its entries; use the "
                 "release that wrote them",
                 backup->data_dir);
    }
}

static bool encode(struct offline_backup *backup)
{
    struct backup_origin origin = {.cluster_id = backup->cluster_id,
                                   .made_s = clock_wall_ms() / 1000};
    snprintf(origin.identity.text, sizeof origin.identity.text, "%016" PRIx64,
             backup->log.cluster_identity);

    struct state *state = state_new();
    enum backup_result result = BACKUP_UNREADABLE;
    if (restore_snapshot(&backup->log, state)) {
        result = backup_encode_with_tail(&origin, state, &backup->tail, &backup->file);
    }
    state_free(state);

    if (result != BACKUP_OK) {
        describe_wrong_release(backup, result);
    }
    return result == BACKUP_OK;
}

static bool write_file(struct offline_backup *backup)
{
    char part[PATH_MAX];
    snprintf(part, sizeof part, "%s.%d.part", backup->path, (int)getpid());
    int error = atomic_file_write(backup->path, part, buf_span(&backup->file));
    if (error != 0) {
        snprintf(backup->message, MESSAGE_BYTES, "cannot write %s (%zu bytes): %s", backup->path,
                 backup->file.len, strerror(error));
    }
    return error == 0;
}

static bool create(struct offline_backup *backup)
{
    if (access(backup->path, F_OK) == 0) {
        snprintf(backup->message, MESSAGE_BYTES, "%s already exists; choose another file name",
                 backup->path);
        return false;
    }
    if (!read_directory(backup)) {
        return false;
    }
    if (!encode(backup)) {
        return false;
    }
    return write_file(backup);
}

static void describe(const struct offline_backup *backup)
{
    const struct raftlog_stopped *log = &backup->log;
    uint64_t left_out = log->last_index - backup->before_index + 1;
    printf("%s has the state of cluster %s before Raft index %" PRIu64 ".\n", backup->path,
           backup->cluster_id, backup->before_index);
    printf("It leaves out %" PRIu64 " %s (up to index %" PRIu64 "), of which %" PRIu64
           " would change the state.\n",
           left_out, left_out == 1 ? "entry" : "entries", log->last_index, log->writes_left_out);
    if (log->has_lost_end) {
        printf("The log is damaged after that, so further entries could not be counted.\n");
    }
}

enum start_result backup_offline(const char *data_dir, uint64_t before_index, const char *path)
{
    struct offline_backup backup = {
        .data_dir = data_dir, .before_index = before_index, .path = path};
    bool is_created = create(&backup);
    if (is_created) {
        describe(&backup);
    } else {
        fprintf(stderr, "rosterd: %s\n", backup.message);
    }
    buf_close(&backup.log.snapshot);
    buf_close(&backup.tail.proposals);
    buf_close(&backup.file);
    if (is_created) {
        return START_OK;
    }
    return backup.is_wrong_release ? START_MISMATCH : START_FAILED;
}
