/* Deduplicates and rate-limits the audit events that clients can trigger at will.
 *
 * The first occurrence of an event is written at once. Repeats within AUDIT_DEDUP_WINDOW_MS are
 * counted and reported when the window ends. The fields client, detail and why are not compared.
 *
 * A source is a user at an address, or the network of an unauthenticated client. It may have
 * AUDIT_DEDUP_EVENTS_PER_SOURCE distinct events per window; the rest are counted in one
 * "events_omitted" event. Beyond AUDIT_DEDUP_EVENTS in total, each new source gets one event.
 * Beyond AUDIT_SOURCES, new sources share an anonymous "events_omitted". */
#ifndef SERVER_SYSTEM_LOG_AUDIT_DEDUP_H
#define SERVER_SYSTEM_LOG_AUDIT_DEDUP_H

#include "server/core/containers/table.h"
#include "server/core/request/audit_event.h"

enum {
    AUDIT_DEDUP_WINDOW_MS = 60000,
    AUDIT_DEDUP_EVENTS_PER_SOURCE = 100,
    AUDIT_DEDUP_EVENTS = 4096,
    AUDIT_SOURCES = 16384
};

/* Zeroed, it is empty. */
struct audit_dedup {
    struct table by_hash;
    struct audit_dedup_entry *oldest;
    struct audit_dedup_entry *newest;
    int32_t events_count;
    int32_t sources_count;
    uint64_t omitted; /* since the start */
};

/* Returns whether the event is to be written now. Otherwise it has been counted. */
bool audit_dedup_pass(struct audit_dedup *dedup, const struct audit_event *event, int64_t now_ms);

/* Removes the oldest entry if its window has ended, and passes a nonzero count to [emit]. Returns
 * false if there is none. INT64_MAX ends every window. */
bool audit_dedup_expire_one(struct audit_dedup *dedup,
                            int64_t now_ms,
                            void (*emit)(const struct audit_event *event, uint64_t count));

#endif
