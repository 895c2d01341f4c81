/* The wall clock that a leader stamps batches with (R19, wall clock): never far from the median of
 * a majority's clocks, and trusted for expiry only while a majority is known and agrees. Each node
 * first filters jumps out of its own system clock.
 *
 * Pure: clocks come in. */
#ifndef RAFTLOG_WALL_CLOCK_H
#define RAFTLOG_WALL_CLOCK_H

#include <stddef.h>
#include <stdint.h>

enum {
    WALL_CLOCK_SKEW_MS_MAX = 60000,   /* between a timestamp and the median */
    WALL_CLOCK_STEP_MS_MAX = 60000,   /* a larger change of the system clock is a jump */
    WALL_CLOCK_HOLD_MS_MAX = 3600000, /* for which a jump is ignored */
    WALL_CLOCK_SPREAD_MS_MAX = 60000, /* within which a majority must agree */
    WALL_CLOCK_STALE_MS = 10000,      /* older measurements do not count */
    WALL_CLOCK_NODES_MAX = 32
};

/* One node's system clock, without short-lived jumps. Stamps never go back, so a jump that reached
 * the log could not be undone. A jump is therefore ignored until it has lasted as long as it is
 * large, or WALL_CLOCK_HOLD_MS_MAX. An offset is a wall clock minus the monotonic clock. */
struct wall_clock_filter {
    int64_t offset_ms;      /* the last one that was accepted */
    int64_t accepted_at_ms; /* when that was, by the monotonic clock */
    /* The lowest offset ever accepted. Expiry uses it, so no jump makes anything older. */
    int64_t lowest_offset_ms;
};

void wall_clock_filter_init(struct wall_clock_filter *filter,
                            int64_t system_ms,
                            int64_t monotonic_ms);
/* Call about once a second. Returns the size of the jump that is being ignored, or 0. */
int64_t wall_clock_filter_update(struct wall_clock_filter *filter,
                                 int64_t system_ms,
                                 int64_t monotonic_ms);
/* Returns [system_ms], or what it would be without the jump that is being ignored. */
int64_t wall_clock_filter_read_ms(const struct wall_clock_filter *filter,
                                  int64_t system_ms,
                                  int64_t monotonic_ms);

struct wall_clock {
    size_t nodes_count;                       /* of the cluster */
    size_t known_count;                       /* nodes whose clocks are known, this one included */
    int64_t offsets_ms[WALL_CLOCK_NODES_MAX]; /* their clocks minus ours, sorted */
};

/* Starts with our own clock. */
void wall_clock_init(struct wall_clock *clock, size_t nodes_count);
void wall_clock_add(struct wall_clock *clock, int64_t offset_ms);

bool wall_clock_has_majority(const struct wall_clock *clock);

/* The median of all known clocks, minus ours. If two are in the middle, the lower one counts. */
int64_t wall_clock_median_ms(const struct wall_clock *clock);

/* Whether the clocks of a majority are known and agree, and ours is not far from the median. */
bool wall_clock_is_trusted(const struct wall_clock *clock);

/* The timestamp for a batch that is submitted now. [now_ms]: our clock. [last_ms]: the timestamp of
 * the batch before it, or 0; [since_ms]: for how long this node has known that. Without the clocks
 * of a majority time continues from [last_ms] as fast as the monotonic clock does, since ours may
 * be days ahead. */
int64_t wall_clock_stamp_ms(const struct wall_clock *clock,
                            int64_t now_ms,
                            int64_t last_ms,
                            int64_t since_ms);

#endif
