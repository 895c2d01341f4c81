#include "server/core/topics/shard_returns.h"

#include <stdlib.h>

#include "rpc/base/memory.h"
#include "server/core/limits.h"

struct shard_returns {
    struct return_series series[LIMIT_RETURN_TOPICS];
};

struct shard_returns *shard_returns_new(void)
{
    return memory_new(sizeof(struct shard_returns));
}

void shard_returns_free(struct shard_returns *returns)
{
    free(returns);
}

static bool is_ongoing(const struct return_series *series, int64_t now_ms)
{
    return series->count > 0 && now_ms - series->last_ms <= LIMIT_RETURN_GAP_MS;
}

const struct return_series *shard_returns_find(const struct shard_returns *returns,
                                               uint64_t topic,
                                               int64_t now_ms)
{
    for (int i = 0; i < LIMIT_RETURN_TOPICS; i++) {
        const struct return_series *series = &returns->series[i];
        if (series->topic == topic && is_ongoing(series, now_ms)) {
            return series;
        }
    }
    return NULL;
}

void shard_returns_add(struct shard_returns *returns,
                       uint64_t topic,
                       int32_t partition,
                       int64_t now_ms)
{
    struct return_series *unused = NULL;
    for (int i = 0; i < LIMIT_RETURN_TOPICS; i++) {
        struct return_series *series = &returns->series[i];
        if (!is_ongoing(series, now_ms)) {
            unused = series;
        } else if (series->topic == topic) {
            /* Another shard gets its turn when this one has stopped returning. */
            if (series->partition == partition) {
                series->count++;
                series->last_ms = now_ms;
            }
            return;
        }
    }
    if (unused != NULL) {
        *unused = (struct return_series){.topic = topic,
                                         .partition = partition,
                                         .count = 1,
                                         .first_ms = now_ms,
                                         .last_ms = now_ms};
    }
}
