/* Per-shard input for load-based balancing (balance.h): the smoothed load, and whether the shard
 * has moved recently. The reported lag is kept with it, but has no effect on balancing. It is not
 * replicated; a new leader rebuilds it from heartbeats.
 *
 * Reports outlive the ownership of their shards, so the state's size does not bound them. All
 * groups share LIMIT_SHARD_REPORTS instead. A load, a lag in one unit, and a topic each count as
 * one. */
#ifndef SERVER_CORE_GROUP_CONSUMER_TARGET_LOADS_H
#define SERVER_CORE_GROUP_CONSUMER_TARGET_LOADS_H

#include "server/core/containers/fair_share.h"
#include "server/core/containers/sorted_array.h"
#include "server/core/containers/sparse.h"
#include "server/core/state/topic/topic.h"

struct coordinator;
struct group_runtime;
struct group_slot;

/* An idle shard weighs this part of the mean, so that no member collects all idle shards. */
constexpr double LOADS_IDLE_PART = 20;

/* All zero: no load was reported, and the shard may move. */
struct shard_load {
    int64_t known_until_ms; /* LIMIT_LOAD_MEMORY_MS after the last report */
    float load;
    uint32_t pinned_until; /* the first round in which the shard may move for its load again */
};

/* A worker may report a shard's lag in either unit, or in both. */
enum lag_unit { LAG_UNIT_OFFSETS, LAG_UNIT_MS, LAG_UNITS };

struct shard_lag {
    uint64_t owner_epoch;
    int64_t reported_ms;
    int64_t value;
    uint32_t seeks;  /* group_slot.seeks at the report */
    bool is_failing; /* the work keeps failing, so the worker may only repeat an old value */

    /* Set by this module. They let readers tell whether a repeated report is outdated. */
    int64_t current_ms; /* when [value] was last known to be true */
    int64_t changed_ms; /* when [value] or the shard's offset last changed */
    int64_t end;        /* of the shard at that time; -1: unknown */
};

struct topic_loads {
    int64_t kept_until_ms;
    struct sparse shards;          /* struct shard_load, by partition */
    struct sparse lags[LAG_UNITS]; /* struct shard_lag, by partition */
};

/* Zeroed, it is empty. */
struct loads {
    struct sorted_array topics;     /* struct topic_loads, by topic.id */
    struct fair_share_holder share; /* of LIMIT_SHARD_REPORTS */
};

void loads_close(struct coordinator *c, struct loads *loads);
/* Finds or creates a shard's entry, which is valid until the next call. NULL: the limit is
 * reached. */
struct shard_load *loads_edit(struct coordinator *c,
                              struct group_runtime *runtime,
                              const struct topic *topic,
                              int32_t partition);
/* Updates the exponential moving average. A report is weighted by the time since the previous one,
 * so the result does not depend on the reporting rate. */
void loads_smooth(struct shard_load *shard, double load, int64_t half_life_ms, int64_t now_ms);
/* Does nothing for a shard's first report if the limit is reached. */
void loads_set_lag(struct coordinator *c,
                   struct group_runtime *runtime,
                   const struct topic *topic,
                   int32_t partition,
                   enum lag_unit unit,
                   struct shard_lag lag);
/* Notes that the shard's offset advances, which confirms its reported lags, if it has any. */
void loads_confirm_lag(struct loads *loads,
                       const struct topic *topic,
                       int32_t partition,
                       int64_t now_ms);
/* The shard's last reported lag, which may be from a former owner, or NULL. For any group on any
 * node. */
const struct shard_lag *loads_lag_of(const struct group_slot *slot,
                                     uint64_t topic,
                                     int32_t partition,
                                     enum lag_unit unit,
                                     int64_t now_ms);
/* Drops the topics that were not edited for LIMIT_LOAD_MEMORY_MS. */
void loads_expire(struct coordinator *c, struct loads *loads, int64_t now_ms);
/* Drops all topics but those with these ids, which are sorted. */
void loads_keep_only(struct coordinator *c,
                     struct loads *loads,
                     const uint64_t *topics,
                     int32_t count);

#endif
