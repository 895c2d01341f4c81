/* Applies a command's control lines (lines.h) to the task whose prefix they have. */
#ifndef SERVER_CTL_WORK_CONTROL_H
#define SERVER_CTL_WORK_CONTROL_H

#include "server/ctl/work/lines.h"

struct worker;
struct work_task;

/* [control] is what [line] says. Returns false if the line is to be forwarded as output. */
[[nodiscard]] bool control_apply(struct work_task *task,
                                 struct span line,
                                 enum line_part part,
                                 struct control_line control);

void control_log_ignored(const struct work_task *task, struct span line, const char *reason);

/* Logs the first [advice] from prefix_advice() that is not null. */
void control_hint_at_prefix(struct worker *worker, const char *shard, const char *advice);

#endif
