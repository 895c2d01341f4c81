/* Reads the log of a stopped node. It shows what the node would load at startup: it runs the same
 * checks and repairs (raft_dir.h, installation.h, truncation.h), then libraft's loader. */
#ifndef RAFTLOG_LOG_READER_H
#define RAFTLOG_LOG_READER_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"

enum log_reader_kind {
    LOG_READER_COMMAND, /* a batch (batch.h) */
    LOG_READER_BARRIER,
    LOG_READER_CONFIGURATION /* the first entry, or the closing entry of an epoch */
};

struct log_reader_entry {
    enum log_reader_kind kind;
    uint64_t index; /* libraft's */
    uint64_t term;
    struct span bytes; /* borrowed from the reader */
};

struct log_reader_loader;

struct log_reader {
    uint64_t term; /* 0: none was ever written */
    uint64_t vote;
    bool has_lost_end; /* RAFT_DIR_LOST_TAIL: the entries from a damaged one on are missing here, */
    char file[64];     /* which were in this segment */

    bool has_snapshot;
    uint64_t snapshot_index; /* libraft's */
    uint64_t snapshot_term;
    struct span snapshot; /* in the form of log_snapshot.h */

    uint64_t first; /* index of the first entry */
    size_t count;

    struct log_reader_loader *loader;
};

/* [dir] has libraft's files alone, which this may modify. False: [message] says what is wrong, and
 * where. */
bool log_reader_open(struct log_reader *reader, const char *dir, char *message, size_t message_len);
/* Reads the log's data directory [dir] (data_dir.h) without changing it. The repairs are made in a
 * temporary directory, whose path begins with [scratch_prefix]. It is gone when this returns. */
bool log_reader_open_copy(struct log_reader *reader,
                          const char *dir,
                          const char *scratch_prefix,
                          char *message,
                          size_t message_len);
void log_reader_close(struct log_reader *reader);

/* [at] from 0 to count - 1. */
struct log_reader_entry log_reader_entry(const struct log_reader *reader, size_t at);

#endif
