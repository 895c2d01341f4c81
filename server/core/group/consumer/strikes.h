/* Back-off for shards whose work fails.
 *
 * A shard gets a strike when its owner crashes, and when it is moved because its owner reports
 * failures (failure_move.h). From the second strike on, it gets no further owner for a
 * pseudo-random time that grows exponentially: after a move it stays where it is, and after a crash
 * it is withheld from the assignor. The jitter separates a shard that causes crashes from its
 * neighbors. Strikes are not replicated. They keep the runtime of an empty group alive, so that the
 * crash loop of a single worker is detected too. */
#ifndef SERVER_CORE_GROUP_CONSUMER_STRIKES_H
#define SERVER_CORE_GROUP_CONSUMER_STRIKES_H

#include "server/core/containers/sorted_array.h"
#include "server/core/group/runtime/runtime.h"

struct job;

struct shard_strikes {
    int64_t until_ms; /* the end of its last back-off, or its last failure if that is later */
    int32_t strikes;
    bool is_crash_loop;  /* a crash has caused a back-off */
    bool is_backing_off; /* it is withheld */
};

struct strikes {
    struct sorted_array topics; /* the strikes of all shards of a topic, owned, by topic.id */
    struct deadline sweep;
    int32_t withheld_count;
};

void strikes_init(struct strikes *strikes);
void strikes_close(struct coordinator *c, struct strikes *strikes);

/* Gives a strike to each shard that the member holds, unless the back-off is disabled. */
void strikes_add_crash(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct member *member);
/* The same for one shard that is moved away from a worker. */
void strikes_add_move(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct topic *topic,
                      int32_t partition);
/* Ends back-offs and clears strikes. [topic] 0: of all topics; [partition] -1: of all shards. */
void strikes_reset(struct coordinator *c,
                   struct group_runtime *runtime,
                   uint64_t topic,
                   int32_t partition);
/* Withholds the shards in back-off from the input of a JOB_TARGET. */
void strikes_withhold(const struct strikes *strikes, struct job *job);

/* ---- For any group on any node; a follower knows no strikes ---- */

struct shard_strikes strikes_of(const struct group_slot *slot, uint64_t topic, int32_t partition);
/* The lowest topic.id above [after] that may have strikes, or 0. */
uint64_t strikes_next_topic(const struct group_slot *slot, uint64_t after);

#endif
