/* Warnings about a trouble that lasts, and that each new try meets again. A line is logged once,
 * and then once a minute. A line that differs is logged at once, within the limit of log_limited().
 */
#ifndef CTL_WORK_REMINDER_H
#define CTL_WORK_REMINDER_H

#include <jansson.h>
#include <stdint.h>

#include "server/system/log.h"

enum { REMINDER_MS = 60000 };

/* A zeroed one is ready. */
struct reminder {
    json_t *said; /* its keys are the lines since [since_ms]; NULL: there are none */
    int64_t since_ms;
    struct log_rate rate;
};

void reminder_warn(struct reminder *reminder, int64_t now_ms, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The trouble is over, so each line is news again. Frees all memory. */
void reminder_forget(struct reminder *reminder);

#endif
