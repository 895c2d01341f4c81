/* A binary min-heap of timers. The driver needs only one real timer, for the earliest deadline.
 *
 * Postponing a deadline, as every heartbeat does, is O(1): the heap keeps the old time and
 * reinserts the entry when that time is reached. Equal deadlines fire in insertion order, so the
 * order is deterministic.
 *
 * Times are stored relative to a common offset, which makes deadlines_shift() O(1). */
#ifndef SERVER_CORE_CONTAINERS_DEADLINE_H
#define SERVER_CORE_CONTAINERS_DEADLINE_H

#include <stddef.h>
#include <stdint.h>

struct deadline;

/* Called on expiry, with the [ctx] of deadlines_run(). The deadline has been cleared and may be set
 * again. */
typedef void deadline_fn(void *ctx, struct deadline *deadline);

/* Embed this in its owner, and use container_of() in the callback. */
struct deadline {
    int64_t unshifted_ms; /* see deadline_at_ms() */
    size_t heap_index;    /* 1-based; 0: not set */
    deadline_fn *fire;
};

/* The struct of [type] whose [field] is at [pointer]. */
#define container_of(pointer, type, field) \
    ((type *)(void *)((char *)(pointer) - offsetof(type, field)))

struct deadlines {
    struct deadline_entry *heap;
    size_t count;
    size_t cap;
    uint64_t next_order;
    int64_t shifted_ms; /* the sum of all shifts */
};

void deadlines_init(struct deadlines *deadlines);
void deadlines_close(struct deadlines *deadlines);

void deadline_init(struct deadline *deadline, deadline_fn *fire);
void deadline_set(struct deadlines *deadlines, struct deadline *deadline, int64_t at_ms);
void deadline_clear(struct deadlines *deadlines, struct deadline *deadline);
static inline bool deadline_is_set(const struct deadline *deadline)
{
    return deadline->heap_index != 0;
}
/* When it is due; INT64_MAX: it is not set. */
static inline int64_t deadline_at_ms(const struct deadlines *deadlines,
                                     const struct deadline *deadline)
{
    return deadline_is_set(deadline) ? deadline->unshifted_ms + deadlines->shifted_ms : INT64_MAX;
}

/* Fires up to [max] deadlines that are due at [now_ms]. Returns true if more may be due. */
bool deadlines_run(struct deadlines *deadlines, void *ctx, int64_t now_ms, size_t max);
/* Postpones all deadlines after the process was paused for [by_ms]: R9 (frozen leader). */
void deadlines_shift(struct deadlines *deadlines, int64_t by_ms);
/* Aborts if the heap is out of order. */
void deadlines_check(const struct deadlines *deadlines);
/* When to call deadlines_run() next; INT64_MAX: there is no deadline. This may be too early, but
 * never too late. */
int64_t deadlines_next(const struct deadlines *deadlines);

#endif
