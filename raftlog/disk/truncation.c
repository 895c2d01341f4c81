#include "raftlog/disk/truncation.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "raftlog/disk/raft_files.h"

static const struct sector_file closed_note = {.fd = -1,
                                               .magic = 0x524c4354 /* "RLCT" */,
                                               .count = 1};

int truncation_read(const char *dir, uint64_t *index)
{
    *index = 0;
    return sector_file_read(&closed_note, dir, "truncation", index);
}

int truncation_open(struct truncation *truncation, const char *dir)
{
    *truncation = (struct truncation){.note = closed_note};
    bool is_known; /* ignored: if the file is corrupt, raft_dir_inspect() detects any damage */
    return sector_file_open(&truncation->note, dir, "truncation", &truncation->index, &is_known);
}

void truncation_close(struct truncation *truncation)
{
    sector_file_close(&truncation->note);
}

int truncation_record(struct truncation *truncation, uint64_t index)
{
    int rv = sector_file_write(&truncation->note, &index);
    if (rv == 0) {
        truncation->index = index;
    }
    return rv;
}

/* Returns 1 if this file may hold entries from the index on, 0 if not, or a negative errno. */
static int may_hold(void *ctx, int dir, const char *name)
{
    const uint64_t *index = ctx;
    struct raft_files_range range;
    if (raft_files_is_closed(name, &range)) {
        return range.last >= *index;
    }
    return raft_files_is_in_use(dir, name);
}

int truncation_is_done(const char *path, uint64_t index)
{
    int held = raft_files_visit(path, may_hold, &index);
    if (held < 0) {
        return held;
    }
    if (held > 0) {
        return 0;
    }
    int rv = raft_files_sync(path);
    return rv == 0 ? 1 : rv;
}

/* What a start finds of a truncation at [index]. */
struct finishing {
    uint64_t index;
    /* First entry of the segment that contains the index, and of the one that ends just before the
     * index; 0: there is no such segment. */
    unsigned long long old_first;
    unsigned long long new_first;
    bool has_open; /* an open segment is in use */
    int removed;
};

static int scan_file(void *ctx, int dir, const char *name)
{
    struct finishing *finishing = ctx;
    struct raft_files_range range;
    if (!raft_files_is_closed(name, &range)) {
        int in_use = raft_files_is_in_use(dir, name);
        if (in_use > 0) {
            finishing->has_open = true;
        }
        return in_use < 0 ? in_use : 0;
    }
    if (range.first < finishing->index && range.last >= finishing->index) {
        finishing->old_first = range.first;
    } else if (range.last == finishing->index - 1) {
        finishing->new_first = range.first;
    }
    return 0;
}

/* Removes a file that holds entries from the index on. Open segments go, too: it is unknown which
 * entries they hold, and libraft would take them for those after the last closed one. */
static int remove_rest(void *ctx, int dir, const char *name)
{
    struct finishing *finishing = ctx;
    int held = may_hold(&finishing->index, dir, name);
    if (held <= 0) {
        return held;
    }
    finishing->removed++;
    if (unlinkat(dir, name, 0) != 0) {
        return -errno;
    }
    return 0;
}

/* Whether removing files is all that is left to do. If the index lies within a segment, its shorter
 * copy must be there, which begins with the same entry. If no segment contains the index, one must
 * end before it; else it is unknown where the open ones begin. */
static bool may_finish(const struct finishing *finishing)
{
    if (finishing->old_first != 0) {
        return finishing->new_first == finishing->old_first;
    }
    return finishing->new_first != 0 || !finishing->has_open;
}

int truncation_finish(const char *path, uint64_t index)
{
    struct finishing finishing = {.index = index};
    int rv = raft_files_sync(path); /* else a power loss could undo what we see */
    if (rv != 0) {
        return rv;
    }
    rv = raft_files_visit(path, scan_file, &finishing);
    if (rv != 0) {
        return rv;
    }
    if (!may_finish(&finishing)) {
        return 0;
    }

    rv = raft_files_visit(path, remove_rest, &finishing);
    if (rv == 0 && finishing.removed > 0) {
        rv = raft_files_sync(path);
    }
    return rv == 0 ? finishing.removed : rv;
}
