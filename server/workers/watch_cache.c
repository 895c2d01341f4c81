#include "server/workers/watch_cache.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/base/reader.h"
#include "server/core/containers/key_hash.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "server/core/state/topic/shard_names.h"
#include "server/workers/limits.h"
#include "server/workers/owner.h"

/* ---- Changes ---- */

uint64_t watch_cache_end(const struct watch_cache *cache)
{
    return cache->first_offset + cache->changes.len;
}

/* A change begins with its version, its topic's name and a count of numbered shards. The number of
 * the first shard follows. If the count is 0, the name of one shard follows instead. */
struct span watch_cache_read(const struct watch_cache *cache,
                             struct watch_cache_cursor *cursor,
                             uint64_t since,
                             struct arena *arena)
{
    size_t at = cursor->change - cache->first_offset;
    struct reader reader = reader_of(span_of(cache->changes.data + at, cache->changes.len - at));
    uint64_t version = reader_uvarint(&reader);
    struct span topic = reader_span(&reader);
    int32_t count = (int32_t)reader_uvarint(&reader);
    struct shard_digits digits;
    struct span name;
    if (count == 0) {
        name = reader_span(&reader);
    } else {
        int32_t first = (int32_t)reader_uvarint(&reader);
        name = shard_names_number(first + cursor->shard, &digits);
    }

    struct watch_cache_cursor next = {.change = watch_cache_end(cache) - reader_left(&reader)};
    if (version <= since) {
        *cursor = next;
        return SPAN_NULL;
    }

    cursor->shard++;
    if (cursor->shard >= count) {
        *cursor = next;
    }
    return shard_id_join(arena, topic, name);
}

/* Invalidates all cursors, including one at the end. */
static void evict_all(struct watch_cache *cache)
{
    cache->floor = cache->version;
    cache->first_offset = watch_cache_end(cache) + 1;
    fair_share_remove(&cache->all->changes_bytes, &cache->share);
    buf_close(&cache->changes);
    cache->older_bytes = 0;
    cache->older_version = cache->version;
    cache->newer_count = 0;
}

/* The changes are kept in two generations, so that eviction need not parse them. This drops the
 * older one, and the newer one takes its place. */
static void evict_older(struct watch_cache *cache)
{
    struct buf *changes = &cache->changes;
    cache->floor = cache->older_version;
    cache->first_offset += cache->older_bytes;
    changes->len -= cache->older_bytes;
    memmove(changes->data, changes->data + cache->older_bytes, changes->len);
    cache->older_bytes = changes->len;
    cache->older_version = cache->version;
    cache->newer_count = 0;
}

/* Appends a prefix of [range] and returns its length. A shard's name is copied, because its
 * partition number may be reused. */
static int32_t append_change(struct watch_cache *cache,
                             const struct topic *topic,
                             struct range range)
{
    struct buf *changes = &cache->changes;
    size_t before = changes->len;
    int32_t left = topic->labels != NULL ? 1 : WORKERS_CHANGES - cache->newer_count;
    int32_t count = min(range.count, left);
    buf_put_uvarint(changes, cache->version);
    buf_put_span(changes, topic->name);
    if (topic->labels != NULL) {
        buf_put_uvarint(changes, 0);
        buf_put_span(changes, shard_names_label(topic, range.first).name);
    } else {
        buf_put_uvarint(changes, (uint64_t)count);
        buf_put_uvarint(changes, (uint64_t)range.first);
    }

    cache->all->entry_bytes += changes->len - before + WORKERS_CHANGE_COST;
    cache->newer_count += count;
    if (cache->newer_count == WORKERS_CHANGES ||
        changes->len - cache->older_bytes >= WORKERS_GROUP_BYTES) {
        evict_older(cache);
    }
    return count;
}

/* Returns false if the changed shards are unknown, cannot be named, or exceed a limit. The cache
 * may then be incomplete, so the caller must evict everything. */
static bool append_ranges(struct watch_cache *cache, const struct range *ranges, size_t count)
{
    if (count == 0 || ranges_partitions(ranges, (int32_t)count) > WORKERS_CHANGES) {
        return false;
    }
    for (const struct range *range = ranges; range < ranges + count; range++) {
        const struct topic *topic = state_topic_by_id(cache->all->state, range->topic);
        if (topic == NULL || range->first + range->count > topic->partitions_count) {
            return false;
        }
        struct range rest = *range;
        while (rest.count > 0) {
            if (cache->all->entry_bytes >= WORKERS_ENTRY_BYTES) {
                return false;
            }
            int32_t appended = append_change(cache, topic, rest);
            rest.first += appended;
            rest.count -= appended;
        }
    }
    return true;
}

/* Counts the cache's new size. Beyond the limit, empties the largest account's largest caches. */
static void charge(struct watch_cache *cache, uint64_t account)
{
    struct fair_share *bytes = &cache->all->changes_bytes;
    fair_share_set(bytes, &cache->share, account, (int32_t)cache->changes.len, cache->changes.len);
    while (bytes->used > WORKERS_CHANGES_BYTES) {
        evict_all(container_of(fair_share_victim(bytes), struct watch_cache, share));
    }
}

/* Takes the version from the state, and forgets all changes. */
static void reset(struct watch_cache *cache)
{
    const struct state *state = cache->all->state;
    const struct group *group = owner_group(state, cache->group);
    uint64_t version = group == NULL ? 0 : group->consumer->owners_version;
    if (version == 0) {
        version = owner_epoch_of_batch(state_totals(state));
    }
    /* A restore counts as a change of each group: the old cluster went on after its backup. */
    cache->version = max(version, state_totals(state)->epoch_base);
    evict_all(cache);
}

