/* Moves shards whose work keeps failing (failures.h) to other workers, with a back-off.
 *
 * A move only edits the target assignments of the members concerned, so the handover is an ordinary
 * release. It bypasses the assignor, which would restore the balance by giving healthy shards to
 * the failing worker. failure_destinations.h has the rules for the new owners, and ejection.h those
 * for the old one. */
#ifndef SERVER_CORE_GROUP_CONSUMER_FAILURES_FAILURE_MOVE_H
#define SERVER_CORE_GROUP_CONSUMER_FAILURES_FAILURE_MOVE_H

#include "server/core/group/runtime/runtime.h"

/* Proposes at most one move. The group must have no pending write or batched record. */
void failure_move_check(struct coordinator *c, struct group_runtime *runtime);

#endif
