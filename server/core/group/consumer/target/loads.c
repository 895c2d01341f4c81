#include "server/core/group/consumer/target/loads.h"

#include "rpc/base/memory.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/limits.h"

_Static_assert(LIMIT_LOAD_MEMORY_MS < LIMIT_SHARD_REST_MS, "a new shard inherits no load");

void loads_close(struct loads *loads)
{
    loads_expire(loads, INT64_MAX);
    sorted_array_close(&loads->topics);
}

static struct topic_loads *edit_topic(struct loads *loads,
                                      const struct topic *topic,
                                      int64_t now_ms)
{
    struct topic_loads *of = sorted_array_find(&loads->topics, topic->id);
    if (of == NULL) {
        of = memory_new(sizeof *of);
        sorted_array_put(&loads->topics, topic->id, of);
    }
    of->kept_until_ms = now_ms + LIMIT_LOAD_MEMORY_MS;
    return of;
}

struct shard_load *loads_edit(struct loads *loads,
                              const struct topic *topic,
                              int32_t partition,
                              int64_t now_ms)
{
    return sparse_edit(&edit_topic(loads, topic, now_ms)->shards, sizeof(struct shard_load),
                       partition);
}

void loads_smooth(struct shard_load *shard, double load, int64_t half_life_ms, int64_t now_ms)
{
    int64_t known_until_ms = now_ms + LIMIT_LOAD_MEMORY_MS;
    double age = (double)(known_until_ms - shard->known_until_ms) / (double)half_life_ms;
    /* This is 2 to the power of -age, within 1 % up to one half-life. */
    double kept = shard->known_until_ms > now_ms ? 1 / (1 + age * (0.69 + 0.31 * age)) : 0;
    shard->load = (float)(kept * (double)shard->load + (1 - kept) * load);
    shard->known_until_ms = known_until_ms;
}

void loads_set_lag(struct loads *loads,
                   const struct topic *topic,
                   int32_t partition,
                   struct shard_lag lag)
{
    struct topic_loads *of = edit_topic(loads, topic, lag.reported_ms);
    *(struct shard_lag *)sparse_edit(&of->lags, sizeof lag, partition) = lag;
}

int64_t loads_lag_of(const struct group_slot *slot,
                     uint64_t topic,
                     int32_t partition,
                     int64_t now_ms)
{
    if (slot->runtime == NULL || slot->runtime->consumer == NULL ||
        slot->committed->consumer == NULL) {
        return -1;
    }
    const struct topic_loads *of =
        sorted_array_find(&slot->runtime->consumer->balance.loads.topics, topic);
    const struct shard_lag *lag =
        of == NULL ? NULL : sparse_find(&of->lags, sizeof *lag, partition);
    if (lag == NULL || now_ms - lag->reported_ms >= LIMIT_LOAD_MEMORY_MS) {
        return -1;
    }
    const struct assigned_range *range = consumer_assigned_range(slot->committed, topic, partition);
    return range != NULL && range->owner_epoch == lag->owner_epoch ? lag->offsets : -1;
}

static void drop(struct loads *loads, uint64_t topic, struct topic_loads *of)
{
    sorted_array_remove(&loads->topics, topic);
    sparse_close(&of->shards);
    sparse_close(&of->lags);
    free(of);
}

void loads_expire(struct loads *loads, int64_t now_ms)
{
    uint64_t at = 0;
    for (struct topic_loads *of; (of = sorted_array_next(&loads->topics, &at)) != NULL;) {
        if (of->kept_until_ms <= now_ms) {
            drop(loads, at - 1, of);
        }
    }
}

void loads_keep_only(struct loads *loads, const uint64_t *topics, int32_t count)
{
    uint64_t at = 0;
    for (struct topic_loads *of; (of = sorted_array_next(&loads->topics, &at)) != NULL;) {
        if (ids_find(topics, count, at - 1) < 0) {
            drop(loads, at - 1, of);
        }
    }
}
