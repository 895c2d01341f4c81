/* Makes the descendants of a reopened shard wait again: R21 (lineage). */
#include "rpc/base/minmax.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/ranges/range_set.h"
#include "server/core/state/topic/lineage_walk.h"
#include "server/core/state/topic/shard_names.h"

/* A search through the ancestors of one topic's granted shards. */
struct search {
    const struct group *group;
    const struct topic *topic;
    struct lineage_walk walk;
    uint64_t *blocking; /* the visited shards that are unread, or have an unread ancestor */
};

static struct search search_new(struct arena *arena,
                                const struct group *group,
                                const struct topic *topic)
{
    return (struct search){
        .group = group,
        .topic = topic,
        .walk = lineage_walk_begin(topic, NULL, arena),
        .blocking = lineage_new_bits(topic, arena),
    };
}

/* A shard that is being deleted loses its offset, but is not read again. */
static bool is_unread(const struct search *search, int32_t partition)
{
    return shard_names_exists(search->topic, partition) &&
           !lineage_is_consumed(search->group, search->topic, partition);
}

static bool has_unread_ancestor(struct search *search, int32_t child)
{
    const struct topic *topic = search->topic;
    int32_t ancestor;
    while ((ancestor = lineage_walk_next_ancestor(&search->walk, topic, child)) >= 0) {
        bool is_blocked = lineage_has_parent_in(topic, ancestor, search->blocking);
        if (is_blocked || is_unread(search, ancestor)) {
            lineage_mark(search->blocking, ancestor);
        }
    }
    return lineage_has_parent_in(topic, child, search->blocking);
}

void apply_revoke_grants(struct state *state, struct group_slot *slot)
{
    /* One record may call this for every group. In the state's arena the searches would add up. */
    struct arena scratch;
    arena_init(&scratch, SIZE_MAX);

    struct group_shards shards = *group_shards_of(slot->committed);
    struct range_set revoked = {0};
    struct search search = {0};
    for (int32_t i = 0; i < shards.granted.count; i++) {
        struct range range = shards.granted.ranges[i];
        const struct topic *topic = state_topic_by_id(state, range.topic);
        if (topic == NULL) {
            continue;
        }
        if (topic != search.topic) {
            search = search_new(&scratch, slot->committed, topic);
        }
        int32_t end = min(ranges_end_of(range), topic->partitions_count);
        for (int32_t partition = range.first; partition < end; partition++) {
            if (has_unread_ancestor(&search, partition)) {
                range_set_push(&revoked, &scratch, (struct range){topic->id, partition, 1});
            }
        }
    }

    if (revoked.count > 0) {
        shards.granted = range_set_minus(&scratch, &shards.granted, &revoked);
        apply_store_shards(state, slot, shards);
    }
    arena_close(&scratch);
}
