#include "server/core/request/released_groups.h"

#include "rpc/base/memory.h"
#include "server/core/containers/key_hash.h"

/* The latest release of a group. */
struct release {
    uint64_t number;
    struct span group;
};

static bool has_name(const void *item, const void *key)
{
    return span_equal(((const struct release *)item)->group, *(const struct span *)key);
}

static struct release *find(const struct released_groups *releases, struct span group)
{
    return table_find(&releases->by_name, key_hash(group), has_name, &group);
}

static struct release *oldest(const struct released_groups *releases)
{
    return sorted_array_next(&releases->by_number, &(uint64_t){releases->forgotten});
}

static void drop(struct released_groups *releases, struct release *release)
{
    table_remove(&releases->by_name, key_hash(release->group), release);
    sorted_array_remove(&releases->by_number, release->number);
    free(release);
}

void released_groups_add(struct released_groups *releases, struct span group, uint64_t number)
{
    struct release *release = find(releases, group);
    if (release == NULL && releases->by_number.count == RELEASED_GROUPS_MAX) {
        release = oldest(releases);
        releases->forgotten = release->number;
    }
    if (release != NULL) {
        drop(releases, release);
    }
    release = memory_new(sizeof *release + group.len);
    if (group.len > 0) {
        memcpy(release + 1, group.data, group.len);
    }
    *release = (struct release){number, span_of(release + 1, group.len)};
    table_put(&releases->by_name, key_hash(group), release);
    sorted_array_put(&releases->by_number, number, release);
}

bool released_groups_contains(const struct released_groups *releases,
                              struct span group,
                              uint64_t first)
{
    const struct release *release = releases->by_number.count == 0 ? NULL : find(releases, group);
    return (release != NULL ? release->number : releases->forgotten) >= first;
}

void released_groups_clear(struct released_groups *releases)
{
    uint64_t at = 0;
    for (struct release *release;
         (release = sorted_array_next(&releases->by_number, &at)) != NULL;) {
        free(release);
    }
    sorted_array_close(&releases->by_number);
    table_close(&releases->by_name);
    *releases = (struct released_groups){0};
}
