/* A checksummed copy of Raft's hard state: the current term and the vote (Raft thesis, section
 * 3.8).
 *
 * libraft keeps both in metadata1 and metadata2 without a checksum, so a bit flip or torn write
 * could make a node vote twice in a term. This file is written first and is authoritative at
 * startup: if libraft's files differ, they are corrected. A higher term in them means corruption.
 *
 * If this file is torn or corrupt, libraft's files are used. */
#ifndef RAFTLOG_DISK_HARD_STATE_H
#define RAFTLOG_DISK_HARD_STATE_H

#include <stdint.h>

#include "raftlog/disk/raft_dir.h"
#include "raftlog/disk/sector_file.h"

struct hard_state {
    struct sector_file file;
    bool is_known;
    uint64_t term;
    uint64_t vote; /* 0: none */
};

/* Opens "hard_state" in [dir], creating it. 0, or a negative errno. */
int hard_state_open(struct hard_state *hard_state, const char *dir);
void hard_state_close(struct hard_state *hard_state);

/* Durable when it returns. 0, or a negative errno. */
int hard_state_write(struct hard_state *hard_state, uint64_t term, uint64_t vote);

enum hard_state_match {
    HARD_STATE_SAME,
    HARD_STATE_NEWER,   /* libraft's files must be corrected */
    HARD_STATE_UNKNOWN, /* use libraft's files */
    HARD_STATE_DAMAGED  /* one of the two is corrupt; it is unknown which */
};
/* [found] holds libraft's metadata; found->term must not be 0. */
enum hard_state_match hard_state_compare(const struct hard_state *hard_state,
                                         const struct raft_dir *found);

#endif
