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
/* Whether there is a rehearsal, and a new one would begin in the same way. */
bool conversion_holds(const struct rehearsal *rehearsal,
                      const struct group *group,
                      int32_t epoch,
                      uint64_t position);
/* Each member needs a step for what it is assigned. When all have had that, each needs one for what
 * it has to give up. If a step fails, the rehearsal has its error. This one takes all steps, with
 * the partitions that exist now. */
void conversion_take_all(struct rehearsal *rehearsal,
                         struct state *state,
                         const struct group *group);
/* This one takes the next steps with the shares of a record 115, and looks at no topic. */
void conversion_take_chunk(struct rehearsal *rehearsal,
                           struct state *state,
                           const struct group *group,
                           const struct record_consumer_upgrade *chunk);

#endif
