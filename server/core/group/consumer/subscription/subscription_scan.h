/* Resolves a group's subscriptions to topic ids (job_subscriptions.h), as input for the assignor.
 * It scans LIMIT_SCAN_BATCH names in each loop iteration. The group epoch does not change during a
 * scan. If topics change, the scan finishes and another one follows.
 *
 * Each subscription with both names and a regex needs its own list of the regex's matches, so 32 of
 * them take 50 times the memory that the matches take in the state. If these lists add more than
 * LIMIT_COMBINED_MATCHES topics per member, the group is queued: only one such group at a time may
 * have a scan, or a job built from one. */
#ifndef SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_SUBSCRIPTION_SCAN_H
#define SERVER_CORE_GROUP_CONSUMER_SUBSCRIPTION_SUBSCRIPTION_SCAN_H

#include "server/core/group/consumer/subscription/job_subscriptions.h"
#include "server/core/group/runtime/runtime.h"

struct subscription_scan {
    struct job_subscriptions *subscriptions; /* owned; NULL: no scan is running */
    uint64_t version;                        /* of the group, at the start */
    uint64_t topics_version; /* at the start; 0: the group's assignable shards have changed since */
    uint64_t first_new_topic; /* topics from this id on were created after the start */
    int64_t since_ms;         /* when the group entered the queue */
    int64_t until_ms;         /* when its position in the queue expires */
    bool is_awaited;          /* the scan is still needed after this iteration */
    bool locks_epoch;         /* the scan started in an earlier iteration */

    /* Cursor of the comparison in topic_changes.c. */
    int64_t *missing;        /* per topic: partitions not yet seen in a target; NULL: not started */
    int32_t compared;        /* members */
    int32_t compared_ranges; /* of the next member */
};

/* Starts or continues a scan. Returns NULL if it is incomplete; the group is then rescheduled and
 * the caller retries. The result is valid until subscription_scan_release(), unless the caller
 * takes ownership by clearing [subscriptions]. */
struct job_subscriptions *subscription_scan_continue(struct coordinator *c,
                                                     struct group_runtime *runtime);
/* Keeps the result for another iteration, and reschedules the group. */
void subscription_scan_keep(struct coordinator *c, struct group_runtime *runtime);
/* Frees the scan and unlocks the epoch, unless the scan is still needed. */
void subscription_scan_release(struct coordinator *c, struct group_runtime *runtime);

#endif
