/* Links shards to their declared parents (state/topic/declaration.h). */
#include "rpc/base/buf.h"
#include "server/core/state/apply/shard_edit.h"
#include "server/core/state/topic/declaration.h"
#include "server/core/state/topic/lineage_walk.h"

void shard_link_declare(struct state *state,
                        struct topic *topic,
                        int32_t partition,
                        const struct shard_declaration *declaration)
{
    struct shard shard = *lineage_shard(topic, partition);
    shard.is_stream = shard.is_stream || declaration->is_stream;
    shard.parent_keys[0] = (uint64_t)declaration->parent_key;
    shard.parent_keys[1] = (uint64_t)declaration->other_parent_key;
    for (int32_t i = 0; i < declaration->parents_count; i++) {
        shard.parent_keys[i] = declaration_key(declaration->parents[i]);
    }
    shard_edit_set(state, topic, partition, shard);
}

/* Returns false if the child has this parent already, or has no room for another. */
static bool add_link(struct state *state, struct topic *topic, int32_t child, int32_t parent)
{
    struct shard shard = *lineage_shard(topic, child);
    if (parent == child || lineage_has_parent(&shard, parent)) {
        return false;
    }
    if (!lineage_add_parent(&shard, parent)) {
        return false;
    }
    shard_edit_set(state, topic, child, shard);
    return true;
}

static void remove_link(struct state *state, struct topic *topic, int32_t child, int32_t parent)
{
    struct shard shard = *lineage_shard(topic, child);
    if (shard.parents[0] == parent) {
        shard.parents[0] = shard.parents[1];
    }
    shard.parents[1] = -1;
    shard_edit_set(state, topic, child, shard);
}

/* Seals the parent of a new link, and passes its requirements on. */
static void complete_link(struct state *state, struct topic *topic, int32_t child, int32_t parent)
{
    shard_require_inherit(state, topic, child, parent);
    struct shard sealed = *lineage_shard(topic, parent);
    if (sealed.state == SHARD_ACTIVE) {
        sealed.state = SHARD_SEALED;
        sealed.end = -1; /* records may have been written since an end was reported */
        sealed.version = state->totals.index;
        shard_edit_set(state, topic, parent, sealed);
    }

    /* Outside a stream, a later shard with the parent's name has nothing to do with the child. */
    struct shard shard = *lineage_shard(topic, child);
    if (!shard.is_stream) {
        uint64_t key = declaration_key(shard_names_label(topic, parent).name);
        for (int32_t i = 0; i < SHARD_PARENTS; i++) {
            if (shard.parent_keys[i] == key) {
                shard.parent_keys[i] = 0;
            }
        }
        shard_edit_set(state, topic, child, shard);
    }
}

/* Returns the partition that a child of the shard [name] must wait for, or -1. */
static int32_t find_parent(const struct topic *topic, struct span name)
{
    int32_t parent = declaration_find(topic, name, /*is_stream=*/true);
    if (parent < 0 || shard_names_phase(topic, parent) != SHARD_VACANT) {
        return parent;
    }
    /* A deleted shard matters only if it leads to an ancestor that may be unread. */
    return lineage_shard(topic, parent)->parents[0] >= 0 ? parent : -1;
}

void shard_link_parents(struct state *state,
                        struct topic *topic,
                        int32_t child,
                        const struct shard_declaration *declaration)
{
    for (int32_t i = 0; i < declaration->parents_count; i++) {
        int32_t parent = find_parent(topic, declaration->parents[i]);
        if (parent < 0) {
            continue;
        }
        if (add_link(state, topic, child, parent)) {
            complete_link(state, topic, child, parent);
        }
    }
}

void shard_link_replace(struct state *state,
                        struct topic *topic,
                        struct lineage_index *index,
                        int32_t deleted,
                        int32_t created)
{
    struct shard old = *lineage_shard(topic, deleted);
    for (int32_t i = 0; i < SHARD_PARENTS && old.parents[i] >= 0; i++) {
        add_link(state, topic, created, old.parents[i]);
    }

    /* One index serves all names of the record. A search for each would take quadratic time. */
    if (old.children_count > 0 && index->starts == NULL) {
        *index = lineage_index_build(topic, &state->arena);
    }

    /* A child that kept this link would inherit its grandparent, and so contradict the listing. */
    uint64_t key = declaration_key(shard_names_label(topic, created).name);
    struct lineage_children children = lineage_index_children(index, deleted);
    for (int32_t i = 0; i < children.count; i++) {
        const struct shard *shard = lineage_shard(topic, children.at[i]);
        bool has_key = shard->parent_keys[0] == key || shard->parent_keys[1] == key;
        if (has_key && shard->is_stream && shard->state != SHARD_RETIRED) {
            remove_link(state, topic, children.at[i], deleted);
        }
    }
    shard_edit_update_reuse(state, topic, deleted);
}

