/* Applies a command's control lines (lines.h) to the task whose prefix they have. */
#ifndef SERVER_CTL_WORK_CONTROL_H
#define SERVER_CTL_WORK_CONTROL_H

#include "server/ctl/work/lines.h"

struct work_task;

/* [control] is what [line] says. Returns false if the line had no effect. */
[[nodiscard]] bool control_apply(struct work_task *task,
                                 struct span line,
                                 enum line_part part,
                                 struct control_line control);

void control_log_ignored(const struct work_task *task, struct span line, const char *reason);

#endif
