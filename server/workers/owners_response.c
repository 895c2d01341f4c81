#include "server/workers/owners_response.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/key_hash.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/request/access.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/http/json/json_writer.h"
#include "server/http/limits.h"
#include "server/server.h"
#include "server/system/tasks/lazy_free.h"
#include "server/workers/limits.h"
#include "server/workers/owner.h"

enum {
    LINE_STEPS = 16, /* for each line, and one more per STEP_BYTES of it */
    STEP_BYTES = 16,
    ATTEMPTS = 5, /* to collect a listing before the changes that it needs are evicted */
    KEPT = 64,    /* finished listings, for reuse */
};

/* The JSON of one shard. It is replaced if the owner changes while the listing is collected. */
struct line {
    struct span shard;
    struct span text; /* empty: the shard is left out */
    STAILQ_ENTRY(line) link;
};

/* ---- The task ---- */

/* Brings the listing's share of the port's memory up to date. It may have grown or shrunk. */
static void charge(void *data)
{
    struct owners_response *listing = data;
    size_t bytes = listing->arena.held + listing->text.len + listing->topics.len;
    listing->all->bytes += bytes - listing->charged_bytes;
    listing->all->port->queued_bytes += bytes - listing->charged_bytes;
    listing->charged_bytes = bytes;
}

/* Returns false at the memory limit, after trying to make room. Small responses are exempt. */
static bool check_memory(struct owners_response *listing)
{
    struct owners_responses *all = listing->all;
    size_t max = all->port->options.queued_bytes_max / 2;
    charge(listing);
    if (all->bytes > max) {
        owners_response_expire(all);
    }
    if (all->bytes > max && listing->charged_bytes > HTTP_CHUNK_BYTES) {
        listing->phase = LISTING_TOO_LARGE;
    }
    return listing->phase != LISTING_TOO_LARGE;
}

static bool is_of_shard(const void *line, const void *shard)
{
    return span_equal(((const struct line *)line)->shard, *(const struct span *)shard);
}

/* The table of shards also has a line for each topic, whose key ends with the slash. */
static void add_topic(struct owners_response *listing, struct span shard)
{
    const uint8_t *slash = memchr(shard.data, '/', shard.len);
    struct span topic = span_of(shard.data, (size_t)(slash - shard.data) + 1);
    if (table_find(&listing->by_shard, key_hash(topic), is_of_shard, &topic) == NULL) {
        struct line *line = arena_alloc(&listing->arena, sizeof *line);
        line->shard = topic;
        table_put(&listing->by_shard, key_hash(topic), line);
        buf_append(&listing->topics, topic.data, topic.len);
    }
}

/* [shard] must be in listing->arena. */
static void update_line(struct owners_response *listing, struct span shard, struct yield *yield)
{
    struct line *line = table_find(&listing->by_shard, key_hash(shard), is_of_shard, &shard);
    if (line == NULL) {
        line = arena_alloc(&listing->arena, sizeof *line);
        line->shard = shard;
        table_put(&listing->by_shard, key_hash(shard), line);
        STAILQ_INSERT_TAIL(&listing->lines, line, link);
        if (access_is_on(driver_access(&listing->all->port->env.server->driver))) {
            add_topic(listing, shard);
        }
    }

    /* The listing's text is not needed yet, and serves as scratch space. */
    struct buf *text = &listing->text;
    bool has_owner = owner_write(text, listing->cache->all->state, listing->cache->group, shard);
    if (!has_owner && !listing->is_whole) {
        /* A delta must tell the client to forget the previous owner. */
        json_writer_name(text, shard);
        json_writer_text(text, SPAN_NULL);
    }
    line->text = arena_copy(&listing->arena, buf_span(text));
    text->len = 0;
    yield_steps(yield, LINE_STEPS + (int64_t)line->text.len / STEP_BYTES);
}

static void add_topic_lines(struct owners_response *listing, uint64_t id, struct yield *yield)
{
    const struct state *state = listing->cache->all->state;
    for (int32_t partition = 0;; partition++) {
        if (!check_memory(listing)) {
            return;
        }
        yield_steps(yield, 1);

        const struct group *group = owner_group(state, listing->cache->group);
        const struct topic *topic = state_topic_by_id(state, id);
        bool is_deleted = group == NULL || topic == NULL;
        if (is_deleted || partition >= topic->partitions_count) {
            return;
        }
        if (consumer_owner(group, id, partition) != NULL) {
            struct span shard =
                shard_id_write(&listing->arena, (struct shard_id){topic, partition});
            update_line(listing, shard, yield);
        }
    }
}

