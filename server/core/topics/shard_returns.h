/* Notices a named shard that keeps leaving its list and returning, for the doctor. That happens
 * when two programs sync different lists into one topic.
 *
 * One shard of a topic is enough to show it, so each topic has at most one *series* of returns.
 * Every node keeps these as it applies the log, so a failover does not restart them. */
#ifndef SERVER_CORE_TOPICS_SHARD_RETURNS_H
#define SERVER_CORE_TOPICS_SHARD_RETURNS_H

#include <stdint.h>

struct shard_returns;

/* Times are on the coordinator's monotonic clock. */
struct return_series {
    uint64_t topic; /* topic.id */
    int32_t partition;
    int64_t count;
    int64_t first_ms;
    int64_t last_ms;
};

struct shard_returns *shard_returns_new(void);
void shard_returns_free(struct shard_returns *returns);

/* Notes that an unlisted shard has become live. */
void shard_returns_add(struct shard_returns *returns,
                       uint64_t topic,
                       int32_t partition,
                       int64_t now_ms);

/* Returns the topic's series, or NULL if it has had no return for LIMIT_RETURN_GAP_MS. */
const struct return_series *shard_returns_find(const struct shard_returns *returns,
                                               uint64_t topic,
                                               int64_t now_ms);

#endif
