#include "server/core/offsets/offset_history.h"

#include "rpc/base/memory.h"
#include "server/core/containers/fair_share.h"
#include "server/core/limits.h"

enum { MINUTE_MS = 60000, BLOCK_OFFSETS = 1024, BLOCKS = LIMIT_OFFSET_HISTORY / BLOCK_OFFSETS };

struct slot {
    struct offset_history_entry entry;
    struct fair_share_holder share;
};

struct offset_history {
    struct slot *blocks[BLOCKS]; /* allocated lazily */
    uint64_t added;
    struct fair_share shares;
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
    fair_share_close(&history->shares);
    free(history);
}

/* The first minute that begins at [wall_ms] or later. */
static int64_t next_minute(int64_t wall_ms)
{
    int64_t minute = wall_ms / MINUTE_MS;
    return wall_ms % MINUTE_MS > 0 ? minute + 1 : minute;
}

/* Returns an unused slot, or else the one to overwrite. */
static struct slot *choose_slot(struct offset_history *history, int64_t wall_ms)
{
    struct slot **block = &history->blocks[history->added / BLOCK_OFFSETS % BLOCKS];
    if (*block == NULL) {
        *block = memory_new(BLOCK_OFFSETS * sizeof **block);
    }
    struct slot *slot = &(*block)[history->added % BLOCK_OFFSETS];
    if (history->added < LIMIT_OFFSET_HISTORY) {
        return slot;
    }

    /* Each slot is examined in turn, so that an account which no longer commits loses its share. */
    int64_t age_minutes = next_minute(wall_ms) - next_minute(slot->entry.until_ms);
    if (age_minutes > LIMIT_OFFSET_HISTORY_SHARE_MS / MINUTE_MS) {
        return slot;
    }
    return container_of(fair_share_victim(&history->shares), struct slot, share);
}

void offset_history_add(struct offset_history *history, const struct overwrite *overwrite)
{
    if (next_minute(overwrite->old_ms) >= next_minute(overwrite->new_ms)) {
        return;
    }
    struct slot *slot = choose_slot(history, overwrite->new_ms);
    uint64_t oldest_first = UINT64_MAX - history->added;
    fair_share_set(&history->shares, &slot->share, overwrite->group->account, 1, oldest_first);
    history->added++;
    slot->entry = (struct offset_history_entry){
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
            &history->blocks[i / BLOCK_OFFSETS][i % BLOCK_OFFSETS].entry;
        bool was_current = entry->from_ms <= wall_ms && wall_ms < entry->until_ms;
        if (entry->group == group && was_current) {
            *at = i + 1;
            return entry;
        }
    }
    return NULL;
}
