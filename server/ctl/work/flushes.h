/* The "flush" lines of one run that have no answer yet, the oldest first. */
#ifndef SERVER_CTL_WORK_FLUSHES_H
#define SERVER_CTL_WORK_FLUSHES_H

#include <stddef.h>
#include <stdint.h>

/* Further flushes share the last entry, and so wait for the newest position. */
constexpr size_t FLUSHES_MAX = 16;

struct flush {
    uint64_t count;
    uint64_t report; /* the work_task.reported that has the position */
    int64_t offset;
    const char *error; /* why the position is not stored, or null */
};

/* Initialize with zeros. */
struct flushes {
    struct flush *entries; /* null until the first one, since most runs never flush */
    size_t len;
};

void flushes_close(struct flushes *flushes);
void flushes_add(struct flushes *flushes, uint64_t report, int64_t offset, const char *error);

/* Whether one without an error waits for a report above [saved]. */
bool flushes_await_commit(const struct flushes *flushes, uint64_t saved);

/* Gives the [error] to those that wait for a report above [saved] and up to [sent]. */
void flushes_fail(struct flushes *flushes, uint64_t saved, uint64_t sent, const char *error);

/* Removes the oldest one, if it is stored or has failed. Otherwise returns false. */
[[nodiscard]] bool flushes_take(struct flushes *flushes, uint64_t saved, struct flush *flush);

#endif
