#include "server/core/containers/intern.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"

enum { SLOTS = 2048, HASHED_BYTES = 128 };

static struct interned **slot_of(struct interned **table, uint64_t hash)
{
    return &table[hash_end(hash) % SLOTS];
}

uint64_t intern_hash(uint64_t hash, struct span bytes)
{
    bytes.len = min(bytes.len, HASHED_BYTES);
    return hash_span(hash, bytes);
}

void *intern_find(const struct cow *cow, uint64_t hash)
{
    if (cow->recent == NULL) {
        return NULL;
    }
    return *slot_of(cow->recent, hash);
}

void intern_add(struct cow *cow, uint64_t hash, struct interned *interned)
{
    if (cow->recent == NULL) {
        cow->recent = memory_new(SLOTS * sizeof(struct interned *));
    }
    struct interned **slot = slot_of(cow->recent, hash);
    if (*slot != NULL) {
        (*slot)->slot = NULL;
    }
    *interned = (struct interned){.refs = 1, .cow_epoch = cow->current, .slot = slot};
    *slot = interned;
}

void intern_retain(const struct interned *held)
{
    ((struct interned *)(uintptr_t)held)->refs++;
}

void intern_release(struct cow *cow, const struct interned *held)
{
    struct interned *interned = (struct interned *)(uintptr_t)held;
    interned->refs--;
    if (interned->refs > 0) {
        return;
    }
    if (interned->slot != NULL) {
        *interned->slot = NULL;
    }
    cow_drop(cow, interned, interned->cow_epoch);
}

void intern_close(struct cow *cow)
{
    if (cow->recent == NULL) {
        return;
    }
    for (size_t i = 0; i < SLOTS; i++) {
        if (cow->recent[i] != NULL) {
            cow->recent[i]->slot = NULL;
        }
    }
    free(cow->recent);
    cow->recent = NULL;
}
