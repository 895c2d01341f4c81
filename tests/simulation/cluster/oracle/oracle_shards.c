#include "tests/simulation/cluster/oracle/oracle_shards.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/core/state/group/group_shards.h"
#include "server/core/state/topic/lineage.h"
#include "tests/simulation/cluster/oracle/oracle_owners.h"

enum { KEY = 4 * TEXT };

bool oracle_shards_is_finished(const struct group *group,
                               const struct topic *topic,
                               int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    const struct offset_row *row = offsets_find(&group->offsets, topic->id, partition);
    if (offset_row_is_finished(row)) {
        return true;
    }
    bool is_done = row != NULL && shard->end >= 0 && row->offset >= shard->end;
    return shard->state == SHARD_RETIRED ||
           (shard->state == SHARD_SEALED && (shard->end == 0 || is_done));
}

bool oracle_shards_may_hold(const struct group *group, const struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    bool is_root = true;
    for (int i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        is_root = is_root && lineage_shard(topic, shard->parents[i])->state == SHARD_RETIRED;
    }
    return is_root || group_shards_is_granted(group, topic->id, partition);
}

static bool is_held(const struct group *group, const struct topic *topic, int32_t partition)
{
    for (int32_t i = 0; i < group->members_count; i++) {
        if (owners_held_range(group->members[i], topic->id, partition) != NULL) {
            return true;
        }
    }
    return false;
}

/* No member may start on a child while the group still reads an older ancestor. So a parent that
 * was never handed out must be ready itself. */
static bool is_due(const struct group *group, const struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    if (oracle_shards_may_hold(group, topic, partition)) {
        return true;
    }
    for (int i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        int32_t parent = shard->parents[i];
        if (!oracle_shards_is_finished(group, topic, parent) || is_held(group, topic, parent) ||
            !is_due(group, topic, parent)) {
            return false;
        }
    }
    return true;
}

static void due_key(char key[KEY],
                    const struct group *group,
                    const struct topic *topic,
                    uint64_t partition)
{
    snprintf(key, KEY, "due/%" PRIu64 "/%" PRIu64 "/%" PRIu64, group->id, topic->id, partition);
}

void oracle_shards_before_grant(struct sim *sim,
                                const struct group *group,
                                const struct record_shards_granted *record)
{
    for (int32_t i = 0; i < record->shards_count; i++) {
        struct record_range range = record->shards[i];
        const struct topic *topic =
            state_topic_by_id(coordinator_state(sim->reference), range.topic);
        for (uint64_t p = range.first; topic != NULL && p < range.first + range.count; p++) {
            char key[KEY];
            due_key(key, group, topic, p);
            dict_set_number(sim->oracle->dict, key, is_due(group, topic, (int32_t)p));
        }
    }
}

void oracle_shards_after_grant(struct sim *sim,
                               const struct group *group,
                               const struct record_shards_granted *record)
{
    for (int32_t i = 0; i < record->shards_count; i++) {
        struct record_range range = record->shards[i];
        const struct topic *topic =
            state_topic_by_id(coordinator_state(sim->reference), range.topic);
        for (uint64_t p = range.first; topic != NULL && p < range.first + range.count; p++) {
            char key[KEY];
            due_key(key, group, topic, p);
            if (group_shards_is_granted(group, topic->id, (int32_t)p) &&
                dict_number(sim->oracle->dict, key, 0) == 0) {
                sim_fail(sim, "%.*s-%" PRIu64 " is handed out before its parents are done",
                         (int)topic->name.len, (const char *)topic->name.data, p);
            }
            sim->oracle->granted++;
        }
    }
}
