#include "raftlog/disk/raft_dir_repair.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raftlog/batch.h"
#include "raftlog/bytes.h"
#include "raftlog/disk/log_snapshot.h"
#include "raftlog/disk/raft_segment.h"
#include "rpc/base/buf.h"
#include "rpc/base/memory.h"

/* Orders log entries by their content, because an open segment does not store indexes:
 *
 * - Terms never decrease.
 * - A leader appends a barrier, then batches with increasing proposal numbers.
 * - An epoch's closing entry has the highest number.
 * - In epoch 0 a single node leads in term 1 after every restart, and starts again with a barrier
 *   and number 1. The session distinguishes these leaderships. */
struct entry_position {
    uint64_t term;    /* 0: the entry cannot be read */
    uint64_t session; /* of its leader; 0: the entry is a barrier, or the list of voters */
    uint64_t number;  /* of its first proposal */
    int64_t stamp_ms;
};

enum { COMMAND = 1 }; /* libraft's number for an entry that holds a batch */

/* [head] and [data] as in raft_segment.h. */
static struct entry_position entry_position_of(const uint8_t *head,
                                               const uint8_t *data,
                                               struct buf *scratch)
{
    struct entry_position position = {.term = bytes_le64(head)};
    if (head[8] == COMMAND) {
        struct raftlog_batch batch;
        struct span first;
        if (batch_open(&batch, span_of(data, bytes_le32(head + 12)), scratch) != BATCH_OK ||
            !batch_next(&batch, &position.number, &first)) {
            return (struct entry_position){.term = 0};
        }
        position.session = batch.header.session;
        position.stamp_ms = batch.header.stamp_ms;
    }
    return position;
}

/* Whether [a] is known to precede [b]. */
static bool entry_position_is_before(const struct entry_position *a, const struct entry_position *b)
{
    if (a->term != b->term) {
        return a->term != 0 && a->term < b->term;
    }
    bool is_by_one_leader = a->session == b->session || (a->session == 0 && a->term > 1);
    return is_by_one_leader && a->number < b->number;
}

/* Whether [a] is known to precede [b], the end of a snapshot, which has only a term and a
 * timestamp. */
static bool entry_position_is_older(const struct entry_position *a, const struct entry_position *b)
{
    if (a->term != b->term) {
        return a->term != 0 && a->term < b->term;
    }
    /* A barrier has no timestamp. It begins its term, but in term 1 it may stand anywhere. */
    return (a->session != 0 || a->term > 1) && a->stamp_ms < b->stamp_ms;
}

/* ---- What the segments hold ---- */

struct segment {
    const char *name; /* NULL: it is closed */
    uint64_t count;   /* of entries */
    size_t len;       /* up to the end of its last valid batch */
    struct entry_position first;
    struct entry_position last;
    struct entry_position sample; /* of the first command if there is one, since a barrier does not
                                   * say whose it is; else of the last entry */
};

struct repair {
    const char *path;
    struct raft_files files;
    struct segment *open; /* the open segments with entries, in order */
    size_t open_count;
    struct buf bytes;
    struct buf scratch;
    struct raft_dir_repair *result;
};

static int read_segment(struct repair *r, const char *name, struct segment *segment)
{
    *segment = (struct segment){.name = name, .len = RAFT_SEGMENT_FORMAT_LEN};
    int rv = raft_files_read(r->path, name, &r->bytes);
    const uint8_t *head = NULL;
    const uint8_t *data = NULL;
    while (rv == 0 && segment->len < r->bytes.len) {
        const uint8_t *batch = r->bytes.data + segment->len;
        size_t len = raft_segment_batch_len(batch, r->bytes.len - segment->len);
        if (len == 0) {
            break;
        }
        uint64_t entries = bytes_le64(batch + 8);
        head = batch + RAFT_SEGMENT_BATCH_LEN;
        data = head + entries * RAFT_SEGMENT_HEAD_LEN;
        for (uint64_t i = 0; i < entries; i++) {
            if (i > 0) {
                data += bytes_le32(head + 12);
                head += RAFT_SEGMENT_HEAD_LEN;
            }
            if (segment->sample.session == 0) {
                segment->sample = entry_position_of(head, data, &r->scratch);
            }
            if (segment->count++ == 0) {
                segment->first = segment->sample;
            }
        }
        segment->len += len;
    }
    if (head != NULL) {
        segment->last = entry_position_of(head, data, &r->scratch);
    }
    return rv;
}