/* Adds a line for each owned shard. It stops at the memory limit, which the caller must check. */
static void add_all_lines(struct owners_response *listing, struct yield *yield)
{
    const struct group *group = owner_group(listing->cache->all->state, listing->cache->group);
    if (group == NULL) {
        return;
    }
    size_t count;
    const uint64_t *topics =
        consumer_owners_topics(group->consumer->owners, &listing->arena, &count);
    for (size_t i = 0; i < count; i++) {
        add_topic_lines(listing, topics[i], yield);
    }
}

/* Updates the line of each shard that has changed from the cache's offset [from] on, including
 * those that change meanwhile. The result is that of collect(). */
static bool replay_changes(struct owners_response *listing, uint64_t from, struct yield *yield)
{
    struct watch_cache *cache = listing->cache;
    struct watch_cache_cursor cursor = {.change = from};
    for (;;) {
        watch_cache_update(cache);
        if (!check_memory(listing)) {
            return false;
        }
        if (cursor.change < cache->first_offset) {
            return false; /* evicted during a yield */
        }
        if (cursor.change == watch_cache_end(cache)) {
            return true;
        }

        struct span shard = watch_cache_read(cache, &cursor, listing->since, &listing->arena);
        if (!span_is_null(shard)) {
            update_line(listing, shard, yield);
        }
        yield_steps(yield, 1);
    }
}

/* Returns true if the lines show the cache's current version. Returns false if needed changes were
 * evicted from the cache, or at the memory limit, which also sets LISTING_TOO_LARGE. */
static bool collect(struct owners_response *listing, struct yield *yield)
{
    struct watch_cache *cache = listing->cache;
    watch_cache_update(cache);
    listing->topics.len = 0;
    listing->is_whole = listing->since == 0 || listing->since < cache->floor;
    if (!listing->is_whole) {
        return replay_changes(listing, cache->first_offset, yield);
    }

    /* The scan yields, so the changes since its start are replayed on top of it. */
    uint64_t scan_start = watch_cache_end(cache);
    add_all_lines(listing, yield);
    return replay_changes(listing, scan_start, yield);
}

static void drop_lines(struct owners_response *listing)
{
    lazy_free_arena(&listing->all->port->env.server->loop, &listing->arena);
    table_close(&listing->by_shard);
    listing->by_shard = (struct table){0};
    STAILQ_INIT(&listing->lines);
    charge(listing);
}

static void work(void *data, struct yield *yield)
{
    struct owners_response *listing = data;
    struct server *server = listing->all->port->env.server;
    for (int attempt = 1;; attempt++) {
        if (collect(listing, yield)) {
            break;
        }
        if (attempt == ATTEMPTS || listing->phase == LISTING_TOO_LARGE) {
            return;
        }
        drop_lines(listing);
    }
    if (server->stop_phase != STOP_RUNNING) { /* the log may be gone */
        return;
    }

    /* Nothing has yielded since the last change was replayed, so the lines have this version. */
    listing->phase = LISTING_WRITING;
    listing->version = listing->cache->version;
    listing->current_ms = driver_now_ms(&server->driver) - raftlog_lag_ms(server->driver.log);

    json_writer_begin_object(&listing->text);
    for (struct line *line = STAILQ_FIRST(&listing->lines); line != NULL;
         line = STAILQ_NEXT(line, link)) {
        if (line->text.len > 0) {
            json_writer_separate(&listing->text);
            buf_append(&listing->text, line->text.data, line->text.len);
        }
        yield_step(yield, line->text.len);
    }
    buf_append(&listing->text, "}}\n", 3); /* ends the owners, and the whole response */
    listing->phase = LISTING_READY;
}

/* ---- Sharing ---- */

static uint64_t hash_of(const struct owners_response *listing)
{
    return key_hash_pair((uintptr_t)listing->cache, listing->since);
}

static bool has_same_key(const void *item, const void *key)
{
    const struct owners_response *a = item;
    const struct owners_response *b = key;
    return a->cache == b->cache && a->since == b->since;
}

static void stop_sharing(struct owners_response *listing)
{
    if (listing->is_shared) {
        table_remove(&listing->all->shared, hash_of(listing), listing);
        listing->is_shared = false;
    }
}

