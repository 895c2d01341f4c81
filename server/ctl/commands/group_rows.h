/* The rows of `group describe`: one for each partition of the topics that the group works on, and
 * one for each member without partitions. */
#ifndef SERVER_CTL_COMMANDS_GROUP_ROWS_H
#define SERVER_CTL_COMMANDS_GROUP_ROWS_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "rpc/base/arena.h"

/* What the table shows of an offset. A number that is not known is -1. */
struct group_offset {
    const char *name;   /* NULL: a numbered partition */
    const char *cursor; /* or NULL */
    int64_t committed, end, lag, time_lag_ms, commit_age_ms;
};

struct group_row {
    const char *topic; /* NULL: a member without partitions */
    int64_t partition;
    const json_t *member;              /* the owner, or NULL */
    const struct group_offset *offset; /* or NULL */
    int64_t owner_epoch;               /* -1: none */
    bool is_revoking;                  /* the owner has been asked to release it */
};

struct group_rows {
    struct group_row *rows;
    size_t count;
    size_t cap;
    struct arena arena; /* for the offsets and their texts */
};

void group_rows_init(struct group_rows *rows);
void group_rows_close(struct group_rows *rows);

/* Call these in this order, with arrays from the admin port. The first and the last take a page at
 * a time, and copy what they need. */
void group_rows_add_offsets(struct group_rows *rows, const json_t *offsets);
/* Then the rows are sorted by topic and partition, and members without partitions come last.
 * [members] must live longer than [rows]. */
void group_rows_join_members(struct group_rows *rows, const json_t *members);
void group_rows_add_owners(struct group_rows *rows, const json_t *owners);

#endif
