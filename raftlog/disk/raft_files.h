/* The files in libraft's directory:
 *
 *   metadata1, metadata2         term and vote; the one with the higher version number counts
 *   0000000000000001-000...0007  a closed segment of the log: its first and its last entry
 *   open-1, open-2, ...          segments that are being written or prepared; no name tells which
 *                                entries they hold
 *   snapshot-TERM-INDEX-MS       a snapshot, and the same with .meta
 *   installing-INDEX             written by us, and ignored by libraft (installation.h)
 *
 * Functions return 0 or a negative errno if nothing else is said. */
#ifndef RAFTLOG_RAFT_FILES_H
#define RAFTLOG_RAFT_FILES_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/buf.h"

enum { RAFT_FILES_NAME_LEN = 64, RAFT_FILES_PATH_LEN = 1200 };

/* The snapshot that a bootstrap writes if the cluster does not begin empty. */
#define RAFT_FILES_INITIAL_SNAPSHOT "snapshot-1-2-0"

/* The name of the file that records an installation, without the index. */
#define RAFT_FILES_INSTALLING "installing-"

/* The first and the last entry of a closed segment. */
struct raft_files_range {
    unsigned long long first;
    unsigned long long last;
};
/* Whether [name] is that of a closed segment; if so, sets [range]. */
bool raft_files_is_closed(const char *name, struct raft_files_range *range);
void raft_files_name_closed(const struct raft_files_range *range, char name[RAFT_FILES_NAME_LEN]);

struct raft_files {
    struct raft_files_range *closed; /* by their entries */
    size_t closed_count;
    char (*open)[RAFT_FILES_NAME_LEN]; /* in the order in which they are written */
    size_t open_count;
    char snapshot[RAFT_FILES_NAME_LEN]; /* the newest; "": there is none */
    uint64_t snapshot_index;
    uint64_t installing_index; /* of the snapshot that is being installed; 0: none */
    bool has_log;              /* there is more than metadata and what a bootstrap writes */
};

/* [files] must be closed also after an error. */
int raft_files_list(const char *path, struct raft_files *files);
void raft_files_close(struct raft_files *files);

/* [dir]: the directory's descriptor. */
typedef int raft_files_visit_fn(void *ctx, int dir, const char *name);
/* Calls [visit] with each name in the directory, also "." and "..", until it returns something else
 * than 0. Then this returns the same. */
int raft_files_visit(const char *path, raft_files_visit_fn *visit, void *ctx);

/* 1: the file is an open segment and may hold entries; 0: it is not, or it holds only the zeros
 * with which segments are prepared; or a negative errno. If the file has gone since its name was
 * read the result is 1, since it may have become a closed segment. */
int raft_files_is_in_use(int dir, const char *name);

/* Reads a file of at most 64 MiB, and replaces what is in [out] with it. */
int raft_files_read(const char *path, const char *name, struct buf *out);

/* Copies all regular files into the empty directory [to]. The copies are not durable. */
int raft_files_copy_all(const char *path, const char *to);

/* Removes one file, or all, durably. */
int raft_files_remove(const char *path, const char *name);
int raft_files_remove_all(const char *path);

/* Makes durable what was created, renamed and removed in the directory. */
int raft_files_sync(const char *path);
/* Cuts a file to [len] bytes, durably. */
int raft_files_shorten(const char *path, const char *name, size_t len);
/* Makes the content of a file durable. */
int raft_files_sync_file(const char *path, const char *name);

#endif
