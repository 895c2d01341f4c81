/* The history of a shard's end while it has a lag. Interpolation gives the age of its oldest
 * unprocessed record, as in kafka-lag-exporter. Offsets are not negative. */
#ifndef SERVER_ADMIN_HEALTH_BACKLOG_H
#define SERVER_ADMIN_HEALTH_BACKLOG_H

#include <stdint.h>

enum { BACKLOG_POINTS = 6 };
enum { BACKLOG_CATCHING_UP = -1 };

struct backlog_point {
    int64_t offset, ms;
};

/* Starts zeroed. */
struct backlog {
    struct backlog_point ends[BACKLOG_POINTS]; /* the oldest first; one is kept free for adding */
    int32_t count;

    /* Batches make the lag rise and fall, so its lows in consecutive windows are compared. */
    int32_t trend;               /* windows in a row without catching up, or BACKLOG_CATCHING_UP */
    struct backlog_point window; /* the position when the present window began */
    int64_t low, previous_low;   /* the lowest lag in this window, and in the one before */
};

/* [position], the next offset to process, is at most the end. */
void backlog_add(struct backlog *backlog,
                 int64_t position,
                 struct backlog_point end,
                 int64_t window_ms);
/* The age of the record at [position] at the last addition. Extrapolates before the history. */
int64_t backlog_age_ms(const struct backlog *backlog, int64_t position);

#endif
