#include "rpc/base/memory.h"

#include "rpc/base/ensure.h"

static void *checked(void *memory)
{
    ensure(memory != NULL);
    return memory;
}

void *memory_alloc(size_t size)
{
    return checked(malloc(size));
}

void *memory_new(size_t size)
{
    return checked(calloc(1, size));
}

void *memory_new_array(size_t count, size_t size)
{
    return checked(calloc(count, size));
}

void *memory_resize(void *memory, size_t size)
{
    ensure(size > 0);
    return checked(realloc(memory, size));
}

void *memory_copy(const void *from, size_t size)
{
    if (size == 0) {
        return NULL;
    }
    void *copy = memory_alloc(size);
    return memcpy(copy, from, size);
}

char *memory_strdup(const char *text)
{
    return checked(strdup(text));
}

/* The capacities are 1, 2, 4, 6, ... 16, and then the powers of two. So a short array wastes at
 * most one entry, and a long one is rarely copied. */
void *memory_grow(void *array, int32_t count, size_t size)
{
    enum { FEW = 16 };
    if (count == 0) {
        return memory_resize(array, size);
    }

    bool is_few = count >= 2 && count < FEW;
    if (is_few && count % 2 == 0) {
        return memory_resize(array, ((size_t)count + 2) * size);
    }
    bool is_power_of_two = (count & (count - 1)) == 0;
    if (!is_few && is_power_of_two) {
        return memory_resize(array, 2 * (size_t)count * size);
    }
    return array;
}

void *memory_copy_array(const void *array, int32_t count, size_t size)
{
    if (count == 0) {
        return NULL;
    }
    /* The next power of two is at least the capacity that memory_grow() assumes. */
    size_t cap = 1;
    while (cap < (size_t)count) {
        cap *= 2;
    }
    void *copy = memory_new(cap * size);
    return memcpy(copy, array, (size_t)count * size);
}
