/* The audit log: one line of JSON per event (acls.md). It is a process-wide singleton for
 * the event loop thread. Events are discarded while it is closed.
 *
 * Every change is written. Logins, failures and denials are deduplicated (audit_dedup.h), so
 * callers need no rate limit. Writes never block: if the buffer is full, lines are dropped,
 * counted, and reported on stderr and later in the audit log. */
#ifndef SERVER_SYSTEM_LOG_AUDIT_LOG_H
#define SERVER_SYSTEM_LOG_AUDIT_LOG_H

#include "server/core/request/audit_event.h"

/* The buffer size. Deduplicated events may use only half, so they cannot displace changes. */
enum { AUDIT_WAITING_BYTES = 16 << 20 };

/* server/admin/metrics/metrics_expand.h explains the rows. */
#define AUDIT_COUNTERS(X, LIMIT)                                                                 \
    X(events, EXPERIMENTAL, "events for the audit log")                                          \
    X(omitted, EXPERIMENTAL, "events that were only counted, because their source had too many") \
    X(lost, STABLE, "lines that were lost, because the file was too slow or failed")

struct audit_counters {
#define X(name, ...) uint64_t name;
    AUDIT_COUNTERS(X, X)
#undef X
};

/* [path]: audit.log.file; if it is empty, there is no audit log. Both texts outlive the log.
 * Returns false and sets errno if the file cannot be opened. */
bool audit_log_open(const char *path, const char *cluster_id, int64_t node_id);
/* Reports all pending repeat counts and losses. */
void audit_log_flush(void);
/* Waits up to ASYNC_WRITER_CLOSE_MS for buffered lines. */
void audit_log_close(void);
/* Reopens the file, for logrotate. */
void audit_log_reopen(void);
bool audit_log_is_open(void);

void audit_log_write(const struct audit_event *event);
/* Writes an action of the node itself, such as "certificate_loaded". [why] is the error, or NULL on
 * success. [resource] may be NULL. */
void audit_log_node(const char *action, const char *type, const char *resource, const char *why);

/* Reports due repeat counts and losses, and wakes the writer. Call after each loop iteration. */
void audit_log_tick(int64_t now_ms);

const struct audit_counters *audit_log_counters(void);

#endif
