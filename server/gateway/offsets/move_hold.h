/* Keeps a move going that would otherwise be cancelled, because its route has starts: R32 (moves).
 *
 * A cancellation drops the starts (move_starts.h). The members would begin at auto.offset.reset in
 * those partitions, and skip the records that have arrived since they stopped. So the move is
 * *held* instead: the group waits, the leader reports why, and it tries again. Only an operator
 * cancels such a move (move_recovery.h). */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_HOLD_H
#define SERVER_GATEWAY_OFFSETS_MOVE_HOLD_H

#include "server/gateway/offsets/move_result.h"

/* Call before a step whose failure would cancel the move. If the route has starts, this sets
 * task->holds_move, and the task's rejections report a wait. */
void move_hold_arm(struct sync_task *task);
/* Call before a step after whose failure no start is missing. */
void move_hold_disarm(struct sync_task *task);

/* Keeps the task's warning as the reason for the wait, and has another task continue the move.
 * Returns MOVE_RETRY. */
enum move_result move_hold(struct sync_task *task);

#endif
