#include "server/core/containers/cow.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

static void push(struct cow_block_list *list, void *block)
{
    if (list->count == list->cap) {
        list->cap = list->cap == 0 ? 64 : list->cap * 2;
        list->blocks = memory_resize(list->blocks, list->cap * sizeof *list->blocks);
    }
    list->blocks[list->count++] = block;
}

static void free_some(struct cow_block_list *list, size_t max)
{
    for (; list->count > 0 && max > 0; max--) {
        free(list->blocks[--list->count]);
    }
    if (list->count == 0) {
        free(list->blocks);
        *list = (struct cow_block_list){0};
    }
}

void cow_close(struct cow *cow)
{
    free_some(&cow->held, SIZE_MAX);
    free_some(&cow->garbage, SIZE_MAX);
    *cow = (struct cow){0};
}

void cow_freeze(struct cow *cow)
{
    cow->freezes++;
    cow->current++;
}

/* Either list can be very long, so the shorter one is appended to the longer one. */
static void move_held_to_garbage(struct cow *cow)
{
    struct cow_block_list shorter = cow->held;
    if (cow->held.count > cow->garbage.count) {
        shorter = cow->garbage;
        cow->garbage = cow->held;
    }
    cow->held = (struct cow_block_list){0};

    for (size_t i = 0; i < shorter.count; i++) {
        push(&cow->garbage, shorter.blocks[i]);
    }
    free(shorter.blocks);
}

void cow_release(struct cow *cow, size_t max)
{
    ensure(cow->freezes > 0);
    cow->freezes--;
    if (cow->freezes > 0) {
        return;
    }
    move_held_to_garbage(cow);
    free_some(&cow->garbage, max);
}

void cow_drop(struct cow *cow, void *memory, uint32_t cow_epoch)
{
    if (memory == NULL) {
        return;
    }
    if (cow_is_frozen(cow, cow_epoch)) {
        push(&cow->held, memory);
        /* Free one block per block added, so that repeated snapshots cannot outpace the sweep. */
        free_some(&cow->garbage, 1);
    } else if (cow->is_deferring) {
        push(&cow->garbage, memory);
    } else {
        free(memory);
    }
}

void cow_sweep(struct cow *cow, size_t max)
{
    free_some(&cow->garbage, max);
}

/* Static blobs for the protocol types and assignor names that nearly every group has. */
#define COMMON(text) {0, sizeof text - 1, text}
static const struct {
    uint32_t cow_epoch;
    uint32_t len;
    char bytes[24];
} common[] = {COMMON(""), COMMON("consumer"), COMMON("range"), COMMON("uniform"),
              COMMON("cooperative-sticky")};

struct blob *blob_new(const struct cow *cow, struct span bytes)
{
    if (span_is_null(bytes)) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof common / sizeof *common; i++) {
        if (span_equal(bytes, span_of(common[i].bytes, common[i].len))) {
            return (struct blob *)(uintptr_t)&common[i];
        }
    }
    ensure(bytes.len <= UINT32_MAX);
    struct blob *blob = memory_alloc(sizeof *blob + bytes.len);
    blob->cow_epoch = cow->current;
    blob->len = (uint32_t)bytes.len;
    memcpy(blob->bytes, bytes.data, bytes.len);
    return blob;
}

static bool is_common(const struct blob *blob)
{
    /* The difference wraps around for an address below the array. */
    return (uintptr_t)blob - (uintptr_t)common < sizeof common;
}

void blob_drop(struct cow *cow, struct blob *blob)
{
    if (blob != NULL && !is_common(blob)) {
        cow_drop(cow, blob, blob->cow_epoch);
    }
}
