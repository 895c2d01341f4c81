#include "raftlog/disk/log_search.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftlog/batch.h"
#include "raftlog/disk/raft_files.h"
#include "raftlog/disk/raft_segment.h"
#include "rpc/base/ensure.h"

enum { BLOCK_BYTES = 4096, PIECE_BYTES = 2 << 20 };

struct search {
    const struct log_search_entry *next; /* the first one that is wanted and not found yet */
    const struct log_search_entry *end;
};

static bool is_done(const struct search *search)
{
    return search->next == search->end;
}

static void skip_unwanted(struct search *search)
{
    while (!is_done(search) && search->next->len == 0) {
        search->next++;
    }
}

/* An open segment stores no indexes, so entries are recognized by their content. */
static bool is_match(const struct log_search_entry *wanted, uint64_t term, struct span bytes)
{
    if (term != wanted->term || bytes.len != wanted->len) {
        return false;
    }
    return batch_fingerprint(bytes) == wanted->fingerprint && batch_check(bytes) == BATCH_OK;
}

static void match_entry(void *ctx, uint64_t term, struct span bytes)
{
    struct search *search = ctx;
    const struct log_search_entry *wanted = search->next;
    if (!is_done(search) && is_match(wanted, term, bytes)) {
        memcpy(wanted->to, bytes.data, bytes.len);
        search->next++;
        skip_unwanted(search);
    }
}

/* O_DIRECT needs aligned offsets and buffers, so the first short read must be the last. */
static int search_open(struct search *search, int fd)
{
    uint8_t *piece = aligned_alloc(BLOCK_BYTES, PIECE_BYTES);
    struct buf bytes = BUF_EMPTY;
    ssize_t len = PIECE_BYTES;
    ensure(piece != NULL);
    while (len == PIECE_BYTES) {
        len = read(fd, piece, PIECE_BYTES);
        if (len > 0) {
            buf_append(&bytes, piece, (size_t)len);
        }
    }
    int rv = len < 0 ? -errno : 0;
    raft_segment_visit(bytes.data, bytes.len, match_entry, search);
    buf_close(&bytes);
    free(piece);
    return rv;
}

/* libraft writes with O_DIRECT where possible. Reads must bypass the page cache too, or a
 * concurrent write could leave stale pages there. */
static int search_file(struct search *search, const char *dir, const char *name)
{
    char path[RAFT_FILES_PATH_LEN];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_DIRECT);
    if (fd < 0 && errno == EINVAL) { /* the file system does not support O_DIRECT */
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (fd < 0) {
        return -errno;
    }
    int rv = search_open(search, fd);
    close(fd);
    return rv;
}

/* The name of a closed segment gives its indexes, so only those with a wanted entry are read. Any
 * open segment may hold the rest. */
static int search_segments(const char *dir,
                           const struct raft_files *files,
                           uint64_t first,
                           const struct log_search_entry *entries,
                           size_t count)
{
    struct search search = {entries, entries + count};
    skip_unwanted(&search);

    for (size_t i = 0; i < files->closed_count && !is_done(&search); i++) {
        uint64_t index = first + (uint64_t)(search.next - entries);
        if (index < files->closed[i].first || index > files->closed[i].last) {
            continue;
        }
        char name[RAFT_FILES_NAME_LEN];
        raft_files_name_closed(&files->closed[i], name);
        int rv = search_file(&search, dir, name);
        if (rv != 0) {
            return rv;
        }
    }

    for (size_t i = 0; i < files->open_count && !is_done(&search); i++) {
        int rv = search_file(&search, dir, files->open[i]);
        if (rv != 0) {
            return rv;
        }
    }
    return is_done(&search) ? 0 : -ENODATA;
}

int log_search(const char *dir,
               uint64_t first,
               const struct log_search_entry *entries,
               size_t count)
{
    struct raft_files files;
    int rv = raft_files_list(dir, &files);
    if (rv == 0) {
        rv = search_segments(dir, &files, first, entries, count);
    }
    raft_files_close(&files);
    return rv;
}
