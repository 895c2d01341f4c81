#include "server/admin/health/backlog.h"

#include <stdbool.h>
#include <string.h>

#include "rpc/base/minmax.h"

static void drop(struct backlog *b, int32_t at)
{
    memmove(b->ends + at, b->ends + at + 1, (size_t)(--b->count - at) * sizeof *b->ends);
}

/* When the line through both points reaches [offset]. */
static double time_of(struct backlog_point from, struct backlog_point to, int64_t offset)
{
    double rise = (double)(to.offset - from.offset);
    double share = rise > 0 ? (double)(offset - from.offset) / rise : 0;
    return (double)from.ms + share * (double)(to.ms - from.ms);
}

/* The error that dropping an inner point would cause. */
static double error_ms(const struct backlog_point *at)
{
    double error = time_of(at[-1], at[1], at->offset) - (double)at->ms;
    return at[-1].offset == at[1].offset ? 0 : max(error, -error);
}

/* A window lasts until the position has moved, so an outage or a sleep is a single one. */
static void follow_trend(struct backlog *b,
                         int64_t position,
                         struct backlog_point end,
                         int64_t window_ms)
{
    int64_t lag = end.offset - position;
    b->low = min(b->low, lag);
    if (b->count == 1 || position < b->window.offset) {
        b->trend = 0;
        b->previous_low = 0;
    } else if (end.ms - b->window.ms >= window_ms && position > b->window.offset) {
        /* A gain of less than a tenth of the throughput may be due to the sampling. */
        bool has_gained = b->previous_low - b->low > (position - b->window.offset) / 10;
        b->trend = has_gained ? -1 : max(b->trend, 0) + 1;
        b->previous_low = b->low;
    } else {
        return;
    }
    b->window = (struct backlog_point){position, end.ms};
    b->low = lag;
}

void backlog_add(struct backlog *b, int64_t position, struct backlog_point end, int64_t window_ms)
{
    for (int32_t i = 0; i < b->count; i++) {
        b->ends[i].offset = min(b->ends[i].offset, end.offset); /* a reported end may fall */
    }
    b->ends[b->count++] = end;
    while (b->count > 1 && b->ends[1].offset <= position) {
        drop(b, 0);
    }
    if (b->count == BACKLOG_POINTS) {
        int32_t least = 1;
        for (int32_t i = 2; i < b->count - 1; i++) {
            least = error_ms(&b->ends[i]) < error_ms(&b->ends[least]) ? i : least;
        }
        drop(b, least);
    }
    follow_trend(b, position, end, window_ms);
    if (backlog_age_ms(b, position) < window_ms) {
        b->trend = min(b->trend, 0);
    }
}

int64_t backlog_age_ms(const struct backlog *b, int64_t position)
{
    struct backlog_point from = b->ends[0], last = b->ends[b->count - 1], to = last;
    for (int32_t i = 0; i < b->count && b->ends[i].offset <= position; i++) {
        from = b->ends[i];
        to = b->ends[min(i + 1, b->count - 1)];
    }
    return (int64_t)min((double)last.ms - time_of(from, to, position), 1e15);
}