static void keep_only(struct owners_responses *all, size_t count)
{
    for (; all->kept_count > count; all->kept_count--) {
        struct owners_response *oldest = STAILQ_FIRST(&all->kept);
        STAILQ_REMOVE_HEAD(&all->kept, link);
        owners_response_release(oldest);
    }
}

static void on_task_done(void *data, bool is_whole);

static void start_tasks(struct owners_responses *all)
{
    static const struct task_kind making = {work, charge, on_task_done};
    while (all->tasks_count < WORKERS_LISTINGS && !STAILQ_EMPTY(&all->round_robin)) {
        struct watch_cache *cache = STAILQ_FIRST(&all->round_robin);
        struct owners_response *listing = STAILQ_FIRST(&cache->queued);
        STAILQ_REMOVE_HEAD(&all->round_robin, round_robin_link);
        STAILQ_REMOVE_HEAD(&cache->queued, link);
        if (!STAILQ_EMPTY(&cache->queued)) {
            STAILQ_INSERT_TAIL(&all->round_robin, cache, round_robin_link);
        }
        scheduler_add(&all->port->env.server->dispatch.scheduler, &making, listing);
        all->tasks_count++;
    }
}

/* The task's reference passes to the [kept] list. */
static void on_task_done(void *data, bool is_whole)
{
    struct owners_response *listing = data;
    struct owners_responses *all = listing->all;
    (void)is_whole;
    drop_lines(listing);
    if (listing->phase < LISTING_READY) {
        listing->phase = LISTING_ABORTED; /* the task has given up, or was cancelled */
    }
    if (listing->phase != LISTING_READY) {
        stop_sharing(listing); /* so that the next request tries again */
    }
    all->done(listing);

    keep_only(all, KEPT - 1);
    STAILQ_INSERT_TAIL(&all->kept, listing, link);
    all->kept_count++;
    all->tasks_count--;
    start_tasks(all);
}

struct owners_response *owners_response_acquire(struct owners_responses *all,
                                                struct watch_cache *cache,
                                                uint64_t since)
{
    /* All clients that are too far behind for a delta share the full listing. */
    struct owners_response wanted = {
        .all = all, .cache = cache, .since = since < cache->floor ? 0 : since};
    struct owners_response *listing =
        table_find(&all->shared, hash_of(&wanted), has_same_key, &wanted);
    if (listing != NULL) {
        /* One that is still collecting will include all changes so far. */
        if (listing->phase == LISTING_COLLECTING || listing->version == cache->version) {
            listing->users++;
            return listing;
        }
        stop_sharing(listing); /* it is outdated, and serves only its present users */
    }

    listing = memory_alloc(sizeof *listing);
    *listing = wanted;
    listing->users = 2; /* the caller and the task */
    listing->is_shared = true;
    watch_cache_acquire(cache->all, cache->group); /* its own reference to [cache] */
    arena_init(&listing->arena, SIZE_MAX);
    TAILQ_INIT(&listing->waiting);
    STAILQ_INIT(&listing->lines);
    table_put(&all->shared, hash_of(listing), listing);

    if (STAILQ_EMPTY(&cache->queued)) {
        STAILQ_INSERT_TAIL(&all->round_robin, cache, round_robin_link);
    }
    STAILQ_INSERT_TAIL(&cache->queued, listing, link);
    start_tasks(all);
    all->port->counters.listings++;
    return listing;
}

void owners_response_release(struct owners_response *listing)
{
    struct server *server = listing->all->port->env.server;
    listing->users--;
    if (listing->users == 0) {
        stop_sharing(listing);
        lazy_free_buf(&server->loop, &listing->text);
        lazy_free_buf(&server->loop, &listing->topics);
        charge(listing);
        watch_cache_release(listing->cache, driver_now_ms(&server->driver));
        free(listing);
    }
}

void owners_response_init_all(struct owners_responses *all,
                              struct port *port,
                              void (*done)(struct owners_response *listing))
{
    *all = (struct owners_responses){.port = port, .done = done};
    STAILQ_INIT(&all->round_robin);
    STAILQ_INIT(&all->kept);
}

void owners_response_expire(struct owners_responses *all)
{
    keep_only(all, 0);
}

void owners_response_close_all(struct owners_responses *all)
{
    owners_response_expire(all);
    ensure(all->bytes == 0);
    table_close(&all->shared);
}
