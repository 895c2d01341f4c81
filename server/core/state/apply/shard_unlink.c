/* Takes deleted shards out of the lineage: R21 (lineage) and R26 (names).
 *
 * The children of a deleted shard inherit its parents, so they cannot overtake an unread
 * grandparent. A deleted shard stays linked, as an empty one, in three cases:
 *
 * - A child has no room for its parents.
 * - It is a stream shard with a parent that is not retired. It may still get children.
 * - It is outside a stream, and has descendants and a former name. A list that has this name stands
 *   for the descendants. Without the links, a sync with that list would delete them. */
#include "server/core/state/apply/shard_edit.h"
#include "server/core/state/topic/lineage_walk.h"

static bool is_vacant(const struct topic *topic, int32_t partition)
{
    return shard_names_phase(topic, partition) == SHARD_VACANT;
}

/* Whether the children of this shard should have its parents instead. */
static bool is_replaceable(const struct topic *topic, int32_t partition)
{
    if (!is_vacant(topic, partition)) {
        return false;
    }
    const struct shard *shard = lineage_shard(topic, partition);
    if (shard->is_stream) {
        bool is_root = shard->parents[0] < 0;
        return is_root;
    }
    return shard_names_label(topic, partition).former_name.len == 0;
}

static struct shard without_parents(const struct shard *shard)
{
    struct shard root = *shard;
    root.parents[0] = -1;
    root.parents[1] = -1;
    return root;
}

/* Returns false if [child] has no room for all parents of [parent]. */
static bool inherit_parents(struct shard *child, const struct shard *parent)
{
    for (int32_t i = 0; i < SHARD_PARENTS && parent->parents[i] >= 0; i++) {
        if (!lineage_add_parent(child, parent->parents[i])) {
            return false;
        }
    }
    return true;
}

/* Replaces the child's replaceable parents, other than [kept], by theirs. Returns false, and
 * changes nothing, if there is none or if they do not fit. */
static bool replace_parents(struct state *state, struct topic *topic, int32_t child, int32_t kept)
{
    const struct shard *old = lineage_shard(topic, child);
    struct shard shard = without_parents(old);
    bool is_changed = false;
    for (int32_t i = 0; i < SHARD_PARENTS && old->parents[i] >= 0; i++) {
        int32_t parent = old->parents[i];
        bool fits;
        if (parent != kept && is_replaceable(topic, parent)) {
            fits = inherit_parents(&shard, lineage_shard(topic, parent));
            is_changed = true;
        } else {
            fits = lineage_add_parent(&shard, parent);
        }
        if (!fits) {
            return false;
        }
    }
    if (!is_changed) {
        return false;
    }
    shard_edit_set(state, topic, child, shard);
    /* A client that reads the topic in pages could miss the way to the root, and would then delete
     * the child as one that is not on its list. */
    if (!shard.is_stream) {
        state_raise_shards_version(state, topic);
    }
    return true;
}

static void bypass_vacant_parents(struct state *state, struct topic *topic, int32_t child)
{
    /* Two parents may fit only together, as when the halves of a split are merged again. */
    if (replace_parents(state, topic, child, -1)) {
        return;
    }
    struct shard shard = *lineage_shard(topic, child);
    if (shard.parents[1] < 0) {
        return;
    }
    if (!replace_parents(state, topic, child, shard.parents[0])) {
        replace_parents(state, topic, child, shard.parents[1]);
    }
}

static void drop_parents_if_unneeded(struct state *state, struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    if (shard->parents[0] < 0 || !is_vacant(topic, partition)) {
        return;
    }
    bool is_needed = shard->children_count > 0;
    if (shard->is_stream) {
        is_needed = !lineage_are_parents_retired(topic, shard);
    }
    if (!is_needed) {
        shard_edit_set(state, topic, partition, without_parents(shard));
    }
}

/* Without descendants, nothing continues a deleted parent's work. A manifest or a list that names
 * it must then create it again, like any other deleted shard. */
static void drop_name_if_childless(struct state *state, struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    if (shard->is_stream || shard->children_count > 0) {
        return;
    }
    if (shard_names_label(topic, partition).former_name.len > 0) {
        shard_edit_drop_former_name(state, topic, partition);
    }
}

void shard_unlink_vacant(struct state *state, struct topic *topic)
{
    /* Parents first, so that a child inherits parents that are final. */
    int32_t count = topic->partitions_count;
    int32_t *order = arena_alloc_raw(&state->arena, (size_t)count * sizeof *order);
    struct lineage_walk walk = lineage_walk_begin(topic, NULL, &state->arena);
    for (int32_t i = 0; i < count; i++) {
        order[i] = lineage_walk_next(&walk, topic);
        bypass_vacant_parents(state, topic, order[i]);
        drop_parents_if_unneeded(state, topic, order[i]);
    }

    /* Children first, since a shard may lose its last child here. */
    for (int32_t i = count - 1; i >= 0; i--) {
        drop_parents_if_unneeded(state, topic, order[i]);
        drop_name_if_childless(state, topic, order[i]);
        shard_edit_update_reuse(state, topic, order[i]);
    }
    state_touch_names(state, topic->id); /* children may no longer be blocked */
}
