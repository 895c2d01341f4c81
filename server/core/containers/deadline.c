#include "server/core/containers/deadline.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

/* The sort key is stored in the heap to avoid cache misses. */
struct deadline_entry {
    int64_t ms; /* never later than deadline.unshifted_ms */
    uint64_t order;
    struct deadline *deadline;
};

void deadlines_init(struct deadlines *deadlines)
{
    *deadlines = (struct deadlines){0};
}

void deadlines_close(struct deadlines *deadlines)
{
    free(deadlines->heap);
    *deadlines = (struct deadlines){0};
}

void deadline_init(struct deadline *deadline, deadline_fn *fire)
{
    *deadline = (struct deadline){.fire = fire};
}

static bool is_before(struct deadline_entry a, struct deadline_entry b)
{
    if (a.ms != b.ms) {
        return a.ms < b.ms;
    }
    return a.order < b.order;
}

static void put(struct deadlines *deadlines, size_t at, struct deadline_entry entry)
{
    deadlines->heap[at] = entry;
    entry.deadline->heap_index = at + 1;
}

static void sift_up(struct deadlines *deadlines, size_t at)
{
    struct deadline_entry moving = deadlines->heap[at];
    while (at > 0) {
        size_t parent = (at - 1) / 2;
        if (!is_before(moving, deadlines->heap[parent])) {
            break;
        }
        put(deadlines, at, deadlines->heap[parent]);
        at = parent;
    }
    put(deadlines, at, moving);
}

static void sift_down(struct deadlines *deadlines, size_t at)
{
    struct deadline_entry moving = deadlines->heap[at];
    for (;;) {
        size_t child = 2 * at + 1;
        if (child >= deadlines->count) {
            break;
        }
        if (child + 1 < deadlines->count &&
            is_before(deadlines->heap[child + 1], deadlines->heap[child])) {
            child++;
        }
        if (!is_before(deadlines->heap[child], moving)) {
            break;
        }
        put(deadlines, at, deadlines->heap[child]);
        at = child;
    }
    put(deadlines, at, moving);
}

static void grow(struct deadlines *deadlines)
{
    size_t cap = deadlines->cap == 0 ? 64 : deadlines->cap + deadlines->cap / 2;
    deadlines->heap = memory_resize(deadlines->heap, cap * sizeof *deadlines->heap);
    deadlines->cap = cap;
}

/* Restores the heap order after the deadline's key has changed. */
static void sift(struct deadlines *deadlines, struct deadline *deadline)
{
    sift_up(deadlines, deadline->heap_index - 1);
    sift_down(deadlines, deadline->heap_index - 1);
}

/* Inserts or repositions the deadline, after others with the same time. */
static void insert(struct deadlines *deadlines, struct deadline *deadline)
{
    if (deadline->heap_index == 0) {
        if (deadlines->count == deadlines->cap) {
            grow(deadlines);
        }
        deadline->heap_index = ++deadlines->count;
    }
    deadlines->heap[deadline->heap_index - 1] =
        (struct deadline_entry){deadline->unshifted_ms, deadlines->next_order++, deadline};
    sift(deadlines, deadline);
}

void deadline_set(struct deadlines *deadlines, struct deadline *deadline, int64_t at_ms)
{
    ensure(deadline->fire != NULL);
    int64_t ms = at_ms - deadlines->shifted_ms;
    bool is_sooner = ms < deadline->unshifted_ms;
    deadline->unshifted_ms = ms;
    if (!deadline_is_set(deadline)) {
        insert(deadlines, deadline);
        return;
    }

    /* The heap's entry may be too early, which deadlines_run() corrects, but never too late. */
    if (is_sooner && ms < deadlines->heap[deadline->heap_index - 1].ms) {
        insert(deadlines, deadline);
    }
}

void deadline_clear(struct deadlines *deadlines, struct deadline *deadline)
{
    if (deadline->heap_index == 0) {
        return;
    }
    size_t at = deadline->heap_index - 1;
    ensure(at < deadlines->count && deadlines->heap[at].deadline == deadline);
    deadline->heap_index = 0;
    struct deadline_entry last = deadlines->heap[--deadlines->count];
    if (last.deadline != deadline) {
        put(deadlines, at, last);
        sift(deadlines, last.deadline);
    }
}

bool deadlines_run(struct deadlines *deadlines, void *ctx, int64_t now_ms, size_t max)
{
    for (size_t i = 0; i < max; i++) {
        if (deadlines->count == 0 || deadlines_next(deadlines) > now_ms) {
            return false;
        }
        struct deadline *first = deadlines->heap[0].deadline;
        if (first->unshifted_ms > deadlines->heap[0].ms) { /* it was postponed */
            insert(deadlines, first);
            continue;
        }
        deadline_clear(deadlines, first);
        first->fire(ctx, first);
    }
    return true;
}

void deadlines_shift(struct deadlines *deadlines, int64_t by_ms)
{
    ensure(by_ms >= 0);
    deadlines->shifted_ms += by_ms;
}

void deadlines_check(const struct deadlines *deadlines)
{
    for (size_t i = 0; i < deadlines->count; i++) {
        struct deadline_entry entry = deadlines->heap[i];
        ensure(entry.deadline->heap_index == i + 1);
        ensure(entry.ms <= entry.deadline->unshifted_ms);
        ensure(i == 0 || !is_before(entry, deadlines->heap[(i - 1) / 2]));
    }
}

int64_t deadlines_next(const struct deadlines *deadlines)
{
    return deadlines->count == 0 ? INT64_MAX : deadlines->heap[0].ms + deadlines->shifted_ms;
}
