#include "server/admin/health/backlog.h"

#include <string.h>

#include "rpc/base/minmax.h"
#include "rpc/base/soft_ensure.h"

/* Keeps an extrapolated age within the range of int64_t. */
static const double AGE_MAX_MS = 1e15;

static void drop(struct backlog *backlog, int32_t at)
{
    backlog->count--;
    memmove(backlog->ends + at, backlog->ends + at + 1,
            (size_t)(backlog->count - at) * sizeof *backlog->ends);
}

/* When the line through both points reaches [offset]. */
static double time_of(struct backlog_point from, struct backlog_point to, int64_t offset)
{
    double rise = (double)(to.offset - from.offset);
    double share = rise > 0 ? (double)(offset - from.offset) / rise : 0;
    return (double)from.ms + share * (double)(to.ms - from.ms);
}

/* The error that dropping an inner point would cause. */
static double error_ms(const struct backlog *backlog, int32_t at)
{
    struct backlog_point before = backlog->ends[at - 1];
    struct backlog_point after = backlog->ends[at + 1];
    if (before.offset == after.offset) {
        return 0;
    }
    double error = time_of(before, after, backlog->ends[at].offset) - (double)backlog->ends[at].ms;
    return max(error, -error);
}

/* Drops the inner point that its neighbors predict best. */
static void make_room(struct backlog *backlog)
{
    int32_t best = 1;
    for (int32_t i = 2; i < backlog->count - 1; i++) {
        if (error_ms(backlog, i) < error_ms(backlog, best)) {
            best = i;
        }
    }
    drop(backlog, best);
}

/* Updates the trend at the end of each window, and begins the next one. */
static void follow_trend(struct backlog *backlog,
                         int64_t position,
                         struct backlog_point end,
                         int64_t window_ms)
{
    int64_t lag = end.offset - position;
    backlog->low = min(backlog->low, lag);
    int64_t processed = position - backlog->window.offset;

    /* A window lasts until the position has moved, so an outage or a sleep is a single one. */
    bool is_window_over = end.ms - backlog->window.ms >= window_ms && processed > 0;
    if (backlog->count == 1 || processed < 0) {
        /* The history is new, or the shard was rewound. There is nothing to compare with. */
        backlog->trend = 0;
        backlog->previous_low = 0;
    } else if (is_window_over) {
        /* A gain of less than a tenth of the throughput may be due to the sampling. */
        bool has_gained = backlog->previous_low - backlog->low > processed / 10;
        backlog->trend = has_gained ? BACKLOG_CATCHING_UP : max(backlog->trend, 0) + 1;
        backlog->previous_low = backlog->low;
    } else {
        return;
    }
    backlog->window = (struct backlog_point){position, end.ms};
    backlog->low = lag;
}

void backlog_add(struct backlog *backlog,
                 int64_t position,
                 struct backlog_point end,
                 int64_t window_ms)
{
    if (!soft_ensure(backlog->count < BACKLOG_POINTS)) {
        return;
    }

    /* An end that a worker reports may fall, but interpolation needs ascending offsets. */
    for (int32_t i = 0; i < backlog->count; i++) {
        backlog->ends[i].offset = min(backlog->ends[i].offset, end.offset);
    }
    backlog->ends[backlog->count++] = end;

    /* Of the points that the position has passed, only the last is still needed. */
    while (backlog->count > 1 && backlog->ends[1].offset <= position) {
        drop(backlog, 0);
    }
    if (backlog->count == BACKLOG_POINTS) {
        make_room(backlog);
    }

    follow_trend(backlog, position, end, window_ms);
    /* A shard that is less than a window behind has no need to catch up. */
    if (backlog_age_ms(backlog, position) < window_ms) {
        backlog->trend = min(backlog->trend, 0);
    }
}

int64_t backlog_age_ms(const struct backlog *backlog, int64_t position)
{
    if (!soft_ensure(backlog->count > 0)) {
        return -1;
    }
    struct backlog_point last = backlog->ends[backlog->count - 1];

    /* Use the two points around the position. Before the history, use its average rate. */
    struct backlog_point from = backlog->ends[0];
    struct backlog_point to = last;
    for (int32_t i = 0; i < backlog->count && backlog->ends[i].offset <= position; i++) {
        from = backlog->ends[i];
        to = backlog->ends[min(i + 1, backlog->count - 1)];
    }
    return (int64_t)min((double)last.ms - time_of(from, to, position), AGE_MAX_MS);
}
