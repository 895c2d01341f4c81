#include "server/core/topics/sync_plan.h"

#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/topic/lineage_walk.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/shard_parents.h"
#include "server/core/topics/shard_requirements.h"

struct planner {
    struct coordinator *c;
    struct request *req;
    const struct sync_list *list;
    struct sync_plan *plan;
    const struct topic *topic; /* valid until the next step(); NULL: it is missing */
    uint64_t *named;           /* bitmap of the partitions whose names are in the list */
    uint64_t *kept;            /* the same with their descendants and unretired ancestors */
};

/* Looks the topic up again. Returns false if its shards have changed. */
static bool find_topic(struct planner *planner)
{
    const struct shard_sync_request *request = planner->req->body;
    planner->topic = state_topic(planner->c->state, request->topic);
    return topic_shards_version(planner->topic) == (uint64_t)request->if_version;
}

/* Counts the work on [bytes] of names, and may yield. Returns false if planning must end, because
 * the topic's shards have changed meanwhile. */
static bool step(struct planner *planner, size_t bytes)
{
    if (!yield_step(planner->req->yield, bytes)) {
        return true;
    }
    return find_topic(planner);
}

static struct sync_shards new_shards(struct planner *planner, int32_t capacity)
{
    size_t bytes = (size_t)capacity * sizeof(struct span);
    return (struct sync_shards){.names = arena_alloc_raw(planner->req->arena, bytes)};
}

static struct shard_declaration *new_declarations(struct planner *planner, int32_t capacity)
{
    size_t bytes = (size_t)capacity * sizeof(struct shard_declaration);
    return arena_alloc_raw(planner->req->arena, bytes);
}

static void add_name(struct sync_shards *shards, struct span name)
{
    shards->names[shards->count++] = name;
}

/* ---- The names in the list ---- */

static void declare(struct planner *planner, int32_t i)
{
    struct sync_shards *declared = &planner->plan->steps[SYNC_DECLARE];
    if (declared->declarations != NULL) {
        declared->declarations[declared->count] = planner->list->declarations[i];
    }
    if (declared->requirements != NULL) {
        declared->requirements[declared->count] = planner->list->requirements[i];
    }
    add_name(declared, planner->list->names[i]);
}

/* Returns the partition that has this name or former name, or -1. */
static int32_t find_partition(const struct topic *topic, struct span name)
{
    if (topic == NULL) {
        return -1;
    }
    int32_t partition = shard_names_find(topic, name);
    return partition >= 0 ? partition : shard_names_find_former(topic, name);
}

/* Whether the name will be free once the shard's deletion is complete. The name of a parent or a
 * stream shard is remembered instead, and stands for the old shard. */
static bool frees_name(const struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    bool is_remembered = shard->is_stream || shard->children_count > 0;
    return shard_names_phase(topic, partition) == SHARD_ENDING && !is_remembered;
}

/* Whether item [i] of the list changes the shard that has its name. */
static bool is_update(const struct planner *planner, int32_t i, int32_t partition)
{
    const struct sync_list *list = planner->list;
    if (list->requirements != NULL &&
        shard_requirements_change(planner->topic, partition, list->requirements[i].labels)) {
        return true;
    }
    if (list->declarations == NULL) {
        return false;
    }
    return declaration_compare(planner->topic, partition, &list->declarations[i]) ==
           DECLARATION_EXTENDS;
}

static void plan_name(struct planner *planner, int32_t i)
{
    const struct topic *topic = planner->topic;
    struct span name = planner->list->names[i];
    int32_t partition = find_partition(topic, name);
    if (partition < 0) {
        declare(planner, i);
        add_name(&planner->plan->created, name);
        return;
    }
    if (frees_name(topic, partition)) {
        add_name(&planner->plan->deferred, name);
        return;
    }

    lineage_mark(planner->named, partition);
    if (shard_names_exists(topic, partition) && is_update(planner, i, partition)) {
        declare(planner, i);
    }
}

static struct request_error check_parents(struct planner *planner)
{
    const struct sync_list *list = planner->list;
    struct request *req = planner->req;
    struct declaration_index index =
        declaration_index_build(list->names, list->count, req->arena, req->yield);
    if (!find_topic(planner)) {
        return shard_batch_version_conflict(req);
    }
    for (int32_t i = 0; i < list->count; i++) {
        if (shard_parents_contradict(planner->topic, list->names[i], &list->declarations[i], &index,
                                     /*is_conditional=*/true)) {
            return shard_parents_reject(req, list->names[i], SHARD_PARENTS_CONTRADICT);
        }
        if (!step(planner, (1 + SHARD_PARENTS) * list->names[i].len)) {
            return shard_batch_version_conflict(req);
        }
    }
    return REQUEST_ERROR_NONE;
}

/* Returns false if step() does. */
static bool plan_names(struct planner *planner)
{
    for (int32_t i = 0; i < planner->list->count; i++) {
        plan_name(planner, i);
        if (!step(planner, (1 + SHARD_PARENTS) * planner->list->names[i].len)) {
            return false;
        }
    }
    return true;
}

/* ---- The shards that the list keeps without naming them ----
 *
 * All functions from here on return false if step() does. */

static void keep_unless_retired(struct planner *planner, int32_t ancestor)
{
    if (lineage_shard(planner->topic, ancestor)->state != SHARD_RETIRED) {
        lineage_mark(planner->kept, ancestor);
    }
}

