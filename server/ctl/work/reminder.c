#include "server/ctl/work/reminder.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "rpc/ensure.h"

void reminder_warn(struct reminder *reminder, int64_t now_ms, const char *format, ...)
{
    char *line;
    va_list arguments;
    va_start(arguments, format);
    ensure(vasprintf(&line, format, arguments) >= 0);
    va_end(arguments);
    if (reminder->said == NULL || now_ms - reminder->since_ms >= REMINDER_MS) {
        json_decref(reminder->said);
        reminder->said = json_object();
        reminder->since_ms = now_ms;
    }
    if (json_object_get(reminder->said, line) == NULL) {
        log_limited(&reminder->rate, LOG_LEVEL_WARN, "%s", line);
        if (reminder->rate.suppressed == 0) { /* a line that was left out is not said yet */
            json_object_set_new_nocheck(reminder->said, line, json_null());
        }
    }
    free(line);
}

void reminder_forget(struct reminder *reminder)
{
    json_decref(reminder->said);
    reminder->said = NULL;
}
