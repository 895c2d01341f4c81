/* The outcome of a move, or of one of its steps. */
#ifndef SERVER_GATEWAY_OFFSETS_MOVE_RESULT_H
#define SERVER_GATEWAY_OFFSETS_MOVE_RESULT_H

#include "server/gateway/offsets/sync_task.h"

enum move_result {
    MOVE_OK,
    MOVE_RETRY,    /* not yet, or the task was cancelled; a later attempt may succeed */
    MOVE_REJECTED, /* task->warning has the reason, for the operator */
};

/* Log why a move fails, and keep that for its response. Both return MOVE_REJECTED. */
enum move_result move_reject(struct sync_task *task, const char *why, const char *what_to_do);
enum move_result move_reject_member(struct sync_task *task,
                                    const char *why,
                                    struct span client_id,
                                    struct span client_host,
                                    const char *what_to_do);

/* The outcome after an import, a mirror write or another operation of offset_sync_state.h has
 * failed. Those warn only of what an operator has to repair, which rejects the move. */
enum move_result move_failure(const struct sync_task *task);

#endif
