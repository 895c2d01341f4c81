#include "server/ctl/work/flushes.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/memory.h"

void flushes_close(struct flushes *flushes)
{
    free(flushes->entries);
    *flushes = (struct flushes){0};
}

void flushes_add(struct flushes *flushes, uint64_t report, int64_t offset, const char *error)
{
    if (flushes->entries == nullptr) {
        flushes->entries = memory_new_array(FLUSHES_MAX, sizeof *flushes->entries);
    }
    uint64_t count = 1;
    if (flushes->len == FLUSHES_MAX) {
        flushes->len--;
        count += flushes->entries[flushes->len].count;
    }
    flushes->entries[flushes->len++] =
        (struct flush){.count = count, .report = report, .offset = offset, .error = error};
}

static bool is_waiting(const struct flush *flush, uint64_t saved)
{
    return flush->error == nullptr && flush->report > saved;
}

bool flushes_await_commit(const struct flushes *flushes, uint64_t saved)
{
    for (size_t i = 0; i < flushes->len; i++) {
        if (is_waiting(&flushes->entries[i], saved)) {
            return true;
        }
    }
    return false;
}

void flushes_fail(struct flushes *flushes, uint64_t saved, uint64_t sent, const char *error)
{
    for (size_t i = 0; i < flushes->len; i++) {
        struct flush *flush = &flushes->entries[i];
        if (is_waiting(flush, saved) && flush->report <= sent) {
            flush->error = error;
        }
    }
}

bool flushes_take(struct flushes *flushes, uint64_t saved, struct flush *flush)
{
    struct flush *oldest = flushes->entries;
    if (flushes->len == 0 || is_waiting(oldest, saved)) {
        return false;
    }
    *flush = *oldest;
    oldest->count--;
    if (oldest->count == 0) {
        flushes->len--;
        memmove(oldest, oldest + 1, flushes->len * sizeof *oldest);
    }
    return true;
}
