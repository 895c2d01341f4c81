/* What the files of this folder share. */
#ifndef SERVER_GATEWAY_OFFSETS_ERRANDS_H
#define SERVER_GATEWAY_OFFSETS_ERRANDS_H

#include "server/core/facts/state.h"
#include "server/core/gateway/wishes.h"
#include "server/gateway/offsets/limits.h"
#include "server/gateway/offsets/mover.h"
#include "server/gateway/offsets/runner.h"
#include "server/gateway/offsets/ward.h"

struct mover {
    struct server *server;
    struct upstream *upstream;
    struct runners runners;
    struct wards wards;
    struct mover_counters counters;
    struct hints hints;
    struct deadline tick;

    uint64_t term;       /* in which this node leads; 0: it does not */
    uint64_t term_index; /* all entries of earlier leaders are up to here */
    bool knows_all;
    int64_t next_ms[WISH_QUEUES]; /* when the queue's next wish may begin */
    int32_t wishes[WISH_QUEUES], rounds, stragglers, commits; /* runners of each kind */
};

static inline const struct state *errands_state(const struct mover *mover)
{
    return driver_state(&mover->server->driver);
}

/* The runner's group, good until it pauses; NULL: there is none. */
static inline const struct group *errands_group(const struct runner *r)
{
    const struct group_slot *slot = state_group(errands_state(r->mover), r->ward->name);
    return slot == NULL ? NULL : slot->facts;
}

/* The same; NULL also if it has not been taken over. */
static inline const struct group *errands_taken(const struct runner *r)
{
    const struct group *group = errands_group(r);
    return group != NULL && group_move_of(group)->stage == MOVE_TAKEN ? group : NULL;
}

/* The runner of each errand below holds the lock of its ward. False: it has failed. */

/* Makes the group's offsets of Kafka's topics those that Kafka has. */
bool import_group(struct runner *r, bool takes);
/* Deletes the group at Kafka, and leaves it MOVE_COPIED if either side had it. */
bool import_to_erase(struct runner *r);

enum mirror_scope {
    MIRROR_OWED,
    MIRROR_ALL,   /* writes the other offsets again, too */
    MIRROR_FORCED /* what is owed, even over somebody else's higher offsets */
};
bool mirror_write(struct runner *r, enum mirror_scope scope);

/* Releases the group if it has gone home. If not, [repairs] has its copy renewed. */
bool visit_group(struct runner *r, bool repairs);
/* Gives the group back, unless it is in use or has changed after [index]. */
bool visit_release(struct runner *r, int64_t index, bool deletes);

enum learn_scope {
    LEARN_PENDING, /* offsets whose transactions were open when last seen */
    LEARN_KAFKAS   /* also those that earlier transactions have committed */
};
bool learn_offsets(struct runner *r, enum learn_scope scope);

/* mover_commit() for a mover that knows whether it leads. */
void txn_begin(struct mover *mover, struct call *call, mover_done *done);

/* These run as long as the term, without a ward. The first finds the groups that an earlier leader
 * has left work for, and then has each audited in its turn. The second looks for members at Kafka.
 * The third keeps counters.lag_ms. */
void sweep_groups(struct runner *r);
void sweep_kafka(struct runner *r);
void sweep_lags(struct runner *r);

#endif
