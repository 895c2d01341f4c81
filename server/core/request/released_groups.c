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
    uint64_t cursor = releases->forgotten;
    return sorted_array_next(&releases->by_number, &cursor);
}

static void drop(struct released_groups *releases, struct release *release)
{
    table_remove(&releases->by_name, key_hash(release->group), release);
    sorted_array_remove(&releases->by_number, release->number);
    free(release);
}

void released_groups_add(struct released_groups *releases, struct span group, uint64_t number)
{
    struct release *previous = find(releases, group);
    if (previous != NULL) {
        drop(releases, previous);
    } else if (releases->by_number.count == RELEASED_GROUPS_MAX) {
        struct release *evicted = oldest(releases);
        releases->forgotten = evicted->number;
        drop(releases, evicted);
    }

    struct release *release = memory_new(sizeof *release + group.len);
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
    if (releases->by_number.count > 0) {
        const struct release *release = find(releases, group);
        if (release != NULL) {
            return release->number >= first;
        }
    }
    /* Any evicted release may have been this group's. */
    return releases->forgotten >= first;
}

void released_groups_clear(struct released_groups *releases)
{
    uint64_t at = 0;
    struct release *release;
    while ((release = sorted_array_next(&releases->by_number, &at)) != NULL) {
        free(release);
    }
    sorted_array_close(&releases->by_number);
    table_close(&releases->by_name);
    *releases = (struct released_groups){0};
}
