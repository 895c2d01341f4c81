/* Tells a classic member of a server-assigned group what it owns, in the bytes of an assignment of
 * the consumer protocol. */
#ifndef SERVER_CORE_FACTS_CONSUMER_ASSIGNMENT_H
#define SERVER_CORE_FACTS_CONSUMER_ASSIGNMENT_H

#include "rpc/arena.h"
#include "server/core/facts/state.h"

/* Writes the version that the member's subscription has, into the arena, without topics that were
 * deleted. */
struct span consumer_assignment_write(const struct state *state,
                                      struct held_runs owned,
                                      int16_t version,
                                      struct arena *arena,
                                      struct pace *pace);

#endif
