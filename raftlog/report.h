/* Formats log lines and fatal errors for the callbacks in struct raftlog_events. */
#ifndef RAFTLOG_REPORT_H
#define RAFTLOG_REPORT_H

#include <stdint.h>

#include "raftlog/raftlog.h"

enum { REPORT_LINE_MAX = 1024 };

struct report {
    const struct raftlog_events *events;
    void *ctx;
};

/* [format] gives an event name, then key=value pairs. */
void report_log(const struct report *report, enum raftlog_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* What happened, where, and what to do. Exits the process. */
[[noreturn]] void report_fatal(const struct report *report, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* The rate limit for log lines that a remote host or a broken disk can trigger: one per
 * interval. */
enum { REPORT_INTERVAL_MS = 10000 };

struct report_limit {
    uint64_t next_ms;
    uint64_t suppressed; /* lines since the last one that was written */
};

/* Whether a line may be written at [now_ms]; if so, [*suppressed] says how many were not written
 * before it. */
bool report_limit_allows(struct report_limit *limit, uint64_t now_ms, uint64_t *suppressed);

#endif
