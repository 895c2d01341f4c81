/* Moves a group between Kafka and Roster: R32 (moves). Each step leaves the group with one
 * coordinator that has all its offsets. Only an empty group changes sides, so a running one is
 * emptied first (core/gateway/leaving_group.h). Its route is in turn:
 *
 *   KAFKA  -> LEAVING_KAFKA  -> MOVING_IN -> ROSTER
 *   ROSTER -> LEAVING_ROSTER -> KAFKA
 *
 * A running group takes these steps. An empty one skips 2 and 3.
 *
 *   1. move_in() or move_out() checks that the move can succeed (move_check.h), and chooses the
 *      starts (move_starts.h). A dry run ends here.
 *   2. begin_leaving() stores the LEAVING route, which makes the members revoke their partitions.
 *   3. finish_leaving() polls until the group is empty, or gateway.move.timeout.ms has passed.
 *   4. The handover (move_handover.h) to Roster stores MOVING_IN, waits until no commit can reach
 *      Kafka, and imports the offsets. The import's last log entry completes the move. That to
 *      Kafka mirrors all offsets, and one entry then releases the group and stores KAFKA.
 *
 * A move that fails restores the first route, unless it has starts (move_hold.h). A new leader
 * continues from the route that it finds.
 *
 * The functions that take a task require the lock of its group, and may yield. Step 3 frees
 * the lock between polls, and a task that is cancelled then returns without it. */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_H
#define SERVER_GATEWAY_OFFSETS_MOVE_H

#include "server/core/state/group/group_start.h"
#include "server/gateway/offsets/move_result.h"

struct move_options {
    bool is_dry_run;
    enum group_start start; /* for partitions with records and no offset (move_starts.h) */
};

/* Moves the group to Roster, or cancels its move to Kafka. */
enum move_result move_in(struct sync_task *task, struct move_options options);
/* Moves the group to Kafka, or cancels its move to Roster. */
enum move_result move_out(struct sync_task *task, struct move_options options);

/* Routes the name of a share or streams group to Kafka. */
enum move_result move_mark(struct sync_task *task);
/* Drops that mark if Kafka no longer has the group. */
void move_unmark(struct sync_task *task);

/* The body of a task that continues the group's move, if it has one. It takes the lock itself. */
void move_resume(struct sync_task *task);
/* Starts a task for each move that an earlier leader has left unfinished. */
void move_resume_all(struct offset_sync *sync);

#endif
