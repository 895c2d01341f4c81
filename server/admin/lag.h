/* Computes the consumer lag of a group in one partition. */
#ifndef SERVER_ADMIN_LAG_H
#define SERVER_ADMIN_LAG_H

#include <stdbool.h>
#include <stdint.h>

struct group_slot;
struct health;
struct offset_row;
struct server;
struct topic;

/* Each number is -1 if it is not known. */
struct lag {
    int64_t committed;
    int64_t start;   /* only of Kafka's topics */
    int64_t end;     /* lag_end() */
    int64_t offsets; /* from [committed] to [end], unless [is_reported] */
    /* A worker can commit the time of its last record as metadata: "ts=<ms since 1970>". This is
     * the time since then, or else the health monitor's estimate. It is 0 without a lag. */
    int64_t time_ms;
    int64_t commit_age_ms;
    bool is_reported; /* by the worker that owns the shard, and not outdated */
};

/* Whether the shard is known to have records, processed or not. */
static inline bool lag_has_records(const struct lag *lag)
{
    return lag->end > 0 && lag->end > lag->start;
}

/* The end offset last reported, or recently fetched from Kafka; -1 if unknown. */
int64_t lag_end(const struct server *server, const struct topic *topic, int32_t partition);

/* Adds a lag to a total, which saturates. The result is unknown only if both are. */
int64_t lag_sum(int64_t total, int64_t lag);

/* [row] is NULL if the group has no offset there. */
struct lag lag_of(const struct health *health,
                  const struct group_slot *slot,
                  const struct topic *topic,
                  int32_t partition,
                  const struct offset_row *row,
                  int64_t wall_ms);

#endif