static bool may_hold_deleted_topic(const struct watch_cache *cache)
{
    const struct group *group = owner_group(cache->all->state, cache->group);
    if (group == NULL) {
        return false;
    }

    uint64_t topic = 0;
    int count = 0;
    while ((topic = consumer_owners_next_topic(group->consumer->owners, topic)) != 0) {
        /* This search cannot yield, so it assumes the worst of a group with many topics. */
        count++;
        if (count > WORKERS_SEARCHED_TOPICS ||
            state_topic_by_id(cache->all->state, topic) == NULL) {
            return true;
        }
    }
    return false;
}

void watch_cache_update(struct watch_cache *cache)
{
    uint64_t deletion = cache->all->deletion;
    if (cache->deletion != deletion && may_hold_deleted_topic(cache)) {
        cache->version = max(cache->version, deletion);
        evict_all(cache);
        cache->all->events.changed(cache);
    }
    cache->deletion = deletion;
}

/* ---- All caches ---- */

static bool is_of_group(const void *cache, const void *group)
{
    return span_equal(((const struct watch_cache *)cache)->group, *(const struct span *)group);
}

static struct watch_cache *find(const struct watch_caches *all, struct span group)
{
    return table_find(&all->by_group, key_hash(group), is_of_group, &group);
}

/* A snapshot has replaced the state, so any owner may have changed, and any topic may be gone. */
static void reset_all(struct watch_caches *all)
{
    all->deletion = owner_epoch_of_batch(state_totals(all->state));
    watch_cache_expire(all, INT64_MAX);
    for (struct watch_cache *cache = TAILQ_FIRST(&all->used); cache != NULL;
         cache = TAILQ_NEXT(cache, link)) {
        reset(cache);
        all->events.changed(cache);
    }
}

static void on_changed(void *ctx,
                       const struct group *group,
                       const struct range *ranges,
                       size_t count)
{
    struct watch_caches *all = ctx;
    all->events.moved(all);
    if (group == NULL) {
        reset_all(all);
        return;
    }

    struct watch_cache *cache = find(all, group->name);
    if (cache == NULL) {
        return;
    }

    cache->version = owner_epoch_of_batch(state_totals(all->state));
    if (all->entry != cache->version) {
        /* Each log entry has its own budget, which all groups share. */
        all->entry = cache->version;
        all->entry_bytes = 0;
    }
    if (!append_ranges(cache, ranges, count)) {
        evict_all(cache); /* its watchers get a full listing */
    }
    charge(cache, group->account);
    all->events.changed(cache);
}

static void on_topic_deleted(void *ctx)
{
    struct watch_caches *all = ctx;
    all->deletion = owner_epoch_of_batch(state_totals(all->state));
    all->events.topic_deleted(all);
}

struct owners_observer watch_cache_init_all(struct watch_caches *all,
                                            const struct state *state,
                                            struct watch_cache_events events)
{
    *all = (struct watch_caches){
        .state = state, .events = events, .deletion = owner_epoch_of_batch(state_totals(state))};
    TAILQ_INIT(&all->used);
    TAILQ_INIT(&all->idle);
    return (struct owners_observer){on_changed, on_topic_deleted, all};
}

void watch_cache_expire(struct watch_caches *all, int64_t ms)
{
    struct watch_cache *next = TAILQ_FIRST(&all->idle);
    while (next != NULL) {
        struct watch_cache *cache = next;
        bool has_expired = cache->idle_since_ms <= ms;
        if (!has_expired && all->idle_count <= WORKERS_IDLE_GROUPS) {
            break; /* the rest have been idle for less time */
        }
        next = TAILQ_NEXT(cache, link);
        TAILQ_REMOVE(&all->idle, cache, link);
        all->idle_count--;
        table_remove(&all->by_group, key_hash(cache->group), cache);
        evict_all(cache);
        free(cache);
    }
}

void watch_cache_close_all(struct watch_caches *all)
{
    watch_cache_expire(all, INT64_MAX);
    ensure(TAILQ_EMPTY(&all->used) && all->changes_bytes.used == 0);
    table_close(&all->by_group);
}

struct watch_cache *watch_cache_acquire(struct watch_caches *all, struct span group)
{
    struct watch_cache *cache = find(all, group);
    if (cache == NULL) {
        /* The group's name follows the struct in the same allocation. */
        cache = memory_alloc(sizeof *cache + group.len);
        *cache = (struct watch_cache){.all = all, .group = span_of(cache + 1, group.len)};
        memcpy(cache + 1, group.data, group.len);
        TAILQ_INIT(&cache->waiting);
        STAILQ_INIT(&cache->queued);
        table_put(&all->by_group, key_hash(group), cache);
        reset(cache);
    } else if (cache->users == 0) {
        TAILQ_REMOVE(&all->idle, cache, link);
        all->idle_count--;
    }

    cache->users++;
    if (cache->users == 1) {
        TAILQ_INSERT_TAIL(&all->used, cache, link);
    }
    return cache;
}

void watch_cache_release(struct watch_cache *cache, int64_t now_ms)
{
    struct watch_caches *all = cache->all;
    cache->users--;
    if (cache->users == 0) {
        cache->idle_since_ms = now_ms;
        TAILQ_REMOVE(&all->used, cache, link);
        TAILQ_INSERT_TAIL(&all->idle, cache, link);
        all->idle_count++;
        watch_cache_expire(all, now_ms - WORKERS_IDLE_MS);
    }
}
