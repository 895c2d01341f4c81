/* Back-off for shards whose owners crash: the failures (failures.h) that no worker lives to report.
 *
 * Each shard of a crashed member gets a strike. From the second on, it is withheld from the
 * assignor for a pseudo-random time that grows exponentially. The jitter separates the shard that
 * causes the crashes from its neighbors. Strikes are not replicated. They keep the runtime of an
 * empty group alive, so that the crash loop of a single worker is detected too. */
#ifndef SERVER_CORE_GROUP_CONSUMER_CRASHES_H
#define SERVER_CORE_GROUP_CONSUMER_CRASHES_H

#include "server/core/containers/sorted_array.h"
#include "server/core/group/runtime/runtime.h"

struct job;

struct shard_crashes {
    int64_t until_ms; /* the end of its last back-off, or the time of its first strike */
    int32_t strikes;
    bool is_backing_off;
};

struct crashes {
    struct sorted_array topics; /* the strikes of all shards of a topic, owned, by topic.id */
    struct deadline sweep;
    int32_t looping_count; /* shards with more than one strike */
};

void crashes_init(struct crashes *crashes);
void crashes_close(struct coordinator *c, struct crashes *crashes);

/* Gives a strike to each shard that the member holds, unless the back-off is disabled. */
void crashes_strike(struct coordinator *c,
                    struct group_runtime *runtime,
                    const struct member *member);
/* Ends back-offs and clears strikes. [topic] 0: of all topics; [partition] -1: of all shards. */
void crashes_reset(struct coordinator *c,
                   struct group_runtime *runtime,
                   uint64_t topic,
                   int32_t partition);
/* Withholds the shards in back-off from the input of a JOB_TARGET. */
void crashes_withhold(const struct crashes *crashes, struct job *job);

/* ---- For any group on any node; a follower knows no crashes ---- */

struct shard_crashes crashes_of(const struct group_slot *slot, uint64_t topic, int32_t partition);
/* The lowest topic.id above [after] that may have strikes, or 0. */
uint64_t crashes_next_topic(const struct group_slot *slot, uint64_t after);
/* The number of shards with more than one strike. O(1). */
int32_t crashes_count(const struct group_slot *slot);

#endif
