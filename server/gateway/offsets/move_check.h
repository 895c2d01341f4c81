/* Whether a group's members can follow a move while they run. These checks change nothing. */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_CHECK_H
#define SERVER_GATEWAY_OFFSETS_MOVE_CHECK_H

#include "server/gateway/offsets/move_result.h"

/* For a group that has members on that side. Both may yield. */
enum move_result move_check_in_kafka(struct sync_task *task);
enum move_result move_check_in_roster(struct sync_task *task);
/* The part of the latter that needs no assignments. Never yields. */
enum move_result move_check_features(struct sync_task *task);

#endif
