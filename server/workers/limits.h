/* Fixed limits of the workers' port. Other limits are configuration keys (workers.*). */
#ifndef SERVER_WORKERS_LIMITS_H
#define SERVER_WORKERS_LIMITS_H

enum {
    /* Maximum wait of a watch. HTTP proxies commonly time out after 60 s. */
    WORKERS_WAIT_MS = 25000,
    /* Minimum wait, which limits a watcher to ten responses per second. */
    WORKERS_WATCH_PAUSE_MS = 100,
    /* A node that lags by more election timeouts responds to lookups and watches with 503. An
     * election, even with a few split votes, takes less. */
    WORKERS_STALE_ELECTIONS = 10,
    /* Cached ownership changes per group, and their total size in all groups. A watcher that is
     * further behind gets a full response. */
    WORKERS_CHANGES = 10000,
    WORKERS_CHANGES_BYTES = 32 << 20,
    /* With long names, eviction starts at this size instead. */
    WORKERS_GROUP_BYTES = 1 << 20,
    /* Bytes cached per log entry, in all groups. Each change counts WORKERS_CHANGE_COST extra
     * bytes. Beyond this, watchers get full responses. */
    WORKERS_ENTRY_BYTES = 512 << 10,
    WORKERS_CHANGE_COST = 24,
    /* Owners responses built concurrently. Further ones are queued round-robin by group. */
    WORKERS_LISTINGS = 8,
    /* Topics of a group that are checked after a topic deletion. Watchers of a group with more get
     * a full response after any deletion. */
    WORKERS_SEARCHED_TOPICS = 200,
    /* How many unused watch caches are kept, and for how long. */
    WORKERS_IDLE_GROUPS = 1000,
    WORKERS_IDLE_MS = 300000,
};

#endif
