/* What a group knows of shards beside its offsets, R21 (lineage): which children were handed out to
 * it, and, if it starts at the latest offsets, which sealed shards it passes over. Most groups have
 * nothing of this, and group_annex.shards is NULL. It is one allocation that never changes.
 *
 * It does not depend on the protocol that the group's members speak. */
#ifndef SERVER_CORE_FACTS_GROUP_SHARDS_H
#define SERVER_CORE_FACTS_GROUP_SHARDS_H

#include <stdbool.h>
#include <stdint.h>

#include "server/core/facts/runs.h"

struct group;

struct group_shards {
    bool starts_latest; /* the setting start=latest */
    int32_t handed_out_count;
    int32_t passed_count;
    int32_t seen_count;
    uint64_t hash;
    uint32_t made; /* in which edition (copy on write) */
    /* Three lists, each in order: 1. children that were handed out; 2. shards that had ended and
     * had no offset when the group, with start=latest, first subscribed to their topic; 3.
     * partition 0 of each such topic. */
    struct run runs[];
};

struct runs group_shards_handed_out(const struct group *group);
struct runs group_shards_passed(const struct group *group);
struct runs group_shards_seen(const struct group *group);

/* Whether the group has the setting start=latest. */
bool group_shards_starts_latest(const struct group *group);
bool group_shards_was_handed_out(const struct group *group, uint64_t topic, int32_t partition);
bool group_shards_passes(const struct group *group, uint64_t topic, int32_t partition);
/* Whether the group has start=latest, and has not subscribed to the topic since it got that
 * setting. */
bool group_shards_is_new_to(const struct group *group, uint64_t topic);

#endif
