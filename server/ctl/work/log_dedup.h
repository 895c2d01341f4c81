/* Deduplicates warnings that repeat with every retry. Each distinct line is logged at most once a
 * minute, subject to the rate limit of log_limited(). */
#ifndef SERVER_CTL_WORK_LOG_DEDUP_H
#define SERVER_CTL_WORK_LOG_DEDUP_H

#include <jansson.h>
#include <stdint.h>

#include "server/system/log/log.h"

enum { LOG_DEDUP_MS = 60000 };

/* Initialize with zeros. */
struct log_dedup {
    json_t *logged; /* its keys are the lines since [since_ms]; NULL: there are none */
    int64_t since_ms;
    struct log_rate rate;
};

void log_dedup_warn(struct log_dedup *log_dedup, int64_t now_ms, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Call when the error has cleared, so that its next occurrence is logged. Frees all memory. */
void log_dedup_reset(struct log_dedup *log_dedup);

#endif
