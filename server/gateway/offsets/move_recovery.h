/* Tells the operator how to recover the records that may be skipped because they cancel a move.
 *
 * The members get their partitions back without the move's starts (move_starts.h), and begin at
 * auto.offset.reset there. Roster does not repair that itself: Kafka accepts only a member's commit
 * in a running group, and Roster never commits in a member's name.
 * That is why it never cancels such a move by itself (move_hold.h). */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_RECOVERY_H
#define SERVER_GATEWAY_OFFSETS_MOVE_RECOVERY_H

#include "server/gateway/offsets/sync_task.h"

/* Adds the risk to task->caveat in a dry run, while the operator can still avoid it. */
void move_recovery_warn_of_risk(struct sync_task *task);
/* Adds the risk and the steps to task->caveat, and logs the starts. Restoring the route drops them,
 * so call this before. Without starts it does nothing. */
void move_recovery_report(struct sync_task *task, bool is_dry_run);

#endif
