/* The last step of a move (move.h): an empty group changes sides with all its offsets. Each
 * function requires the lock of the task's group, and may yield. */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_HANDOVER_H
#define SERVER_GATEWAY_OFFSETS_MOVE_HANDOVER_H

#include "server/core/state/group_routes.h"
#include "server/gateway/offsets/move_result.h"

enum group_route_kind move_route_of(const struct sync_task *task);
/* After MOVE_RETRY the route may or may not be set. */
enum move_result move_propose_route(struct sync_task *task, struct offset_sync_request request);
enum move_result move_set_route(struct sync_task *task, enum group_route_kind kind);

/* Waits until every node has the present state. One that lacks a route passes the group's requests
 * on to Kafka. */
enum move_result move_await_nodes(struct sync_task *task);
enum move_result move_hand_over_to_roster(struct sync_task *task);
/* Imports the group. If it is moving in, a failure returns it to Kafka, once that has its starts.
 */
enum move_result move_import(struct sync_task *task);

/* Whether a write without a response may still reach Kafka. It could lower an offset there. */
bool move_has_outstanding_write(const struct sync_task *task);
/* Whether Kafka can get all the group's offsets. Also updates group_sync.direct_members. */
enum move_result move_check_hand_over_to_kafka(struct sync_task *task);
/* [kind] is GROUP_ROUTE_KAFKA or GROUP_ROUTE_MARKED. */
enum move_result move_hand_over_to_kafka(struct sync_task *task, enum group_route_kind kind);

#endif
