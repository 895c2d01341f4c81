/* Tells the operator how to recover the records that a cancelled move may skip.
 *
 * The members get their partitions back without the move's starts (move_starts.h), and begin at
 * auto.offset.reset there. Roster does not repair that itself: Kafka accepts only a member's commit
 * in a running group, and Roster never commits in a member's name.
 *
 * Restoring the route drops the starts, so call these functions before. Without starts they add and
 * log nothing. */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_RECOVERY_H
#define SERVER_GATEWAY_OFFSETS_MOVE_RECOVERY_H

#include "server/gateway/offsets/sync_task.h"

/* Adds the risk to task->caveat in a dry run, while the operator can still avoid it. */
void move_recovery_warn_of_risk(struct sync_task *task);
/* Makes the task's later warnings end with the steps, since any rejection now cancels the move. */
void move_recovery_prepare(struct sync_task *task);
/* Prepares the steps and adds them to task->caveat, for an operator who cancels the move. */
void move_recovery_add_caveat(struct sync_task *task, bool is_dry_run);
/* Drops the steps. Call it once the starts are committed, after which nothing can be skipped. */
void move_recovery_dismiss(struct sync_task *task);
/* Logs the prepared steps and all starts. There is no rate limit, since no request may be waiting,
 * and nothing else remains of the starts. */
void move_recovery_log(struct sync_task *task);

#endif
