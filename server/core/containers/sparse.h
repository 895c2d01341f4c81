/* A sparse array of zero-initialized items that allocates only the modified pages. Unlike paged.h,
 * it is not copy-on-write, and has no table entry for a missing page. Always pass the same item
 * [size] for one array. */
#ifndef SERVER_CORE_CONTAINERS_SPARSE_H
#define SERVER_CORE_CONTAINERS_SPARSE_H

#include <stddef.h>
#include <stdint.h>

enum { SPARSE_PAGE = 64 }; /* items */

/* Zero-initialize it. Page 0 is stored separately, so that a short array is one allocation. */
struct sparse {
    char *low;
    struct sparse_page *pages; /* the others, ascending */
    int32_t low_count;
    int32_t pages_count;
};

void sparse_close(struct sparse *sparse);

/* Returns NULL if the item is not allocated, and therefore zero. */
const void *sparse_find(const struct sparse *sparse, size_t size, int32_t index);

/* Returns a writable item, valid until the next change. */
void *sparse_edit(struct sparse *sparse, size_t size, int32_t index);

#endif