/* ---- Parents that are declared after their children ---- */

struct link {
    int32_t child;
    int32_t parent;
};

/* Appends a struct link to [links] for each one that it adds. */
static void add_late_links(struct state *state,
                           struct topic *topic,
                           const struct span *names,
                           int32_t count,
                           struct buf *links)
{
    struct declaration_index index = declaration_index_build(names, count, &state->arena, NULL);
    for (int32_t child = 0; child < topic->partitions_count; child++) {
        struct shard shard = *lineage_shard(topic, child);
        if (shard.state == SHARD_RETIRED) {
            continue; /* every group has read it, so it is too late */
        }
        for (int32_t i = 0; i < SHARD_PARENTS; i++) {
            if (shard.parent_keys[i] == 0) {
                continue;
            }
            int32_t position = declaration_index_find(&index, shard.parent_keys[i]);
            if (position < 0) {
                continue;
            }
            struct link link = {child, shard_names_find(topic, names[position])};
            if (link.parent < 0) {
                continue;
            }
            if (add_link(state, topic, child, link.parent)) {
                buf_append(links, &link, sizeof link);
            }
        }
    }
}

static void remove_links(struct state *state,
                         struct topic *topic,
                         const struct link *links,
                         int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        remove_link(state, topic, links[i].child, links[i].parent);
    }
}

/* Returns the children of the links and all their descendants, in the state's arena. */
static struct range_set find_descendants(struct state *state,
                                         const struct topic *topic,
                                         const struct link *links,
                                         int32_t count)
{
    uint64_t *children = lineage_new_bits(topic, &state->arena);
    for (int32_t i = 0; i < count; i++) {
        lineage_mark(children, links[i].child);
    }
    const uint64_t *below = lineage_mark_descendants(topic, children, &state->arena);

    struct range_set descendants = {0};
    for (int32_t partition = 0; partition < topic->partitions_count; partition++) {
        if (lineage_has(children, partition) || lineage_has(below, partition)) {
            range_set_push(&descendants, &state->arena, (struct range){topic->id, partition, 1});
        }
    }
    return descendants;
}

/* Makes the descendants of the new links wait in all groups. */
static void revoke_in_all_groups(struct state *state,
                                 const struct topic *topic,
                                 const struct link *links,
                                 int32_t count)
{
    struct range_set revoked = {0};
    uint64_t at = 0;
    struct group_slot *slot;
    while ((slot = state_next_group(state, &at)) != NULL) {
        if (!group_shards_has_grants(slot->committed, topic->id)) {
            continue;
        }
        /* One search serves all groups, and none is needed if no group has grants. */
        if (revoked.count == 0) {
            revoked = find_descendants(state, topic, links, count);
        }
        struct group_shards shards = *group_shards_of(slot->committed);
        if (!range_set_is_disjoint(&shards.granted, &revoked)) {
            shards.granted = range_set_minus(&state->arena, &shards.granted, &revoked);
            apply_store_shards(state, slot, shards);
        }
    }
}

static void complete_late_links(struct state *state,
                                struct topic *topic,
                                const struct link *links,
                                int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        complete_link(state, topic, links[i].child, links[i].parent);
    }
    revoke_in_all_groups(state, topic, links, count);
}

int32_t shard_link_late_parents(struct state *state,
                                struct topic *topic,
                                const struct span *names,
                                int32_t count)
{
    struct buf added = BUF_EMPTY;
    add_late_links(state, topic, names, count, &added);
    const struct link *links = (const void *)added.data;
    int32_t links_count = (int32_t)(added.len / sizeof *links);
    if (links_count == 0) {
        return 0;
    }

    /* One search covers all links. A search for each would take quadratic time. */
    if (lineage_has_cycle(topic)) {
        remove_links(state, topic, links, links_count);
        links_count = 0;
    } else {
        complete_late_links(state, topic, links, links_count);
    }
    buf_close(&added);
    return links_count;
}
