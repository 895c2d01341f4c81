/* A per-group cache of recent ownership changes, with the watchers that wait for the next one. Only
 * groups whose owners were requested from this node have a cache.
 *
 * A version is the epoch of a batch in the log (owner_epoch_of_batch()). A group's version is that
 * of its last ownership change, and is equal on all nodes. A group without one, such as a missing
 * group, gets the version at which its cache was created. So versions do not decrease when a group
 * is deleted and recreated.
 *
 * Deleting a topic changes no group, but removes its shards from the owners. A group that still
 * holds some therefore gets the version of the last deletion, lazily in watch_cache_update(). */
#ifndef SERVER_WORKERS_WATCH_CACHE_H
#define SERVER_WORKERS_WATCH_CACHE_H

#include <sys/queue.h>

#include "server/core/containers/fair_share.h"
#include "server/core/containers/table.h"
#include "server/core/state/state.h"

TAILQ_HEAD(watchers, watcher);

struct watch_cache {
    struct watch_caches *all;
    struct span group;
    uint64_t version;
    uint64_t floor;    /* all changes after this version are cached */
    uint64_t deletion; /* watch_caches.deletion at the last update */

    /* Each change has a version, and one named shard or a range of numbered ones. Offsets count
     * bytes since the cache was created. */
    struct buf changes;
    struct fair_share_holder share; /* of WORKERS_CHANGES_BYTES */
    uint64_t first_offset;
    size_t older_bytes;     /* size of the changes that are evicted next */
    uint64_t older_version; /* version of the last of them */
    int32_t newer_count;    /* shards in the remaining changes */

    struct watchers waiting;
    STAILQ_HEAD(, owners_response) queued;      /* responses that have no task yet */
    STAILQ_ENTRY(watch_cache) round_robin_link; /* linked while [queued] is not empty */
    int64_t users;
    int64_t idle_since_ms;
    TAILQ_ENTRY(watch_cache) link;
};

/* These may be called while a record is applied. */
struct watch_cache_events {
    void (*changed)(struct watch_cache *cache);
    void (*moved)(struct watch_caches *all);         /* owners changed in any group, cached or
                                                      * not */
    void (*topic_deleted)(struct watch_caches *all); /* any cache may need an update */
};

struct watch_caches {
    const struct state *state;
    struct watch_cache_events events;
    uint64_t deletion; /* version of the last topic deletion or installed snapshot */
    struct table by_group;
    TAILQ_HEAD(, watch_cache) used;
    TAILQ_HEAD(, watch_cache) idle; /* the oldest first */
    size_t idle_count;
    struct fair_share changes_bytes;
    uint64_t entry;     /* version of the last change */
    size_t entry_bytes; /* what that entry has used of WORKERS_ENTRY_BYTES */
};

/* Returns an observer, which the caller must register with [state]. */
struct owners_observer watch_cache_init_all(struct watch_caches *all,
                                            const struct state *state,
                                            struct watch_cache_events events);
/* Frees the caches that have been idle since [ms] or earlier. */
void watch_cache_expire(struct watch_caches *all, int64_t ms);
void watch_cache_close_all(struct watch_caches *all);

/* Finds or creates the group's cache, and takes a reference to it. */
struct watch_cache *watch_cache_acquire(struct watch_caches *all, struct span group);
void watch_cache_release(struct watch_cache *cache, int64_t now_ms);

/* Takes account of deleted topics. Call this before the version or the changes are read. */
void watch_cache_update(struct watch_cache *cache);
/* The offset after the last change. */
uint64_t watch_cache_end(const struct watch_cache *cache);

struct watch_cache_cursor {
    uint64_t change; /* an offset from first_offset up to, but not including, the end */
    int32_t shard;   /* how many of its shards have been read */
};
/* Returns the shard id at [*cursor], allocated in the arena, and advances. A change at or before
 * version [since] is skipped entirely, and the result is null. */
struct span watch_cache_read(const struct watch_cache *cache,
                             struct watch_cache_cursor *cursor,
                             uint64_t since,
                             struct arena *arena);

#endif
