#include "rpc/base/arena.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/base/sanitizer.h"

/* AddressSanitizer then reports any use of memory that is not handed out. */
#define poison ASAN_POISON_MEMORY_REGION
#define unpoison ASAN_UNPOISON_MEMORY_REGION

enum { ALIGNMENT = 16, BLOCK_MIN = 4096, BLOCK_MAX = 65536 };
/* An arena that holds four times this grows by blocks of this size, which leave no holes in the
 * heap. */
enum { BLOCK_HUGE = 2 << 20 };

struct arena_block {
    struct arena_block *next;
    size_t used;
    size_t size; /* length of bytes */
    alignas(ALIGNMENT) uint8_t bytes[];
};

void arena_init(struct arena *arena, size_t limit)
{
    *arena = (struct arena){.limit = limit};
}

static void free_block(struct arena *arena, struct arena_block *block)
{
    arena->held -= sizeof *block + block->size;
    unpoison(block->bytes, block->size);
    free(block);
}

void arena_close(struct arena *arena)
{
    for (struct arena_block *block = arena->first, *next; block != NULL; block = next) {
        next = block->next;
        free_block(arena, block);
    }
    ensure(arena->held == 0);
    *arena = (struct arena){.limit = arena->limit};
}

void arena_reset(struct arena *arena, size_t keep)
{
    size_t kept = 0;
    struct arena_block **link = &arena->first;
    while (*link != NULL) {
        struct arena_block *block = *link;
        size_t size = sizeof *block + block->size;
        if (size <= keep - kept) {
            kept += size;
            block->used = 0;
            poison(block->bytes, block->size);
            link = &block->next;
        } else {
            *link = block->next;
            free_block(arena, block);
        }
    }
    arena->current = arena->first;
    arena->used = 0;
}

void arena_adopt(struct arena *arena, struct arena *from)
{
    if (from->first == NULL) {
        return;
    }
    struct arena_block *last = from->first;
    while (last->next != NULL) {
        last = last->next;
    }
    last->next = arena->first; /* blocks before the current one count as full */
    arena->first = from->first;
    if (arena->current == NULL) {
        arena->current = last;
    }
    arena->used += from->used;
    arena->held += from->held;
    *from = (struct arena){.limit = from->limit};
}

/* The size of a new block, with its header. Blocks double in size within limits, so that one large
 * allocation does not make all later blocks large. */
static size_t usual_block_size(const struct arena *arena)
{
    if (arena->held >= 4 * BLOCK_HUGE) {
        return BLOCK_HUGE;
    }
    size_t size = max(arena->held, BLOCK_MIN);
    return min(size, BLOCK_MAX);
}

/* Returns a block with room for [size] that follows the current one. Reuses a kept block if
 * possible. */
static struct arena_block *next_block(struct arena *arena, size_t size)
{
    struct arena_block **link = arena->current == NULL ? &arena->first : &arena->current->next;
    if (*link != NULL && (*link)->size >= size) {
        return *link;
    }

    size_t usual = usual_block_size(arena) - sizeof(struct arena_block);
    size_t bytes = max(size, usual);
    struct arena_block *block = memory_alloc(sizeof *block + bytes);
    *block = (struct arena_block){.next = *link, .size = bytes};
    poison(block->bytes, block->size);
    arena->held += sizeof *block + bytes;
    *link = block;
    return block;
}

static size_t aligned(size_t size)
{
    ensure(size <= SIZE_MAX / 2);
    if (size == 0) {
        return ALIGNMENT;
    }
    return (size + ALIGNMENT - 1) & ~(size_t)(ALIGNMENT - 1);
}

void *arena_alloc_raw(struct arena *arena, size_t size)
{
    size_t taken = aligned(size);
    struct arena_block *block = arena->current;
    if (block == NULL || taken > block->size - block->used) {
        block = next_block(arena, taken);
        arena->current = block;
    }
    uint8_t *at = block->bytes + block->used;
    block->used += taken;
    arena->used += taken;
    unpoison(at, size);
    return at;
}

void *arena_alloc(struct arena *arena, size_t size)
{
    void *memory = arena_alloc_raw(arena, size);
    return memset(memory, 0, size);
}

void *arena_alloc_yielding(struct arena *arena, size_t size, struct yield *yield)
{
    yield_step(yield, size); /* yield first, so that a queued task holds no memory */
    uint8_t *memory = arena_alloc_raw(arena, size);
    size_t at = 0;
    for (; size - at > BLOCK_MAX; at += BLOCK_MAX) {
        memset(memory + at, 0, BLOCK_MAX);
        yield_step(yield, BLOCK_MAX);
    }
    memset(memory + at, 0, size - at);
    return memory;
}

void *arena_try_alloc(struct arena *arena, size_t size, struct yield *yield)
{
    /* arena_alloc() ignores the limit, so it may be exceeded already. */
    if (size > arena->limit || arena->used > arena->limit) {
        return NULL;
    }
    if (aligned(size) > arena->limit - arena->used) {
        return NULL;
    }
    return arena_alloc_yielding(arena, size, yield);
}

struct span arena_copy(struct arena *arena, struct span from)
{
    if (span_is_null(from)) {
        return from;
    }
    uint8_t *to = arena_alloc_raw(arena, from.len);
    if (from.len > 0) {
        memcpy(to, from.data, from.len);
    }
    return span_of(to, from.len);
}
