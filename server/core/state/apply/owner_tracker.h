/* Derives a group's owner history (state/group/owner_history.h) from the records being applied.
 * [group] must come from state_edit_group(). These do nothing unless the history is recording. */
#ifndef SERVER_CORE_STATE_APPLY_OWNER_TRACKER_H
#define SERVER_CORE_STATE_APPLY_OWNER_TRACKER_H

#include "server/core/state/consumer/consumer_edit.h"

/* Call this before a reconciliation step of the member, and after consumer_step_compare(). */
void owner_tracker_step(struct state *state,
                        struct group *group,
                        const struct member *member,
                        const struct consumer_step *step);
/* Call this before the member loses all its shards. */
void owner_tracker_release_all(struct state *state,
                               struct group *group,
                               const struct member *member,
                               int8_t cause);
/* Call this before the members with these ids are removed. */
void owner_tracker_removal(struct state *state,
                           struct group *group,
                           int8_t cause,
                           const uint64_t *members,
                           int32_t count);
/* Call this after a classic group has become a consumer group. */
void owner_tracker_upgraded(struct state *state, struct group *group);

#endif
