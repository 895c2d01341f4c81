/* Limits of metadata sync. Those of the stored metadata are LIMIT_KAFKA_* in core/limits.h. */
#ifndef SERVER_GATEWAY_METADATA_LIMITS_H
#define SERVER_GATEWAY_METADATA_LIMITS_H

enum {
    METADATA_SYNC_HIDDEN_MAX = 1000,   /* hidden topics listed; others are only counted */
    METADATA_SYNC_PROBE_MAX = 1000,    /* missing topics per probe */
    METADATA_SYNC_QUERY_PARTS = 10000, /* partitions per log end query */
    METADATA_SYNC_QUERY_TOPICS = 1000, /* topics per log end query */

    /* A trigger causes up to this many refreshes, since a broker's metadata may be stale. The delay
     * after one without changes grows fourfold within these bounds. */
    METADATA_SYNC_EARLY_REFRESHES = 4,
    METADATA_SYNC_DELAY_MIN_MS = 10,
    METADATA_SYNC_DELAY_MAX_MS = 1000,

    METADATA_SYNC_MISSES = 2,                 /* consecutive absences until a broker is unlisted */
    METADATA_SYNC_SLOT_KEPT_MS = 3600000,     /* slot retention of an unlisted broker */
    METADATA_SYNC_REGISTRATION_GAP_MS = 3000, /* between two reports of unserved brokers */
    METADATA_SYNC_ENDS_WANTED_MS = 60000,     /* a follower polls log ends this long after a read */
    METADATA_SYNC_FRESH_ROUNDS = 3            /* missed rounds until a log end is stale */
};

#endif
