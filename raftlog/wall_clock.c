#include "raftlog/wall_clock.h"

#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

void wall_clock_filter_init(struct wall_clock_filter *filter,
                            int64_t system_ms,
                            int64_t monotonic_ms)
{
    filter->offset_ms = system_ms - monotonic_ms;
    filter->lowest_offset_ms = filter->offset_ms;
    filter->accepted_at_ms = monotonic_ms;
}

int64_t wall_clock_filter_read_ms(const struct wall_clock_filter *filter,
                                  int64_t system_ms,
                                  int64_t monotonic_ms)
{
    int64_t expected_ms = monotonic_ms + filter->offset_ms;
    bool has_jumped = llabs(system_ms - expected_ms) > WALL_CLOCK_STEP_MS_MAX;
    return has_jumped ? expected_ms : system_ms;
}

int64_t wall_clock_filter_update(struct wall_clock_filter *filter,
                                 int64_t system_ms,
                                 int64_t monotonic_ms)
{
    int64_t jump_ms = system_ms - wall_clock_filter_read_ms(filter, system_ms, monotonic_ms);
    int64_t lasted_ms = monotonic_ms - filter->accepted_at_ms;
    if (lasted_ms < llabs(jump_ms) && lasted_ms < WALL_CLOCK_HOLD_MS_MAX) {
        return jump_ms;
    }
    filter->offset_ms = system_ms - monotonic_ms;
    filter->accepted_at_ms = monotonic_ms;
    if (filter->offset_ms < filter->lowest_offset_ms) {
        filter->lowest_offset_ms = filter->offset_ms;
    }
    return 0;
}

void wall_clock_init(struct wall_clock *clock, size_t nodes_count)
{
    *clock = (struct wall_clock){.nodes_count = nodes_count, .known_count = 1};
}

void wall_clock_add(struct wall_clock *clock, int64_t offset_ms)
{
    ensure(clock->known_count < WALL_CLOCK_NODES_MAX);
    size_t at = clock->known_count++;
    while (at > 0 && clock->offsets_ms[at - 1] > offset_ms) {
        clock->offsets_ms[at] = clock->offsets_ms[at - 1];
        at--;
    }
    clock->offsets_ms[at] = offset_ms;
}

static size_t majority(const struct wall_clock *clock)
{
    return clock->nodes_count / 2 + 1;
}

bool wall_clock_has_majority(const struct wall_clock *clock)
{
    return clock->known_count >= majority(clock);
}

int64_t wall_clock_median_ms(const struct wall_clock *clock)
{
    /* Of two, the lower is safer: a timestamp that is too high can never be taken back. */
    return clock->offsets_ms[(clock->known_count - 1) / 2];
}

bool wall_clock_is_trusted(const struct wall_clock *clock)
{
    int64_t median_ms = wall_clock_median_ms(clock);
    bool is_ours_off =
        median_ms > WALL_CLOCK_SPREAD_MS_MAX || median_ms < -WALL_CLOCK_SPREAD_MS_MAX;
    if (!wall_clock_has_majority(clock) || is_ours_off) {
        return false;
    }

    /* The offsets are sorted, so it is enough to try each majority of consecutive ones. */
    for (size_t first = 0; first + majority(clock) <= clock->known_count; first++) {
        size_t last = first + majority(clock) - 1;
        if (clock->offsets_ms[last] - clock->offsets_ms[first] <= WALL_CLOCK_SPREAD_MS_MAX) {
            return true;
        }
    }
    return false;
}

int64_t wall_clock_stamp_ms(const struct wall_clock *clock,
                            int64_t now_ms,
                            int64_t last_ms,
                            int64_t since_ms)
{
    int64_t limit_ms = INT64_MAX;
    if (wall_clock_has_majority(clock)) {
        int64_t median_ms = now_ms + wall_clock_median_ms(clock);
        limit_ms = median_ms + WALL_CLOCK_SKEW_MS_MAX;
        if (now_ms < median_ms - WALL_CLOCK_SKEW_MS_MAX) {
            now_ms = median_ms; /* or the next leader would take our commits for old ones */
        }
    } else if (last_ms != 0) {
        limit_ms = last_ms + since_ms;
    }
    int64_t stamp_ms = min(now_ms, limit_ms);
    return max(stamp_ms, last_ms);
}
