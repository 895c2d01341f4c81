/* Derives a group's rebalance history (state/group/rebalance_history.h) from the records being
 * applied. The history thus needs no log entries of its own, and is complete across a failover.
 *
 * Changes that occur before a rebalance has its generation or target assignment are part of it; a
 * later change starts the next rebalance. [group] must come from state_edit_group(). */
#ifndef SERVER_CORE_STATE_APPLY_REBALANCE_TRACKER_H
#define SERVER_CORE_STATE_APPLY_REBALANCE_TRACKER_H

#include "server/core/state/consumer/consumer_edit.h"

/* Call this before a change that needs a rebalance. [member] may be NULL. */
void rebalance_tracker_cause(struct state *state,
                             struct group *group,
                             int8_t cause,
                             const struct member_state *member);
/* The same for a member that joins or changes; [reason] is that of its JoinGroup, or null. */
void rebalance_tracker_member(struct state *state,
                              struct group *group,
                              int8_t cause,
                              const struct member_state *member,
                              struct span reason);
/* Call this before members are removed. Workers that complete a graceful shutdown start no
 * rebalance, since they did when they announced it. */
void rebalance_tracker_removal(struct state *state,
                               struct group *group,
                               int8_t cause,
                               const uint64_t *members,
                               int32_t count);
/* Call this after members of a consumer group were removed, and its epoch was raised. */
void rebalance_tracker_removed(struct state *state, struct group *group);
/* Call this before a classic group gets the members of [next]. */
void rebalance_tracker_generation(struct state *state,
                                  struct group *group,
                                  const struct group *next,
                                  const struct record_generation *record);
/* Call this before a reconciliation step of a consumer group member. */
void rebalance_tracker_step(struct state *state,
                            struct group *group,
                            const struct member *member,
                            const struct consumer_step *step);
/* Call this after a change that may have planned or ended the rebalance. */
void rebalance_tracker_progress(struct state *state, struct group *group);

#endif
