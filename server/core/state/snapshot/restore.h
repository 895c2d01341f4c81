/* The incremental snapshot reader. Each row type has one function, which receives the decoded body
 * and returns false if the row is invalid. */
#ifndef SERVER_CORE_STATE_SNAPSHOT_RESTORE_H
#define SERVER_CORE_STATE_SNAPSHOT_RESTORE_H

#include "server/core/state/snapshot/snapshot.h"
#include "server/core/state/state_edit.h"

struct snapshot_reader {
    struct state *state; /* initially empty */
    struct reader reader;
    unsigned last_row;
    uint64_t last_id; /* the last id of a node, topic, group or part; ids must ascend */
    uint64_t rows;
    struct span before;  /* the bytes before the row that is being read */
    struct group *group; /* the group whose rows are being read */
    /* A consumer group member that awaits its second row. Owned by the reader. */
    struct member *member;
    bool is_invalid;
    bool has_ended;
    bool is_corrupt; /* the end row's count or hash does not match */
    /* The checksum is seeded with the length of [before], so it is computed after the last row. */
    uint64_t checksum; /* expected, from the end row */
    uint64_t sum;
    size_t summed;
};

/* Incremental snapshot_read(). restore_step() reads whole rows until it has consumed [bytes], and
 * returns true if work remains. restore_end() may be called early to abort. */
void restore_begin(struct snapshot_reader *restore, struct state *state, struct span snapshot);
bool restore_step(struct snapshot_reader *restore, size_t bytes);
enum snapshot_status restore_end(struct snapshot_reader *restore);

/* Records the row's id. Returns false if it does not ascend or was never allocated. */
bool restore_accept_id(struct snapshot_reader *restore, uint64_t id);

/* ---- restore_group.c: the rows of groups ---- */

typedef bool restore_fn(struct snapshot_reader *restore, const void *body);
restore_fn restore_group, restore_member, restore_pending, restore_consumer_group,
    restore_consumer_pattern, restore_consumer_member, restore_rebalance, restore_owner_change,
    restore_offsets;
/* Validates the group after its last row. Returns false if it would fail group_check(). */
bool restore_finish_group(struct snapshot_reader *restore);

#endif
