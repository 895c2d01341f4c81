/* The state of a group's cutover from Kafka to Roster through the gateway: R28 (import), R29
 * (mirror) and R30 (transactions). Without a gateway all fields are zero.
 *
 *   CUTOVER_NONE --a read--> CUTOVER_COPIED --a write--> CUTOVER_TAKEN
 *                              ^                        |
 *                              '-------released---------'
 *
 * The uint64_t fields are log indexes. */
#ifndef SERVER_CORE_STATE_GROUP_GROUP_CUTOVER_H
#define SERVER_CORE_STATE_GROUP_GROUP_CUTOVER_H

#include <stdint.h>

enum cutover_stage {
    CUTOVER_NONE,   /* Never imported from Kafka. */
    CUTOVER_COPIED, /* Kafka coordinates it. Roster has a possibly stale copy of its offsets. */
    CUTOVER_TAKEN,  /* Roster coordinates it and mirrors its offsets to Kafka. */
};

struct group_cutover {
    uint8_t stage;
    bool transacts;      /* a transaction has committed offsets since the import */
    uint64_t since;      /* the import, or the merge after a restore or an outage */
    uint64_t changed;    /* the last offset change that must be mirrored */
    uint64_t erased;     /* the last deletion among these */
    uint64_t reset;      /* the last commit among these that lowers an offset, or has no member */
    uint64_t mirrored;   /* Kafka has all changes up to here */
    int64_t mirrored_ms; /* timestamp of the entry that set [mirrored]; 0: none */
};

static inline bool group_cutover_is_mirrored(const struct group_cutover *cutover)
{
    return cutover->changed <= cutover->mirrored;
}

/* Whether a deletion or reset is not yet mirrored. It must replace even a higher offset in
 * Kafka. */
static inline bool group_cutover_must_overwrite(const struct group_cutover *cutover)
{
    return cutover->erased > cutover->mirrored || cutover->reset > cutover->mirrored;
}

/* Whether the group, at log index [index], still has the offsets of a backup. Kafka's may be
 * newer. */
bool group_cutover_is_restored(const struct group_cutover *cutover, uint64_t index);

struct group;
struct offset_row;
struct state_totals;

/* Whether the group has yet to adopt what its clients may have committed to Kafka during an outage.
 * A restored group is not stale, since its own merge covers that. */
bool group_cutover_is_stale(const struct group *group, const struct state_totals *totals);
/* Whether a merge may replace [row], which may be NULL, with Kafka's [offset]. A restored group has
 * other rules. */
bool group_cutover_accepts(const struct group *group,
                           const struct state_totals *totals,
                           const struct offset_row *row,
                           int64_t offset);

/* [group] must come from state_edit_group(), and the caller updates its hash. Allocates nothing for
 * CUTOVER_NONE. */
void group_cutover_set(struct group *group, struct group_cutover cutover);
/* Whether [row] still has to be mirrored. Pass NULL for a partition without an offset. */
bool group_cutover_needs_mirror(const struct group *group, const struct offset_row *row);
/* The cutover's contribution to the group's hash. */
uint64_t group_cutover_hash(uint64_t group, const struct group_cutover *cutover);

#endif
