#include "server/gateway/offsets/move_result.h"

#include <stdio.h>

#include "rpc/kafka/client_host.h"
#include "server/gateway/offsets/offset_sync_state.h"

enum move_result move_reject(struct sync_task *task, const char *why, const char *what_to_do)
{
    group_sync_warn(task, "move_rejected", why, what_to_do);
    return MOVE_REJECTED;
}

enum move_result move_reject_member(struct sync_task *task,
                                    const char *why,
                                    struct span client_id,
                                    struct span client_host,
                                    const char *what_to_do)
{
    struct log_text id, host;
    char text[2 * sizeof host.bytes + 64];
    snprintf(text, sizeof text, "%s client_id=\"%s\" host=\"%s\"", why, log_text(&id, client_id),
             log_text(&host, client_host_address(client_host)));
    return move_reject(task, text, what_to_do);
}

enum move_result move_failure(const struct sync_task *task)
{
    return task->warning.len > 0 ? MOVE_REJECTED : MOVE_RETRY;
}
