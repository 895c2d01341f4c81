#include "server/core/group/consumer/target/loads.h"

#include "rpc/base/memory.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/limits.h"
#include "server/core/state/topic/lineage.h"

static_assert(LIMIT_LOAD_MEMORY_MS < LIMIT_SHARD_REST_MS, "a new shard inherits no load");

/* ---- The limit ---- */

static void drop(struct coordinator *c,
                 struct loads *loads,
                 uint64_t topic,
                 struct topic_loads *entry)
{
    int32_t count = 1 + entry->shards.count;
    sparse_close(&entry->shards);
    for (enum lag_unit unit = 0; unit < LAG_UNITS; unit++) {
        count += entry->lags[unit].count;
        sparse_close(&entry->lags[unit]);
    }
    sorted_array_remove(&loads->topics, topic);
    free(entry);
    fair_share_shrink(&c->shard_reports, &loads->share, count);
}

/* Returns false if the topic has no report left. */
static bool remove_report(struct topic_loads *entry)
{
    for (enum lag_unit unit = 0; unit < LAG_UNITS; unit++) {
        if (entry->lags[unit].count > 0) {
            sparse_remove_last(&entry->lags[unit], sizeof(struct shard_lag));
            return true;
        }
    }
    if (entry->shards.count > 0) {
        sparse_remove_last(&entry->shards, sizeof(struct shard_load));
        return true;
    }
    return false;
}

/* Gives one entry to another group. */
static void evict(void *ctx, struct fair_share_holder *holder, int32_t count)
{
    (void)count;
    struct coordinator *c = ctx;
    struct loads *loads = container_of(holder, struct loads, share);
    uint64_t at = 0;
    struct topic_loads *entry = sorted_array_next(&loads->topics, &at);
    c->counters.limit_shard_reports++;
    if (remove_report(entry)) {
        fair_share_shrink(&c->shard_reports, holder, 1);
    } else {
        drop(c, loads, at - 1, entry); /* the cursor is just past the key */
    }
}

static bool reserve_entry(struct coordinator *c, struct group_runtime *runtime)
{
    struct fair_share_demand demand = {
        .account = runtime->slot->committed->account,
        .count = 1,
        .limit = LIMIT_SHARD_REPORTS,
        .evict = evict,
        .ctx = c,
    };
    if (fair_share_grow(&c->shard_reports, &runtime->consumer->balance.loads.share, demand) == 0) {
        c->counters.limit_shard_reports++;
        return false;
    }
    return true;
}

/* Finds or creates the topic's entry. NULL: the limit is reached. */
static struct topic_loads *edit_topic(struct coordinator *c,
                                      struct group_runtime *runtime,
                                      const struct topic *topic)
{
    struct loads *loads = &runtime->consumer->balance.loads;
    struct topic_loads *entry = sorted_array_find(&loads->topics, topic->id);
    if (entry == NULL) {
        if (!reserve_entry(c, runtime)) {
            return NULL;
        }
        entry = memory_new(sizeof *entry);
        sorted_array_put(&loads->topics, topic->id, entry);
    }
    entry->kept_until_ms = c->now_ms + LIMIT_LOAD_MEMORY_MS;
    return entry;
}

/* The same for a shard's entry, of [size] bytes, among a topic's [reports]. */
static void *edit_report(struct coordinator *c,
                         struct group_runtime *runtime,
                         struct sparse *reports,
                         size_t size,
                         int32_t partition)
{
    void *report = sparse_find(reports, size, partition);
    if (report != NULL) {
        return report;
    }
    if (!reserve_entry(c, runtime)) {
        return NULL;
    }
    return sparse_add(reports, size, partition);
}

/* ---- Reports ---- */

struct shard_load *loads_edit(struct coordinator *c,
                              struct group_runtime *runtime,
                              const struct topic *topic,
                              int32_t partition)
{
    struct topic_loads *entry = edit_topic(c, runtime, topic);
    if (entry == NULL) {
        return NULL;
    }
    return edit_report(c, runtime, &entry->shards, sizeof(struct shard_load), partition);
}

