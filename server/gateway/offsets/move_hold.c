#include "server/gateway/offsets/move_hold.h"

#include "server/gateway/offsets/move.h"
#include "server/gateway/offsets/move_starts.h"
#include "server/gateway/offsets/offset_sync_state.h"

constexpr int64_t RETRY_MS = 1000;

void move_hold_arm(struct sync_task *task)
{
    const char *partitions = move_starts_partitions(task);
    if (partitions == NULL) {
        return;
    }
    task->holds_move = true;
    task->note = sync_task_format(task,
                                  "The move waits, since the group had no offset in %s. The "
                                  "opposite move cancels it, and may skip records there",
                                  partitions);
}

void move_hold_disarm(struct sync_task *task)
{
    task->holds_move = false;
    task->note = NULL;
}

static void retry(struct sync_task *task)
{
    sync_task_sleep(task, RETRY_MS);
    task->group_sync->has_move_retry = false;
    move_resume(task);
}

/* Each attempt is a task of its own, since a task's arena grows for as long as it lives. */
enum move_result move_hold(struct sync_task *task)
{
    struct group_sync *group_sync = task->group_sync;
    if (task->warning.len > 0) {
        group_sync->move_hold.len = 0;
        buf_append(&group_sync->move_hold, task->warning.data, task->warning.len);
        task->warning = SPAN_EMPTY; /* a request would take it for a rejection */
    }
    if (!task->is_cancelled && !group_sync->has_move_retry) {
        group_sync->has_move_retry = true;
        sync_task_new(task->sync, group_sync_hold(task->sync, group_sync->name), retry);
    }
    return MOVE_RETRY;
}
