/* Writes the coordinator's log lines (EFFECT_LOG), with rate limits so that clients cannot flood
 * the log:
 *
 * - Warnings, which a client can trigger cheaply: LOG_RATE_LINES per window.
 * - Notices, each of which costs a Raft entry: EFFECT_LOG_NOTICES per window.
 * - Deletions of offsets, groups and topics: unlimited.
 *
 * The limits apply per event name. The next written line reports how many were suppressed. Metrics
 * count all events. */
#ifndef SERVER_EFFECT_LOG_H
#define SERVER_EFFECT_LOG_H

#include <stddef.h>
#include <stdint.h>

#include "server/core/request/effect.h"
#include "server/system/log/log.h"

enum { EFFECT_LOG_NOTICES = 1000, EFFECT_LOG_EVENTS = 64, EFFECT_LOG_NAME_BYTES = 32 };

struct effect_log {
    struct {
        char name[EFFECT_LOG_NAME_BYTES];
        struct log_rate rate;
    } events[EFFECT_LOG_EVENTS];
    size_t count;
    struct log_batch batch;
};

void effect_log_init(struct effect_log *log);

/* Writes the line unless it is rate-limited. It may be buffered until effect_log_flush(). */
void effect_log_write(struct effect_log *log, int64_t now_ms, const struct effect *effect);

/* Inline, because it runs before every response and the buffer is usually empty. */
static inline void effect_log_flush(struct effect_log *log)
{
    if (log->batch.lines > 0) {
        log_batch_write(&log->batch);
    }
}

/* Applies the rate limit without writing. [*suppressed]: the lines with this event name that were
 * dropped before. */
bool effect_log_pass(struct effect_log *log,
                     int64_t now_ms,
                     const struct effect *effect,
                     uint32_t *suppressed);

#endif
