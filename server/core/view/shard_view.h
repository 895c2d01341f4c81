/* What the leader knows about a group's shards beyond the replicated state: the reports of their
 * owners, and the crashes that it has seen.
 *
 * Like all views, these functions change nothing, never yield, and accept any group on any node. A
 * follower finds nothing. [topic] is a topic.id, times are on the coordinator's monotonic clock,
 * and spans are valid until the caller yields. */
#ifndef SERVER_CORE_VIEW_SHARD_VIEW_H
#define SERVER_CORE_VIEW_SHARD_VIEW_H

#include <stdint.h>

#include "rpc/base/span.h"

struct group_slot;

/* ---- Reports of workers ---- */

struct failure_view {
    bool is_failing;   /* if not, the rest is zero */
    int32_t count;     /* consecutive failures */
    int64_t failed_ms; /* when this leader learned of the last one */
    struct span error;
};
/* Under the shard's current owner. */
struct failure_view shard_view_failure(const struct group_slot *slot,
                                       uint64_t topic,
                                       int32_t partition);
/* The same, but a paused shard also has the failure that it had until its pause. */
struct failure_view shard_view_last_failure(const struct group_slot *slot,
                                            uint64_t topic,
                                            int32_t partition);

/* A shard that was moved for its failures, and has not advanced since. */
struct failure_series_view {
    int32_t workers_count; /* on which it has failed at this offset; if 0, the rest is zero */
    int64_t offset;        /* the committed one; -1: none */
    int64_t began_ms;      /* when it was first moved at this offset */
    struct span error;     /* of the last report; a recovery erases it */
};
struct failure_series_view shard_view_failure_series(const struct group_slot *slot,
                                                     uint64_t topic,
                                                     int32_t partition);

struct stall_view {
    bool is_stalled;      /* its current owner reports a hang; if not, the rest is zero */
    int64_t since_ms;     /* the work's last activity */
    struct span location; /* where it hangs; may be empty */
};
struct stall_view shard_view_stall(const struct group_slot *slot,
                                   uint64_t topic,
                                   int32_t partition);

struct lag_view {
    int64_t offsets;    /* as the current owner has reported; if -1, the rest is zero */
    int64_t changed_ms; /* when that number or the shard's offset last changed */
    int64_t end;        /* of the shard at that time; -1: unknown, as in Kafka's topics */
};
struct lag_view shard_view_lag(const struct group_slot *slot,
                               uint64_t topic,
                               int32_t partition,
                               int64_t now_ms);
/* The time lag that a worker has reported, or -1. While the work hangs, keeps failing or has no
 * owner that reports, records may be arriving unread. The result then grows with the clock. */
int64_t shard_view_time_lag_ms(const struct group_slot *slot,
                               uint64_t topic,
                               int32_t partition,
                               int64_t now_ms);
/* Whether the shard has a recent report of its load, which may be 0. */
bool shard_view_has_load(const struct group_slot *slot,
                         uint64_t topic,
                         int32_t partition,
                         int64_t now_ms);
/* The smoothed load, or 0 without a recent report. */
double shard_view_load(const struct group_slot *slot,
                       uint64_t topic,
                       int32_t partition,
                       int64_t now_ms);

/* ---- Placement ---- */

/* Whether a pin keeps the shard on its present owner. */
bool shard_view_is_pinned(const struct group_slot *slot, uint64_t topic, int32_t partition);

/* ---- Crashes ---- */

/* A shard gets a strike when its owner crashes. From the second on, each begins a back-off. */
struct strikes_view {
    int32_t count;
    bool is_backing_off; /* it is withheld from the assignor */
    int64_t until_ms;    /* the end of its last back-off, or its last failure if that is later */
};
struct strikes_view shard_view_strikes(const struct group_slot *slot,
                                       uint64_t topic,
                                       int32_t partition);
/* The lowest topic.id above [after] whose shards may have strikes, or 0. */
uint64_t shard_view_next_topic_with_strikes(const struct group_slot *slot, uint64_t after);

/* ---- Recent failures ---- */

enum { SHARD_VIEW_FORMER_OWNERS = 8 };

/* A shard that was recently reported as failing or hung. It may have recovered or moved since. */
struct failure_history_view {
    uint64_t topic;
    int32_t partition;
    uint64_t owner_epoch; /* of the last failure report */
    struct span error;    /* of that report; a recovery erases it */
    int64_t reported_ms;
    int64_t failed_ms;   /* when the number of failures last increased */
    int64_t interval_ms; /* the longest between consecutive failures */
    /* The member.id of workers that lost it for its failures, the latest first; 0: none. */
    uint64_t former_owners[SHARD_VIEW_FORMER_OWNERS];
};
/* Iterates over these shards. Start with [*cursor] = 0. Returns false at the end. */
bool shard_view_next_history(const struct group_slot *slot,
                             uint64_t *cursor,
                             struct failure_history_view *history);
/* The memory that a whole iteration reads, for the caller's work budget; 0: there is no shard. */
size_t shard_view_history_bytes(const struct group_slot *slot);

#endif
