/* Back-off for shards whose work fails.
 *
 * A shard gets a strike when its owner crashes. From the second strike on it is a *suspect*, and
 * each strike withholds it from the assignor for a pseudo-random time. The jitter separates a shard
 * that causes crashes from its neighbors. The time grows exponentially with the shard's *excess*,
 * its strikes above the group's median, so it stays short in an outage that crashes all workers.
 *
 * The fault may be the worker's. A worker that keeps crashing returns without shards, so the
 * assignor would give it the same ones again. It has a new id each time, but it is always *young*:
 * its uptime is less than half of the longest in the group (LIMIT_CRASH_YOUNG_MARGIN_MS). So a
 * suspect whose last owner was young goes to a member that is not (placement_avoid.c). A healthy
 * shard runs there until its strikes expire. If that member crashes too, any member may be next.
 * Otherwise a shard that causes crashes would keep taking its neighbors along to the oldest one.
 *
 * Moves for reported failures (failure_move.h) are counted separately. They only delay the next
 * such move, so they never leave a shard without an owner.
 *
 * Strikes are not replicated. They keep the runtime of an empty group alive, so that the crash loop
 * of a single worker is detected too. */
#ifndef SERVER_CORE_GROUP_CONSUMER_FAILURES_STRIKES_H
#define SERVER_CORE_GROUP_CONSUMER_FAILURES_STRIKES_H

#include "server/core/containers/sorted_array.h"
#include "server/core/group/runtime/runtime.h"

struct job;

struct shard_strikes {
    int64_t until_ms; /* the end of its last back-off, or its last failure if that is later */
    int32_t strikes;
    int32_t owner_worked_ms; /* plan_member.worked_ms of the owner that crashed last */
    int8_t excess;
    int8_t moves;        /* for reported failures */
    uint8_t jitter;      /* of its last back-off */
    bool is_backing_off; /* it is withheld */
};

struct strikes {
    struct sorted_array topics;     /* the strikes of all shards of a topic, owned, by topic.id */
    struct fair_share_holder share; /* of LIMIT_CRASH_SHARDS */
    struct deadline sweep;
    int32_t suspects_count;
    int32_t withheld_count; /* the suspects that are backing off */
};

void strikes_init(struct strikes *strikes);
void strikes_close(struct coordinator *c, struct strikes *strikes);

/* Gives a strike to each shard that the member holds, unless the back-off is disabled. */
void strikes_add_crash(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct member *member);
/* Delays the next move of a shard that is moved for its failures, unless the back-off
 * is disabled. */
void strikes_add_move(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct topic *topic,
                      int32_t partition);
/* Ends back-offs and clears strikes. [topic] 0: of all topics; [partition] -1: of all shards.
 * [runtime] may be NULL, or that of a classic group. */
void strikes_reset(struct coordinator *c,
                   struct group_runtime *runtime,
                   uint64_t topic,
                   int32_t partition);
/* Withholds the shards in back-off from the input of a JOB_TARGET. */
void strikes_withhold(const struct strikes *strikes, struct job *job);
/* Whether a suspect is not backing off, so that placement must choose its owner. */
bool strikes_has_assignable_suspects(const struct strikes *strikes);
/* Adds those suspects to job->placement, and the members' uptimes to job->plan. O(members + shards
 * of the topics with strikes), or O(1) if there are none. */
void strikes_list_suspects(const struct group_runtime *runtime, struct job *job);

/* ---- For any group on any node; a follower knows no strikes ---- */

struct shard_strikes strikes_of(const struct group_slot *slot, uint64_t topic, int32_t partition);
/* The lowest topic.id above [after] that may have strikes, or 0. */
uint64_t strikes_next_topic(const struct group_slot *slot, uint64_t after);

#endif
