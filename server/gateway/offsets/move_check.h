/* Whether a group's members can follow a move while they run. These checks change nothing. */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_CHECK_H
#define SERVER_GATEWAY_OFFSETS_MOVE_CHECK_H

#include "server/core/state/ranges/range_set.h"
#include "server/gateway/offsets/move_result.h"

/* For a group that has members on that side. Both may yield. [missing] gets the assigned
 * partitions that have no offset, in the task's arena. */
enum move_result move_check_in_kafka(struct sync_task *task, struct range_set *missing);
enum move_result move_check_in_roster(struct sync_task *task, struct range_set *missing);
/* The part of the latter that needs no assignments. Never yields. */
enum move_result move_check_features(struct sync_task *task);

#endif
