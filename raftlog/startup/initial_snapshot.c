#include "raftlog/startup/initial_snapshot.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raftlog/disk/disk_error.h"
#include "raftlog/disk/raft_crc.h"
#include "raftlog/raftlog_state.h"
#include "rpc/base/ensure.h"

bool raftlog_awaits_initial_snapshot(const struct raftlog *log)
{
    return log->options.has_initial_snapshot && log->startup.join_state == HELLO_EMPTY &&
           log->initial_snapshot.len == 0;
}

/* The snapshot has no timestamp, so no entry of term 1 seems older than it
 * (disk/entry_position.h). */
void raftlog_set_initial_snapshot(struct raftlog *log,
                                  const struct raftlog_initial_snapshot *snapshot)
{
    struct log_snapshot_header header = {.index = snapshot->index,
                                         .state_hash = snapshot->state_hash};
    ensure(raftlog_awaits_initial_snapshot(log));
    log_snapshot_encode(&header, snapshot->state, &log->initial_snapshot);
}

static int write_file(const char *dir, const char *name, struct span bytes)
{
    char path[DATA_DIR_PATH_MAX + RAFT_FILES_NAME_LEN];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return -errno;
    }
    ssize_t n = 0;
    for (size_t at = 0; n >= 0 && at < bytes.len; at += (size_t)n) {
        n = write(fd, bytes.data + at, bytes.len - at);
    }
    int rv = n >= 0 && fsync(fd) == 0 ? 0 : -errno;
    close(fd);
    return rv;
}

/* libraft's form has four little-endian u64: its version, a checksum of all that follows, the index
 * of the list of voters, and the length of that list. Then the list follows. */
static void encode_meta(struct span voters, struct buf *out)
{
    uint64_t head[] = {htole64(1), 0, htole64(1), htole64(voters.len)};
    buf_append(out, head, sizeof head);
    buf_append(out, voters.data, voters.len);
    head[1] = htole64(raft_crc(0, out->data + 16, out->len - 16));
    memcpy(out->data, head, sizeof head);
}

bool raftlog_initial_snapshot_write(struct raftlog *log, char *message, size_t len)
{
    const char *dir = log->data.raft_dir;
    char first_entry[RAFT_FILES_NAME_LEN];
    struct buf meta = BUF_EMPTY;
    raft_files_name_closed(&(struct raft_files_range){1, 1}, first_entry);
    encode_meta(log->transport.configuration, &meta);
    int rv = write_file(dir, RAFT_FILES_INITIAL_SNAPSHOT, buf_span(&log->initial_snapshot));
    rv = rv == 0 ? write_file(dir, RAFT_FILES_INITIAL_SNAPSHOT ".meta", buf_span(&meta)) : rv;
    rv = rv == 0 ? raft_files_remove(dir, first_entry) : rv;
    buf_close(&meta);
    return rv == 0 ||
           disk_error_format(message, len, rv, "cannot write the first snapshot to %s", dir);
}
