/* The log's data directory:
 *
 * - identity: format version, cluster id and node id; another node's directory is rejected
 * - voter: whether this disk may vote (enum data_dir_marker)
 * - config_epoch: the disk id and the membership (epoch_file.h)
 * - hard_state: term and vote (hard_state.h)
 * - state_hash: the hash of the state at a recent index (hash_file.h)
 * - truncation: the index of a truncation in progress (truncation.h)
 * - raft/: libraft's files, and nothing else (raft_files.h)
 *
 * All writes are durable on return. */
#ifndef RAFTLOG_DATA_DIR_H
#define RAFTLOG_DATA_DIR_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"

enum { DATA_DIR_PATH_MAX = 1024, DATA_DIR_FORMAT = 1 };

/* What the file "voter" says. A node that has lost its log, or a part of it, must not vote before
 * it has caught up: R18 (lost disks). */
enum data_dir_marker {
    DATA_DIR_MARKER_NONE,  /* there is no such file: the disk is new, or was emptied */
    DATA_DIR_MARKER_FRESH, /* the first entry is written, and libraft was never started */
    DATA_DIR_MARKER_VOTER, /* may vote */
    DATA_DIR_MARKER_REJOIN /* has lost a part of its log */
};

struct data_dir {
    char dir[DATA_DIR_PATH_MAX];
    char raft_dir[DATA_DIR_PATH_MAX];
    enum data_dir_marker marker;
    const char *cluster_id; /* borrowed */
    uint64_t node_id;
    bool is_foreign; /* the file "identity" is another node's, a newer release's, or damaged */
};

/* Creates what is missing and reads the rest. False: [message] says what is wrong, where, and what
 * to do; [recovery_hint] is what to do about damage. */
bool data_dir_open(struct data_dir *data,
                   const char *dir,
                   const char *cluster_id,
                   uint64_t node_id,
                   const char *recovery_hint,
                   char *message,
                   size_t message_len);

/* Atomically replaces a small file. 0, or a negative errno. */
int data_dir_write(const struct data_dir *data, const char *name, struct span bytes);

/* 0, or a negative errno. */
int data_dir_set_marker(struct data_dir *data, enum data_dir_marker marker);

/* Back to DATA_DIR_MARKER_NONE. 0, or a negative errno. */
int data_dir_clear_marker(struct data_dir *data);

#endif
