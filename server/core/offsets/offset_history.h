/* Past committed offsets at a resolution of one minute, for `rosterctl group seek`.
 *
 * The history is not replicated. Each node records it while applying the log and keeps
 * LIMIT_OFFSET_HISTORY entries, in fair shares. A restart loses those older than the snapshot.
 * Entries may therefore be missing, but they are never wrong. */
#ifndef SERVER_CORE_OFFSETS_OFFSET_HISTORY_H
#define SERVER_CORE_OFFSETS_OFFSET_HISTORY_H

#include "server/core/state/state.h"

struct offset_history;

/* [offset] was current from [from_ms] (inclusive) to [until_ms] (exclusive), in wall-clock time. */
struct offset_history_entry {
    uint64_t group;
    uint64_t topic;
    int32_t partition;
    int64_t offset;
    int64_t from_ms, until_ms;
};

struct offset_history *offset_history_new(void);
void offset_history_free(struct offset_history *history);

/* Records the overwritten offset if it was current at a minute boundary. */
void offset_history_add(struct offset_history *history, const struct overwrite *overwrite);

/* Iterates over the group's offsets that were current at [wall_ms] and have since been overwritten.
 * Start with [*at] = 0. Returns NULL at the end. */
const struct offset_history_entry *offset_history_next(const struct offset_history *history,
                                                       uint64_t group,
                                                       int64_t wall_ms,
                                                       uint32_t *at);

#endif