static int read_closed(struct repair *r,
                       const struct raft_files_range *range,
                       struct segment *segment)
{
    char name[RAFT_FILES_NAME_LEN];
    raft_files_name_closed(range, name);
    int rv = read_segment(r, name, segment);
    segment->name = NULL;
    return rv;
}

/* Segments that are only prepared have megabytes of zeros, which need not be read here. */
static bool begins_with_zeros(const struct repair *r, const char *name)
{
    static const uint8_t zeros[RAFT_SEGMENT_FORMAT_LEN + RAFT_SEGMENT_BATCH_LEN];
    uint8_t first[sizeof zeros];
    return raft_files_read_first(r->path, name, first, sizeof first) == sizeof first &&
           memcmp(first, zeros, sizeof first) == 0;
}

static int read_open(struct repair *r)
{
    r->open = memory_new_array(r->files.open_count + 1, sizeof *r->open);
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < r->files.open_count; i++) {
        if (!begins_with_zeros(r, r->files.open[i])) {
            rv = read_segment(r, r->files.open[i], &r->open[r->open_count]);
            if (r->open[r->open_count].count > 0) {
                r->open_count++;
            }
        }
    }
    return rv;
}

/* ---- Repair actions ---- */

static int set_result(struct repair *r, const char *name, const char *what, int rv)
{
    snprintf(r->result->file, sizeof r->result->file, "%s", name);
    r->result->what = what;
    return rv == 0 ? 1 : rv;
}

static int remove_file(struct repair *r, const char *name, const char *what)
{
    return set_result(r, name, what, raft_files_remove(r->path, name));
}