/* A new stream shard is about to be linked to these. */
static bool keep_declared_parents(struct planner *planner)
{
    const struct sync_shards *declared = &planner->plan->steps[SYNC_DECLARE];
    if (declared->declarations == NULL) {
        return true;
    }
    for (int32_t i = 0; i < declared->count; i++) {
        const struct shard_declaration *declaration = &declared->declarations[i];
        for (int32_t k = 0; k < declaration->parents_count; k++) {
            int32_t parent = find_partition(planner->topic, declaration->parents[k]);
            if (parent >= 0) {
                keep_unless_retired(planner, parent);
            }
            if (!step(planner, declaration->parents[k].len)) {
                return false;
            }
        }
    }
    return true;
}

/* A kept shard waits for all its ancestors. That includes the other parent of a merged descendant,
 * which is no ancestor of a listed name. */
static bool keep_ancestors(struct planner *planner)
{
    struct lineage_walk walk = lineage_walk_begin(planner->topic, NULL, planner->req->arena);
    for (int32_t child = 0; child < walk.count; child++) {
        int32_t ancestor;
        while (lineage_has(planner->kept, child) &&
               (ancestor = lineage_walk_next_ancestor(&walk, planner->topic, child)) >= 0) {
            keep_unless_retired(planner, ancestor);
            if (!step(planner, 0)) {
                return false;
            }
        }
        if (!step(planner, 0)) {
            return false;
        }
    }
    return true;
}

static bool mark_kept(struct planner *planner)
{
    const struct topic *topic = planner->topic;
    if (topic->lineage == NULL) {
        planner->kept = lineage_new_bits(topic, planner->req->arena);
        return keep_declared_parents(planner);
    }

    /* The descendants come first, since those of an ancestor are not kept. */
    planner->kept = lineage_mark_descendants(topic, planner->named, planner->req->arena);
    for (int32_t partition = 0; partition < topic->partitions_count; partition++) {
        /* A stream shard is read even if the list lacks it, so it needs its ancestors too. */
        bool is_read = lineage_shard(topic, partition)->is_stream &&
                       shard_names_phase(topic, partition) == SHARD_LIVE;
        if (is_read || lineage_has(planner->named, partition)) {
            lineage_mark(planner->kept, partition);
        }
    }
    if (!keep_declared_parents(planner)) {
        return false;
    }
    return keep_ancestors(planner);
}

/* ---- The shards of the topic ---- */

static struct span copy_name(struct planner *planner, int32_t partition)
{
    struct shard_label label = shard_names_label(planner->topic, partition);
    struct span name = label.phase == SHARD_VACANT ? label.former_name : label.name;
    return arena_copy(planner->req->arena, name);
}

static void plan_shard(struct planner *planner, int32_t partition)
{
    const struct shard *shard = lineage_shard(planner->topic, partition);
    enum shard_phase phase = shard_names_phase(planner->topic, partition);
    bool is_wanted = lineage_has(planner->named, partition);
    bool is_listed = !shard->is_unlisted;
    if (!shard->is_stream) {
        /* This also leaves a deleted parent alone, which unlisting would forget. */
        if (!shard_names_exists(planner->topic, partition)) {
            return;
        }
        is_wanted = is_wanted || lineage_has(planner->kept, partition);
        is_listed = phase == SHARD_LIVE;
    }

    if (is_listed && !is_wanted) {
        add_name(&planner->plan->steps[SYNC_UNLIST], copy_name(planner, partition));
    } else if (!is_listed && is_wanted) {
        struct sync_shards *relisted = &planner->plan->steps[SYNC_RELIST];
        if (relisted->declarations != NULL) {
            /* A declaration without parents leaves them as they are. */
            relisted->declarations[relisted->count] =
                (struct shard_declaration){.is_stream = shard->is_stream};
        }
        add_name(relisted, copy_name(planner, partition));
    }
}

static bool plan_shards(struct planner *planner)
{
    int32_t count = planner->topic->partitions_count;
    struct sync_shards *steps = planner->plan->steps;
    steps[SYNC_UNLIST] = new_shards(planner, count);
    steps[SYNC_RELIST] = new_shards(planner, count);
    if (planner->topic->lineage != NULL) {
        steps[SYNC_RELIST].declarations = new_declarations(planner, count);
    }

    if (!mark_kept(planner)) {
        return false;
    }
    for (int32_t partition = 0; partition < count; partition++) {
        plan_shard(planner, partition);
        if (!step(planner, 0)) {
            return false;
        }
    }
    return true;
}

struct request_error sync_plan_make(struct coordinator *c,
                                    struct request *req,
                                    const struct sync_list *list,
                                    struct sync_plan *plan)
{
    struct planner planner = {.c = c, .req = req, .list = list, .plan = plan};
    if (!find_topic(&planner)) {
        return shard_batch_version_conflict(req);
    }

    *plan = (struct sync_plan){0};
    plan->created = new_shards(&planner, list->count);
    plan->deferred = new_shards(&planner, list->count);
    plan->steps[SYNC_DECLARE] = new_shards(&planner, list->count);
    if (list->declarations != NULL) {
        plan->steps[SYNC_DECLARE].declarations = new_declarations(&planner, list->count);
    }
    if (list->requirements != NULL) {
        plan->steps[SYNC_DECLARE].requirements =
            arena_alloc_raw(req->arena, (size_t)list->count * sizeof *list->requirements);
    }
    if (planner.topic != NULL) {
        planner.named = lineage_new_bits(planner.topic, req->arena);
    }

    if (list->declarations != NULL) {
        struct request_error failure = check_parents(&planner);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
    }
    if (!plan_names(&planner)) {
        return shard_batch_version_conflict(req);
    }
    if (planner.topic == NULL) {
        return REQUEST_ERROR_NONE;
    }
    if (!plan_shards(&planner)) {
        return shard_batch_version_conflict(req);
    }
    return REQUEST_ERROR_NONE;
}
