#include "server/core/group/consumer/target/loads.h"

#include "rpc/base/memory.h"
#include "server/core/containers/ids.h"
#include "server/core/limits.h"

_Static_assert(LIMIT_LOAD_MEMORY_MS < LIMIT_SHARD_REST_MS, "a new shard inherits no load");

void loads_close(struct loads *loads)
{
    loads_expire(loads, INT64_MAX);
    sorted_array_close(&loads->topics);
}

struct shard_load *loads_edit(struct loads *loads,
                              const struct topic *topic,
                              int32_t partition,
                              int64_t now_ms)
{
    struct topic_loads *of = sorted_array_find(&loads->topics, topic->id);
    if (of == NULL) {
        of = memory_new(sizeof *of);
        sorted_array_put(&loads->topics, topic->id, of);
    }
    of->kept_until_ms = now_ms + LIMIT_LOAD_MEMORY_MS;
    return sparse_edit(&of->shards, sizeof(struct shard_load), partition);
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

void loads_expire(struct loads *loads, int64_t now_ms)
{
    uint64_t at = 0;
    for (struct topic_loads *of; (of = sorted_array_next(&loads->topics, &at)) != NULL;) {
        if (of->kept_until_ms <= now_ms) {
            sorted_array_remove(&loads->topics, at - 1);
            sparse_close(&of->shards);
            free(of);
        }
    }
}

void loads_keep_only(struct loads *loads, const uint64_t *topics, int32_t count)
{
    uint64_t at = 0;
    for (struct topic_loads *of; (of = sorted_array_next(&loads->topics, &at)) != NULL;) {
        if (ids_find(topics, count, at - 1) < 0) {
            sorted_array_remove(&loads->topics, at - 1);
            sparse_close(&of->shards);
            free(of);
        }
    }
}
