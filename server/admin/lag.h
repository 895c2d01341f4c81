/* Computes the consumer lag of a group in one partition. */
#ifndef SERVER_ADMIN_LAG_H
#define SERVER_ADMIN_LAG_H

#include <stdint.h>

#include "server/admin/health/inputs.h"

struct group_slot;
struct health;
struct offset_row;
struct topic;

/* Each number is -1 if it is not known. */
struct lag {
    int64_t committed;
    int64_t start;   /* only of Kafka's topics */
    int64_t end;     /* lag_end() */
    int64_t offsets; /* from [committed] to [end], unless [is_reported] */
    /* The first of these that is known: the time lag that a worker reports; 0 without a lag; the
     * last report plus its age; the age of the commit's metadata "ts=<ms since 1970>"; the age of
     * the commit, if a stream's shard has no reader; the health monitor's estimate. */
    int64_t time_ms;
    int64_t commit_age_ms;
    bool is_reported;      /* by the worker that owns the shard, and not outdated */
    bool is_time_reported; /* [time_ms] is from shard_view_time_lag_ms() */
    bool is_complete;      /* the group has finished the shard, and its end has not grown since */
};

/* Whether the shard is known to have records, processed or not. */
static inline bool lag_has_records(const struct lag *lag)
{
    return lag->end > 0 && lag->end > lag->start;
}

/* The end offset last reported, or recently fetched from Kafka; -1 if unknown. */
int64_t lag_end(const struct health *health, const struct topic *topic, int32_t partition);

/* Adds a lag to a total, which saturates. The result is unknown only if both are. */
int64_t lag_sum(int64_t total, int64_t lag);

/* Adds a shard's time lag to a maximum. The 0 of a complete shard is left out, since it would
 * hide that the time lags of its children are unknown. */
int64_t lag_max_ms(int64_t highest_ms, const struct lag *lag);

/* [row] is NULL if the group has no offset there. */
struct lag lag_of(const struct health *health,
                  const struct group_slot *slot,
                  const struct topic *topic,
                  int32_t partition,
                  const struct offset_row *row,
                  struct health_time time);

#endif
