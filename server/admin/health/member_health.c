#include "server/admin/health/member_health.h"

#include <stdlib.h>

static int compare_ids(const void *one, const void *other)
{
    const struct member_health *a = one;
    const struct member_health *b = other;
    return (a->id > b->id) - (a->id < b->id);
}

void member_health_sort(struct member_health_list *list)
{
    if (list->count > 0) {
        qsort(list->at, (size_t)list->count, sizeof *list->at, compare_ids);
    }
}

struct member_health *member_health_find(const struct member_health_list *list, uint64_t id)
{
    if (list->count == 0) {
        return NULL;
    }
    struct member_health key = {.id = id};
    return bsearch(&key, list->at, (size_t)list->count, sizeof *list->at, compare_ids);
}