/* Closes a segment as libraft would have done: cuts off the zeros, and names its entries. */
static int close_file(struct repair *r, const struct segment *segment, unsigned long long first)
{
    char name[RAFT_FILES_NAME_LEN];
    raft_files_name_closed(&(struct raft_files_range){first, first + segment->count - 1}, name);
    int dir = open(r->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = dir < 0 ? -1 : openat(dir, segment->name, O_RDWR | O_CLOEXEC);
    int rv = 0;
    if (fd < 0 || ftruncate(fd, (off_t)segment->len) != 0 || fsync(fd) != 0 ||
        renameat(dir, segment->name, dir, name) != 0 || fsync(dir) != 0) {
        rv = -errno;
    }
    if (fd >= 0) {
        close(fd);
    }
    if (dir >= 0) {
        close(dir);
    }
    return set_result(r, segment->name,
                      "closed: a disk failure had left it open, and the log continued without it",
                      rv);
}

/* ---- Diagnosis ---- */

static const char is_stale[] =
    "removed: a disk failure had left it open, and other files hold its entries";

/* If open segments hold just the entries that are missing before the closed segment [next], closes
 * the first of them. The next call closes the next one. */
static int fill_gap(struct repair *r, size_t next)
{
    const struct raft_files_range *closed = r->files.closed;
    struct segment before;
    struct segment behind;
    if (next == 0) {
        return 0;
    }
    int rv = read_closed(r, &closed[next - 1], &before);
    rv = rv == 0 ? read_closed(r, &closed[next], &behind) : rv;
    if (rv != 0) {
        return rv;
    }
    const struct segment *found = NULL;
    uint64_t count = 0;
    for (size_t i = r->open_count; i-- > 0;) {
        if (!entry_position_is_before(&r->open[i].sample, &before.last) &&
            !entry_position_is_before(&behind.sample, &r->open[i].last)) {
            found = &r->open[i];
            count += found->count;
        }
    }
    unsigned long long first = closed[next - 1].last + 1;
    return found != NULL && count == closed[next].first - first ? close_file(r, found, first) : 0;
}

/* Open segments that begin before the newest closed one ends. libraft failed to close them, and
 * would load them as the newest entries: L9 (unclosed file). If the snapshot and the closed
 * segments form a complete log, such a file is redundant. Otherwise it may hold the missing
 * entries. */
static int repair_behind_closed(struct repair *r)
{
    const struct raft_files_range *closed = r->files.closed;
    size_t first = r->files.closed_count - 1; /* from here on there is no gap */
    struct segment newest;
    int rv = read_closed(r, &closed[first], &newest);
    while (first > 0 && closed[first - 1].last + 1 == closed[first].first) {
        first--;
    }
    for (size_t i = 0; rv == 0 && i < r->open_count; i++) {
        if (entry_position_is_before(&r->open[i].sample, &newest.last)) {
            return closed[first].first <= r->files.snapshot_index + 1
                       ? remove_file(r, r->open[i].name, is_stale)
                       : fill_gap(r, first);
        }
    }
    return rv;
}

/* The timestamp of the last batch in the newest snapshot; 0: it cannot be read. */
static int read_snapshot_stamp(const struct repair *r, int64_t *stamp_ms)
{
    uint8_t header[LOG_SNAPSHOT_HEADER_LEN];
    ssize_t n = raft_files_read_first(r->path, r->files.snapshot, header, sizeof header);
    struct log_snapshot_check check;
    log_snapshot_check_init(&check);
    *stamp_ms = n > 0 && log_snapshot_check_add(&check, span_of(header, (size_t)n))
                    ? check.header.stamp_ms
                    : 0;
    log_snapshot_check_close(&check);
    return n < 0 ? (int)n : 0;
}

/* Open segments that begin before the snapshot ends; none is closed. */
static int repair_behind_snapshot(struct repair *r)
{
    int64_t stamp_ms;
    int rv = read_snapshot_stamp(r, &stamp_ms);
    struct entry_position end = {.term = r->files.snapshot_term, .stamp_ms = stamp_ms};
    for (size_t i = 0; rv == 0 && i < r->open_count; i++) {
        if (entry_position_is_older(&r->open[i].first, &end) ||
            entry_position_is_older(&r->open[i].sample, &end)) {
            /* A segment that may extend beyond the snapshot could hold acknowledged entries, and
             * nothing tells their indexes. It can be neither removed nor loaded. */
            return entry_position_is_older(&r->open[i].last, &end)
                       ? remove_file(r, r->open[i].name, is_stale)
                       : set_result(r, r->open[i].name, "", -EUCLEAN);
        }
    }
    return rv;
}

static int find_and_repair(struct repair *r)
{
    const struct raft_files *files = &r->files;
    int rv = read_open(r);
    if (rv != 0) {
        return rv;
    }
    if (r->open_count > 0) {
        return files->closed_count > 0     ? repair_behind_closed(r)
               : files->snapshot_index > 0 ? repair_behind_snapshot(r)
                                           : 0;
    }
    if (files->closed_count > 0 &&
        files->closed[files->closed_count - 1].last < files->snapshot_index) {
        char name[RAFT_FILES_NAME_LEN];
        raft_files_name_closed(&files->closed[files->closed_count - 1], name);
        return remove_file(r, name, "removed: a peer's snapshot has replaced it");
    }
    return 0;
}

int raft_dir_repair(const char *path, struct raft_dir_repair *repair)
{
    struct repair r = {.path = path, .bytes = BUF_EMPTY, .scratch = BUF_EMPTY, .result = repair};
    *repair = (struct raft_dir_repair){.what = ""};
    int rv = raft_files_sync(path); /* else a power loss could undo what we see now */
    if (rv == 0) {
        rv = raft_files_list(path, &r.files);
        rv = rv == 0 ? find_and_repair(&r) : rv;
        raft_files_close(&r.files);
    }
    free(r.open);
    buf_close(&r.bytes);
    buf_close(&r.scratch);
    return rv;
}
