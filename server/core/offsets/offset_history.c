#include "server/core/offsets/offset_history.h"

#include "rpc/base/memory.h"
#include "server/core/limits.h"

enum { MINUTE_MS = 60000, BLOCK_OFFSETS = 1024, BLOCKS = LIMIT_OFFSET_HISTORY / BLOCK_OFFSETS };

/* A ring buffer with lazily allocated blocks. */
struct offset_history {
    struct offset_history_entry *blocks[BLOCKS];
    uint64_t added;
};

struct offset_history *offset_history_new(void)
{
    struct offset_history *history = memory_new(sizeof *history);
    return history;
}

void offset_history_free(struct offset_history *history)
{
    for (int i = 0; i < BLOCKS; i++) {
        free(history->blocks[i]);
    }
    free(history);
}

/* The first minute that begins at [wall_ms] or later. */
static int64_t next_minute(int64_t wall_ms)
{
    int64_t minute = wall_ms / MINUTE_MS;
    return wall_ms % MINUTE_MS > 0 ? minute + 1 : minute;
}

void offset_history_add(struct offset_history *history, const struct overwrite *overwrite)
{
    if (next_minute(overwrite->old_ms) >= next_minute(overwrite->new_ms)) {
        return;
    }
    struct offset_history_entry **block = &history->blocks[history->added / BLOCK_OFFSETS % BLOCKS];
    if (*block == NULL) {
        *block = memory_alloc(BLOCK_OFFSETS * sizeof **block);
    }
    (*block)[history->added++ % BLOCK_OFFSETS] = (struct offset_history_entry){
        .group = overwrite->group->id,
        .topic = overwrite->topic,
        .partition = overwrite->partition,
        .offset = overwrite->old_offset,
        .from_ms = overwrite->old_ms,
        .until_ms = overwrite->new_ms,
    };
}

const struct offset_history_entry *offset_history_next(const struct offset_history *history,
                                                       uint64_t group,
                                                       int64_t wall_ms,
                                                       uint32_t *at)
{
    for (uint32_t i = *at; i < history->added && i < LIMIT_OFFSET_HISTORY; i++) {
        const struct offset_history_entry *entry =
            &history->blocks[i / BLOCK_OFFSETS][i % BLOCK_OFFSETS];
        bool was_current = entry->from_ms <= wall_ms && wall_ms < entry->until_ms;
        if (entry->group == group && was_current) {
            *at = i + 1;
            return entry;
        }
    }
    return NULL;
}
