/* Finds how a member differs from its target, as far as one step needs that (reconcile.h).
 *
 * The caller bounds the runs of each set. They lie in at most LIMIT_STEP_PAGES of the member's
 * pages. Taking the surplus away splits at most LIMIT_STEP_RUNS runs. What it lacks ends where
 * spread_gains() says. */
#ifndef SERVER_CORE_CONSUMER_DIFFERENCE_H
#define SERVER_CORE_CONSUMER_DIFFERENCE_H

#include "rpc/pace.h"
#include "server/core/consumer/reconcile.h"
#include "server/core/consumer/topic_view.h"
#include "server/core/limits.h"

/* A difference holds for as long as these stay. Topics may change meanwhile, as they may between a
 * decision and its record: that gives the group a new epoch, and the member another step. */
struct difference_basis {
    uint64_t group, member;          /* ids */
    uint64_t facts, holding, target; /* the member's hashes */
    int32_t assignment_epoch;
};

struct difference_basis difference_basis_of(const struct group *group, const struct member *member);
bool difference_basis_holds(const struct difference_basis *basis,
                            const struct group *group,
                            const struct member *member);

/* How many runs a comparison may have to read: the member's, and those of its target up to the
 * member's last one. Behind that it only fills a set. O(log runs). */
int32_t difference_count_runs(const struct group *group, const struct member *member);

/* How many runs each of the two sets may have. */
struct difference_room {
    int32_t surplus, lacking;
};
#define DIFFERENCE_ROOM_CONSUMER ((struct difference_room){LIMIT_LOST_RUNS, LIMIT_STEP_RUNS})
#define DIFFERENCE_ROOM_WORKER \
    ((struct difference_room){2 * LIMIT_BEAT_SHARDS, 2 * LIMIT_BEAT_SHARDS})

/* For the member of [view]. The sets are in the arena. */
struct reconcile_difference difference_find(struct topic_view view,
                                            struct difference_room room,
                                            struct arena *arena);
/* The same with pauses. It fills the two sets of [found] anew, as far as they have room. False: the
 * basis has changed during a pause, and [found] means nothing. */
bool difference_find_paced(struct topic_view view,
                           struct reconcile_difference *found,
                           struct pace *pace);

#endif
