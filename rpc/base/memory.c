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
    return size == 0 ? NULL : memcpy(memory_alloc(size), from, size);
}

char *memory_strdup(const char *text)
{
    return checked(strdup(text));
}

void *memory_grow(void *array, int32_t count, size_t size)
{
    enum { FEW = 16 };
    bool is_few = count >= 2 && count < FEW;
    bool is_full = is_few ? count % 2 == 0 : (count & (count - 1)) == 0;
    size_t cap = count == 0 ? 1 : is_few ? (size_t)count + 2 : 2 * (size_t)count;
    return is_full ? memory_resize(array, cap * size) : array;
}

void *memory_copy_array(const void *array, int32_t count, size_t size)
{
    if (count == 0) {
        return NULL;
    }
    size_t cap = 1;
    while (cap < (size_t)count) {
        cap *= 2;
    }
    return memcpy(memory_new(cap * size), array, (size_t)count * size);
}
