/* A reference-counted copy of all topic names, shared by the regex matching jobs of all groups. A
 * complete copy is immutable, so any thread may read it. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_TOPIC_NAMES_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_TOPIC_NAMES_H

#include "rpc/base/arena.h"
#include "server/core/request/coordinator_private.h"

/* Number of buckets into which group accounts (state/usage.h) are hashed. */
enum { TOPIC_NAMES_CLIENTS = 251 };

struct topic_names {
    /* At the start of the copy. It has all topics of that version, except those deleted since. */
    uint64_t topics_version;
    struct span *names;
    uint64_t *topics; /* topic.id of each name, ascending */
    int32_t count;

    int32_t cap;       /* equal to [count] once it is complete */
    uint64_t at;       /* cursor for state_next_topic() */
    int64_t copied_ms; /* when the last batch was copied */
    int32_t users;     /* references: jobs and the coordinator */
    int32_t jobs[TOPIC_NAMES_CLIENTS];
    struct arena arena;
};

/* Returns a copy at [topics_version] or later, which the caller must release. On NULL, retry
 * shortly with the same version: LIMIT_SCAN_BATCH names are copied per millisecond, and no copy
 * starts while LIMIT_TOPIC_NAME_COPIES older ones are in use. The jobs of one [account] share one
 * copy, so a single client's slow jobs cannot occupy all slots. */
struct topic_names *topic_names_acquire(struct coordinator *c,
                                        uint64_t account,
                                        uint64_t topics_version);
/* Whether jobs of the account use a copy. It cannot get a newer one until they finish. */
bool topic_names_in_use(const struct coordinator *c, uint64_t account);
/* Accepts NULL. */
void topic_names_release(struct topic_names *topic_names, uint64_t account);
/* Releases the coordinator's own references. */
void topic_names_close_all(struct coordinator *c);

#endif
