/* The leader's sync state for one group: pending work, a lock, and status. It is reference-counted
 * and exists only while the group has work. */
#ifndef SERVER_GATEWAY_OFFSETS_GROUP_SYNC_H
#define SERVER_GATEWAY_OFFSETS_GROUP_SYNC_H

#include <sys/queue.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "server/core/containers/sorted_array.h"
#include "server/core/containers/table.h"
#include "server/gateway/offsets/denial.h"

struct group;
struct offset_sync;
struct sync_task;

/* Bit flags: the work of the group's next background round. */
enum group_sync_need {
    GROUP_SYNC_WRITE = 1,   /* mirror the dirty offsets */
    GROUP_SYNC_RESOLVE = 2, /* read the outcome of pending transactions */
    GROUP_SYNC_CHECK = 4,   /* look for clients that use Kafka directly */
    GROUP_SYNC_AUDIT = 8,   /* the same, and mirror all offsets again */
    GROUP_SYNC_UNMARK = 16, /* see move_unmark() */
    GROUP_SYNC_PROBE = 32,  /* see denial_suspect_topic() */
};
enum { GROUP_SYNC_TEXT_BYTES = 64 };

struct group_sync_text {
    size_t len;
    uint8_t bytes[GROUP_SYNC_TEXT_BYTES];
};

struct group_sync {
    struct span name;
    uint64_t number;
    int32_t refs; /* held by tasks and the queue */
    unsigned needs;
    bool is_queued;
    int64_t due_ms;
    TAILQ_ENTRY(group_sync) link;

    const struct sync_task *lock_holder; /* or NULL; transactional commits do not take the lock */
    int64_t locked_ms;                   /* since when */
    bool is_writing; /* the mirror is writing, or waiting for [relays] to drain */
    int32_t relays;  /* transactional commits sent to Kafka but not yet logged */

    int64_t dirty_ms;          /* time of the oldest unmirrored change; -1: none */
    const char *error;         /* NULL: none */
    int32_t direct_members;    /* members in Kafka */
    int64_t direct_members_ms; /* when they were counted */
    struct group_sync_text client_id, client_host;
    struct buf direct_names; /* " CLIENT-ID@HOST" for as many as fit into a finding */

    struct denial denial;
    struct buf suspects; /* topics for GROUP_SYNC_PROBE, each followed by a NUL */

    bool has_move_import_failed; /* the last move has ended because its import failed */
    struct buf move_rejection; /* why the last move failed, for the other tasks that wait for it */
    struct buf move_hold;      /* why the move is held (move_hold.h); empty: it is not */
    bool has_move_retry;       /* a task is about to continue that move */
};

struct group_syncs {
    struct table by_name;
    struct sorted_array by_number;
    uint64_t last_number;
    TAILQ_HEAD(, group_sync) queue; /* by due_ms */
};

/* NULL: the group has no entry. */
const struct group_sync *group_sync_find(const struct offset_sync *sync, struct span name);
/* Finds or creates the entry, and takes a reference. */
struct group_sync *group_sync_hold(struct offset_sync *sync, struct span name);
void group_sync_release(struct offset_sync *sync, struct group_sync *group_sync);

/* Schedules a round within one mirror interval, holding a reference. [needs] may be 0. */
void group_sync_queue(struct offset_sync *sync, struct group_sync *group_sync, unsigned needs);
/* The same by group name. */
void group_sync_queue_name(struct offset_sync *sync, struct span name, unsigned needs);
/* The same for the work, if any, that the group's replicated state calls for. */
void group_sync_queue_group(struct offset_sync *sync, const struct group *group);
/* Dequeues the first entry due at [now_ms], or returns NULL. The caller gets the reference. */
struct group_sync *group_sync_next_due(struct offset_sync *sync, int64_t now_ms);

/* Acquires the lock of the task's group. Returns false on cancellation or timeout, or if another
 * task has already held it for too long. */
bool group_sync_lock(struct sync_task *task);
/* Does nothing unless the task has the lock. A cancelled move may return without it (move.h), and a
 * task of the next term may have taken it by then. */
void group_sync_unlock(struct sync_task *task);

/* The age of the oldest unmirrored change, or -1 if there is none. */
int64_t group_sync_lag_ms(const struct offset_sync *sync, const struct group_sync *group_sync);
/* These also keep the gauges of offset_sync_counters up to date. */
void group_sync_set_dirty(struct offset_sync *sync,
                          struct group_sync *group_sync,
                          int64_t dirty_ms);
void group_sync_set_direct_members(struct offset_sync *sync,
                                   struct group_sync *group_sync,
                                   int32_t count,
                                   struct span client_id,
                                   struct span client_host);
void group_sync_clear_direct_members(struct offset_sync *sync, struct group_sync *group_sync);

/* Log a warning about the task's group, at most once a minute. Both return false. If Kafka has
 * denied the task's last request, that replaces the reason and the advice. */
bool group_sync_warn(struct sync_task *task,
                     const char *event,
                     const char *why,
                     const char *what_to_do);
bool group_sync_warn_of_direct_members(struct sync_task *task,
                                       const char *event,
                                       const char *what_to_do);

static inline struct span group_sync_text(const struct group_sync_text *text)
{
    return span_of(text->bytes, text->len);
}

#endif
