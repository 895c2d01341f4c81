/* Copy on write, so that a snapshot can be encoded while the state changes: R17 (frozen snapshots).
 * Also immutable blobs.
 *
 * Each allocation records the *COW epoch* in which it was made, and cow_freeze() starts a new
 * epoch. Until all snapshot views are released, memory of an earlier epoch is frozen: a writer
 * replaces it with a copy, and cow_drop() defers freeing it. Without a view, memory is modified in
 * place and freed immediately. */
#ifndef SERVER_CORE_CONTAINERS_COW_H
#define SERVER_CORE_CONTAINERS_COW_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"

struct cow_block_list {
    void **blocks;
    size_t count;
    size_t cap;
};

struct cow {
    uint32_t current;
    uint32_t freezes; /* number of open snapshot views */
    /* Dropped memory that these views may still read. */
    struct cow_block_list held;
    /* Set this while dropping more blocks than one loop iteration should free. They are then queued
     * in [garbage] for cow_sweep(). */
    bool is_deferring;
    struct cow_block_list garbage;
    struct interned **recent; /* the table of intern.h */
};

void cow_close(struct cow *cow);

void cow_freeze(struct cow *cow);
/* Releases a view. After the last one, the held blocks become garbage, and up to [max] blocks are
 * freed immediately. */
void cow_release(struct cow *cow, size_t max);

/* Whether a snapshot view may read memory that was allocated in [cow_epoch]. */
static inline bool cow_is_frozen(const struct cow *cow, uint32_t cow_epoch)
{
    return cow->freezes > 0 && cow_epoch != cow->current;
}

/* Frees [memory], from malloc() or NULL, as soon as no view can read it. */
void cow_drop(struct cow *cow, void *memory, uint32_t cow_epoch);
/* Frees up to [max] blocks of garbage. */
void cow_sweep(struct cow *cow, size_t max);

/* An immutable byte string, shared between the versions of a row. */
struct blob {
    uint32_t cow_epoch;
    uint32_t len;
    uint8_t bytes[];
};

/* Copies [bytes]. A null span yields NULL, for which blob_span() returns a null span. */
struct blob *blob_new(const struct cow *cow, struct span bytes);
void blob_drop(struct cow *cow, struct blob *blob);
static inline struct span blob_span(const struct blob *blob)
{
    if (blob == NULL) {
        return SPAN_NULL;
    }
    return span_of(blob->bytes, blob->len);
}
/* The inverse of blob_span(). */
static inline struct blob *blob_of(struct span span)
{
    if (span_is_null(span)) {
        return NULL;
    }
    return (struct blob *)(uintptr_t)(span.data - offsetof(struct blob, bytes));
}

#endif
