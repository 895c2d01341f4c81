/* Turns a state into a backup file (system/backup_file.h), if necessary after applying the end of a
 * log to it. Any thread may call these functions. */
#ifndef SERVER_BACKUP_BACKUP_ENCODE_H
#define SERVER_BACKUP_BACKUP_ENCODE_H

#include <time.h>

#include "raftlog/raftlog.h"
#include "server/core/state/snapshot/snapshot.h"
#include "server/driver/driver.h"

/* What a backup says about itself, apart from its state. */
struct backup_origin {
    const char *cluster_id;
    struct cluster_identity identity;
    time_t made_s;
};

/* [file] is empty before. */
void backup_encode(const struct backup_origin *origin,
                   struct snapshot_view *frozen,
                   struct buf *file);

/* The end of a log, which follows some state. The owner closes [proposals]. */
struct backup_tail {
    struct buf proposals;
    struct raftlog_saved_hash required_hash; /* raftlog_tail_required_hash() */
};

/* A visitor for raftlog.h. Appends a copy of [entry] to [tail], which is a struct backup_tail. */
void backup_tail_append(void *tail, const struct raftlog_entry *entry);

enum backup_result {
    BACKUP_OK,
    BACKUP_UNREADABLE, /* an entry is damaged, or needs a newer release */
    BACKUP_MISMATCH    /* the tail does not lead to its required hash */
};

/* Applies [tail] to [state], and encodes the result. After a failure, [file] stays empty. If an
 * entry crashes, the log names it (system/crash.h). */
enum backup_result backup_encode_with_tail(const struct backup_origin *origin,
                                           struct state *state,
                                           const struct backup_tail *tail,
                                           struct buf *file);

#endif
