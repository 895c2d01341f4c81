/* Counts the log's recent warnings and errors by event and group, for the doctor. The table is a
 * process-wide singleton, and any thread may use it. Times are by the monotonic clock. */
#ifndef SERVER_SYSTEM_LOG_WARNINGS_H
#define SERVER_SYSTEM_LOG_WARNINGS_H

#include <stdint.h>

#include "rpc/base/span.h"

enum {
    WARNINGS_ENTRIES = 64,      /* an event counts once for each of its groups */
    WARNINGS_MINUTES = 10,      /* lines count for this many minutes after their own has ended */
    WARNINGS_LINE_BYTES = 1024, /* a longer line is truncated */
};

struct warning {
    struct span line; /* the last one, beginning with its event */
    uint64_t count;
    int64_t last_ms;
};

/* [count] includes the lines that a rate limit has suppressed before this one. */
void warnings_add(struct span line, uint32_t count, int64_t now_ms);
/* Visits each event that has repeated, once for each of its groups. [visit] must not log, or keep
 * the line. */
void warnings_visit(int64_t now_ms, void (*visit)(void *ctx, const struct warning *), void *ctx);
/* The name of the line's event. */
struct span warnings_event(struct span line);
/* The name in a line "EVENT group=NAME ...", still escaped. Null: the line is not about a group.
 * Later fields are not searched, because they may quote a client. */
struct span warnings_group(struct span line);

#endif
