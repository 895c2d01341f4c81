/* Compares a whole list (sync_list.h) with its topic, and decides what a sync must change. The
 * rules are in docs/reference/shards.md, and R26 (names). */
#ifndef SERVER_CORE_TOPICS_SYNC_PLAN_H
#define SERVER_CORE_TOPICS_SYNC_PLAN_H

#include "server/core/topics/sync_list.h"

struct sync_shards {
    struct span *names;
    struct shard_declaration *declarations; /* one for each name, or NULL */
    struct shard_requirement *requirements; /* the same */
    int32_t count;
};

/* The steps of a sync, in the order in which they are applied. */
enum sync_step {
    /* First, or a new shard could take the number of a deleted stream shard that is listed again.
     * That one would then be created and read a second time. */
    SYNC_RELIST,
    /* New shards, and those whose declarations or requirements are new. Parents come first. */
    SYNC_DECLARE,
    /* Last, so that an interrupted sync has stopped nothing whose successor is missing. */
    SYNC_UNLIST,
    SYNC_STEPS
};

struct sync_plan {
    struct sync_shards steps[SYNC_STEPS];
    struct sync_shards created;  /* the new ones among those of SYNC_DECLARE */
    struct sync_shards deferred; /* their names belong to shards that are being deleted */
};

/* Fills [plan] in the request's arena, and yields. It does not point into the state. Errors:
 * INVALID_REQUEST if a stream shard exists with other parents; INVALID_UPDATE_VERSION unless the
 * topic has the request's version throughout. */
struct request_error sync_plan_make(struct coordinator *c,
                                    struct request *req,
                                    const struct sync_list *list,
                                    struct sync_plan *plan);

#endif