void loads_smooth(struct shard_load *shard, double load, int64_t half_life_ms, int64_t now_ms)
{
    int64_t known_until_ms = now_ms + LIMIT_LOAD_MEMORY_MS;
    double kept = 0; /* the weight of the old average */
    if (shard->known_until_ms > now_ms) {
        double age = (double)(known_until_ms - shard->known_until_ms) / (double)half_life_ms;
        /* This is 2 to the power of -age, within 1 % up to one half-life. */
        kept = 1 / (1 + age * (0.69 + 0.31 * age));
    }
    shard->load = (float)(kept * (double)shard->load + (1 - kept) * load);
    shard->known_until_ms = known_until_ms;
}

static void confirm(struct shard_lag *lag,
                    const struct topic *topic,
                    int32_t partition,
                    int64_t now_ms)
{
    lag->current_ms = now_ms;
    lag->changed_ms = now_ms;
    lag->end = lineage_shard(topic, partition)->end;
}

void loads_set_lag(struct coordinator *c,
                   struct group_runtime *runtime,
                   const struct topic *topic,
                   int32_t partition,
                   enum lag_unit unit,
                   struct shard_lag lag)
{
    struct topic_loads *entry = edit_topic(c, runtime, topic);
    if (entry == NULL) {
        return;
    }
    struct shard_lag *stored = edit_report(c, runtime, &entry->lags[unit], sizeof lag, partition);
    if (stored == NULL) {
        return;
    }

    bool is_repeated = stored->owner_epoch == lag.owner_epoch && stored->value == lag.value;
    if (!is_repeated) {
        *stored = lag;
        confirm(stored, topic, partition, lag.reported_ms);
        return;
    }

    stored->reported_ms = lag.reported_ms;
    stored->seeks = lag.seeks;
    stored->is_failing = lag.is_failing;
    if (!lag.is_failing) {
        stored->current_ms = lag.reported_ms;
    }
}

void loads_confirm_lag(struct loads *loads,
                       const struct topic *topic,
                       int32_t partition,
                       int64_t now_ms)
{
    struct topic_loads *entry = sorted_array_find(&loads->topics, topic->id);
    if (entry == NULL) {
        return;
    }
    for (enum lag_unit unit = 0; unit < LAG_UNITS; unit++) {
        struct shard_lag *lag = sparse_find(&entry->lags[unit], sizeof *lag, partition);
        if (lag != NULL) {
            confirm(lag, topic, partition, now_ms);
        }
    }
}

const struct shard_lag *loads_lag_of(const struct group_slot *slot,
                                     uint64_t topic,
                                     int32_t partition,
                                     enum lag_unit unit,
                                     int64_t now_ms)
{
    bool has_runtime = slot->runtime != NULL && slot->runtime->consumer != NULL;
    if (!has_runtime || slot->committed->consumer == NULL) {
        return NULL;
    }

    const struct topic_loads *entry =
        sorted_array_find(&slot->runtime->consumer->balance.loads.topics, topic);
    if (entry == NULL) {
        return NULL;
    }

    const struct shard_lag *lag = sparse_find(&entry->lags[unit], sizeof *lag, partition);
    if (lag == NULL) {
        return NULL;
    }
    bool has_expired = now_ms - lag->reported_ms >= LIMIT_LOAD_MEMORY_MS;
    return has_expired ? NULL : lag;
}

/* ---- Expiry ---- */

void loads_close(struct coordinator *c, struct loads *loads)
{
    loads_expire(c, loads, INT64_MAX);
    sorted_array_close(&loads->topics);
}

void loads_expire(struct coordinator *c, struct loads *loads, int64_t now_ms)
{
    uint64_t at = 0;
    for (struct topic_loads *entry; (entry = sorted_array_next(&loads->topics, &at)) != NULL;) {
        uint64_t topic = at - 1; /* the cursor is just past the key */
        if (entry->kept_until_ms <= now_ms) {
            drop(c, loads, topic, entry);
        }
    }
}

void loads_keep_only(struct coordinator *c,
                     struct loads *loads,
                     const uint64_t *topics,
                     int32_t count)
{
    uint64_t at = 0;
    for (struct topic_loads *entry; (entry = sorted_array_next(&loads->topics, &at)) != NULL;) {
        uint64_t topic = at - 1;
        if (ids_find(topics, count, topic) < 0) {
            drop(c, loads, topic, entry);
        }
    }
}
