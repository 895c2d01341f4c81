#include "raftlog/clocks.h"

#include <inttypes.h>
#include <time.h>

#include "raftlog/raftlog_state.h"
#include "raftlog/wall_clock.h"
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"

static int64_t read_ms(clockid_t id)
{
    struct timespec now;
    ensure(clock_gettime(id, &now) == 0);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void raftlog_clocks_init(struct raftlog *log)
{
    wall_clock_filter_init(&log->clock, read_ms(CLOCK_REALTIME), read_ms(CLOCK_MONOTONIC));
}

int64_t raftlog_clocks_now_ms(const struct raftlog *log)
{
    return wall_clock_filter_read_ms(&log->clock, read_ms(CLOCK_REALTIME),
                                     read_ms(CLOCK_MONOTONIC));
}

/* A hello's transit time is unknown, so status responses are preferred. Hellos are still used so
 * that a new leader knows a majority's clocks immediately. */
void raftlog_clocks_on_hello(const struct raftlog *log, struct peer *peer, int64_t wall_ms)
{
    uint64_t now_ms = uv_now(log->loop);
    if (peer->clock_at_ms == 0 || now_ms - peer->clock_at_ms > WALL_CLOCK_STALE_MS) {
        peer->clock_ms = wall_ms;
        peer->clock_at_ms = now_ms;
    }
}

void raftlog_clocks_on_response(const struct raftlog *log,
                                struct peer *peer,
                                int64_t wall_ms,
                                int64_t round_trip_ms)
{
    if (round_trip_ms >= 0 && round_trip_ms < PEER_CONTROL_SILENCE_MS) {
        peer->clock_ms = wall_ms + round_trip_ms / 2;
        peer->clock_at_ms = uv_now(log->loop);
    }
}

/* Fills [clock] with how far ahead of ours each peer's clock is, if that was read recently. */
static void compare(const struct raftlog *log, struct wall_clock *clock)
{
    wall_clock_init(clock, log->peers.count + 1);
    uint64_t now_ms = uv_now(log->loop);
    int64_t wall_ms = raftlog_clocks_now_ms(log);
    for (size_t i = 0; i < log->peers.count; i++) {
        const struct peer *peer = &log->peers.items[i];
        uint64_t age_ms = now_ms - peer->clock_at_ms;
        if (peer->clock_at_ms != 0 && age_ms <= WALL_CLOCK_STALE_MS) {
            wall_clock_add(clock, peer->clock_ms + (int64_t)age_ms - wall_ms);
        }
    }
}

static int64_t next_stamp_ms(struct raftlog *log)
{
    uint64_t now_ms = uv_now(log->loop);
    if (log->fsm.stamp_ms > log->last_stamp_ms) { /* by another leader */
        log->last_stamp_ms = log->fsm.stamp_ms;
        log->last_stamp_at_ms = now_ms;
    }
    struct wall_clock clock;
    compare(log, &clock);
    return wall_clock_stamp_ms(&clock, raftlog_clocks_now_ms(log), log->last_stamp_ms,
                               (int64_t)(now_ms - log->last_stamp_at_ms));
}

int64_t raftlog_clocks_stamp(struct raftlog *log)
{
    log->last_stamp_ms = next_stamp_ms(log);
    log->last_stamp_at_ms = uv_now(log->loop);
    return log->last_stamp_ms;
}

int64_t raftlog_expiry_clock_ms(struct raftlog *log)
{
    struct wall_clock clock;
    compare(log, &clock);
    if (!wall_clock_is_trusted(&clock)) {
        return -1;
    }
    int64_t stamp_ms = next_stamp_ms(log);
    /* Expiry cannot be undone, so it ignores even a forward jump that the timestamps have accepted:
     * R19 (wall clock). */
    int64_t steady_ms = read_ms(CLOCK_MONOTONIC) + log->clock.lowest_offset_ms;
    return min(steady_ms, stamp_ms);
}

static void watch_system_clock(struct raftlog *log)
{
    int64_t jump_ms =
        wall_clock_filter_update(&log->clock, read_ms(CLOCK_REALTIME), read_ms(CLOCK_MONOTONIC));
    if (jump_ms != 0 && !log->has_clock_jumped) {
        report_log(&log->report, RAFTLOG_ERROR,
                   "raftlog_clock_jumped by_ms=%" PRId64
                   ": the system clock is ignored for up to an hour; if it is wrong, set it before "
                   "this node restarts",
                   jump_ms);
    }
    log->has_clock_jumped = jump_ms != 0;
}

void raftlog_clocks_tick(struct raftlog *log)
{
    watch_system_clock(log);
    struct wall_clock clock;
    compare(log, &clock);
    bool is_suspect = wall_clock_has_majority(&clock) && !wall_clock_is_trusted(&clock);
    if (is_suspect == log->is_clock_suspect) {
        return;
    }

    log->is_clock_suspect = is_suspect;
    if (is_suspect) {
        report_log(&log->report, RAFTLOG_ERROR,
                   "raftlog_clocks_disagree known=%zu median_ahead_ms=%" PRId64
                   ": expiry is suspended until the nodes' clocks are synchronized",
                   clock.known_count, wall_clock_median_ms(&clock));
    } else {
        report_log(&log->report, RAFTLOG_INFO,
                   "raftlog_clocks_agree known=%zu median_ahead_ms=%" PRId64, clock.known_count,
                   wall_clock_median_ms(&clock));
    }
}
