/* Applies a group's rebalance delay, drains, pins, pauses, reservations, requirements, standbys and
 * max_shards to its target assignment (docs/guides/deploys.md). This is the part in the event loop;
 * placement_steps.h has the rules.
 *
 * Placement only chooses targets, so it cannot give a shard two owners. A new leader derives the
 * plan from the target. A group that uses none of these features has no plan. */
#ifndef SERVER_CORE_GROUP_CONSUMER_PLACEMENT_PLACEMENT_H
#define SERVER_CORE_GROUP_CONSUMER_PLACEMENT_PLACEMENT_H

#include "server/core/group/consumer/placement/plan.h"
#include "server/core/group/runtime/runtime.h"

struct job;

struct placement {
    struct placement_plan *plan;     /* of the current target; may be NULL */
    struct placement_plan *proposed; /* of the target in flight; may be NULL */
    struct deadline due;             /* a spare, a draining member or a move stops waiting */
};

void placement_init(struct coordinator *c, struct group_runtime *runtime);
/* Drops the plan and its timer. [placement] remains usable. */
void placement_reset(struct coordinator *c, struct placement *placement);

/* Sets job->placement if the group needs it. O(members + pins). */
void placement_prepare(struct coordinator *c, struct group_runtime *runtime, struct job *job);
void placement_on_target_proposed(struct placement *placement, struct job *job);
void placement_on_target_applied(struct coordinator *c, struct group_runtime *runtime);

/* Works on any node and for any group, but only the leader knows of spares. */
bool placement_is_spare(const struct group_slot *slot, const struct member *member);
/* Whether the member is draining, has no shards and is not retained. It then gets none. */
bool placement_is_drained(const struct group *group, const struct member *member);
/* Whether the member is away, and the target may have left it out. Its return needs a
 * new target. */
bool placement_awaits(const struct group *group, const struct member *member);
/* How many shards may be added to the member's target without running the assignor. */
int32_t placement_room(const struct group_slot *slot, const struct member *member);
/* The shards whose moves wait for the member's warm-up. Valid until the next apply. */
struct range_set placement_incoming(const struct group_runtime *runtime,
                                    const struct member *member);
/* Whether the shard is pinned to this member. */
bool placement_is_pinned(const struct group *group,
                         const struct member *member,
                         uint64_t topic,
                         int32_t partition);
/* The group's max_shards, or INT32_MAX. */
int32_t placement_max_shards(const struct group *group);

#endif
