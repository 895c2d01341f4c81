/* Makes the members of a classic group into those of a server-assigned one; see "Old and new
 * consumers in one group" in docs/PROTOCOL.md. This changes no fact: the new members, with their
 * partitions and targets, stand in a rehearsal (facts/rehearsal.h). */
#ifndef SERVER_CORE_APPLY_CONVERSION_H
#define SERVER_CORE_APPLY_CONVERSION_H

#include "server/core/facts/rehearsal.h"

/* [position] will be the ownership epoch of all partitions. */
struct rehearsal *conversion_new(struct state *state,
                                 const struct group *group,
                                 int32_t epoch,
                                 uint64_t position);
/* Whether there is a rehearsal, and a new one would come to the same result. */
bool conversion_holds(const struct rehearsal *rehearsal,
                      const struct state *state,
                      const struct group *group,
                      int32_t epoch,
                      uint64_t position);
/* Takes up to [steps] further steps. Each member needs one for what it is assigned. When all have
 * had that, each needs one for what it has to give up. False: a member cannot be read. */
bool conversion_go_on(struct rehearsal *rehearsal,
                      struct state *state,
                      const struct group *group,
                      uint64_t steps);

#endif
