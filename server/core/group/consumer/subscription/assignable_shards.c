#include "server/core/group/consumer/subscription/assignable_shards.h"

#include <string.h>

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/subscription/job_subscriptions.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_requirements.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

/* Costs, where a topic or a shard that needs no lookup has 1. */
enum { WORK_UNIT = 2, LOOKUP = 8, CHILD = 4 * LOOKUP };

/* Consecutive partitions that are alike in the group. Grants and owners are stored as ranges, so
 * one lookup serves many shards. */
struct run {
    uint64_t topic;
    int32_t first;
    int32_t end;
    bool is_granted;
    bool is_held;
};

/* One call of assignable_shards_continue(). */
struct pass {
    struct assignable_shards *assignable;
    struct arena *arena;
    const struct state *state;
    const struct group *group;
    bool has_pauses;
    bool is_leaving; /* the group is moving to Kafka */
    size_t place;    /* for state_topic_in_order() */
    struct run run;  /* the latest result of find_run() */
    int64_t cost;
    int64_t max;
};

static struct run find_run(struct pass *pass, uint64_t topic, int32_t partition)
{
    struct run *run = &pass->run;
    if (run->topic == topic && partition >= run->first && partition < run->end) {
        return *run;
    }

    pass->cost += 2 * LOOKUP;
    struct consumer_owners_interval held = consumer_owners_from(
        pass->group->consumer->owners, topic, partition, &(struct consumer_owners_cursor){0});
    *run = (struct run){topic, partition, held.end, .is_held = held.member != 0};

    const struct range_set *granted = &group_shards_of(pass->group)->granted;
    int32_t at = ranges_before((struct ranges){granted->ranges, granted->count}, topic, partition);
    if (at < granted->count && granted->ranges[at].topic == topic) {
        struct range next = granted->ranges[at];
        run->is_granted = next.first <= partition;
        run->end = min(run->end, run->is_granted ? ranges_end_of(next) : next.first);
    }
    return *run;
}

static void add_awaited(struct awaited_parents *awaited, struct range parent)
{
    const struct range *last = awaited->count == 0 ? NULL : &awaited->parents[awaited->count - 1];
    bool is_same_topic = last != NULL && last->topic == parent.topic;
    if (is_same_topic && last->first == parent.first) {
        return; /* both children of a split wait for it */
    }
    if (awaited->count == LIMIT_AWAITED_SHARDS) {
        awaited->is_cut = true;
        return;
    }
    awaited->parents = memory_grow(awaited->parents, awaited->count, sizeof parent);
    awaited->parents[awaited->count++] = parent;
}

static void await_parents(struct pass *pass, const struct topic *topic, const struct shard *child)
{
    for (int32_t i = 0; i < SHARD_PARENTS && child->parents[i] >= 0; i++) {
        int32_t parent = child->parents[i];
        if (lineage_is_consumed(pass->group, topic, parent) &&
            consumer_owner(pass->group, topic->id, parent) != NULL) {
            add_awaited(&pass->assignable->awaited, (struct range){topic->id, parent, 1});
        }
    }
}

static void withhold(struct assignable_shards *assignable, int32_t partition)
{
    lineage_mark(assignable->withheld_bits, partition);
    assignable->has_withheld = true;
}

/* Withholds the shard unless a member already holds it, as after the upgrade of a classic group. */
static void withhold_if_free(struct pass *pass, const struct topic *topic, int32_t partition)
{
    struct assignable_shards *assignable = pass->assignable;
    if (lineage_has(assignable->withheld_bits, partition)) {
        return;
    }
    pass->cost += LOOKUP;
    if (consumer_owner(pass->group, topic->id, partition) == NULL) {
        withhold(assignable, partition);
    }
}

/* A reopened shard must not run while a member still holds a descendant, since both have records of
 * the same keys. One scan visits each ancestor at most once. */
static void withhold_ancestors(struct pass *pass, const struct topic *topic, int32_t held)
{
    struct assignable_shards *assignable = pass->assignable;
    if (assignable->ancestors.count == 0) {
        assignable->ancestors = lineage_walk_begin(topic, NULL, pass->arena);
    }

    int32_t scanned = assignable->topics[assignable->topics_count].partition_count;
    int32_t ancestor;
    while ((ancestor = lineage_walk_next_ancestor(&assignable->ancestors, topic, held)) >= 0) {
        pass->cost++;
        if (ancestor < scanned) {
            withhold_if_free(pass, topic, ancestor);
        }
    }
}

/* [child] has no grant. */
static void scan_child(struct pass *pass, const struct topic *topic, int32_t child)
{
    struct assignable_shards *assignable = pass->assignable;
    pass->cost += CHILD;
    /* The bitmap has no room for a parent that was added during the scan. Another scan follows. */
    const struct shard *shard = lineage_shard(topic, child);
    if (max(shard->parents[0], shard->parents[1]) >= assignable->walk.count) {
        return;
    }
    if (lineage_is_ready(pass->group, topic, child, assignable->ready_bits)) {
        /* Parents are visited first, so one pass covers all generations of shards. */
        lineage_mark(assignable->ready_bits, child);
        return;
    }
    await_parents(pass, topic, shard);
    if (shard->state != SHARD_RETIRED && lineage_awaits_grant(pass->group, topic, child)) {
        lineage_mark(assignable->blocking_bits, child);
    }
}

/* Whether the scan has found that no parent of [child] is consumed and reached by the group. */
static bool are_parents_blocking(const struct assignable_shards *assignable,
                                 const struct shard *child)
{
    for (int32_t i = 0; i < SHARD_PARENTS && child->parents[i] >= 0; i++) {
        int32_t parent = child->parents[i];
        if (parent >= assignable->walk.count || !lineage_has(assignable->blocking_bits, parent)) {
            return false;
        }
    }
    return true;
}

/* For most shards the result does not depend on the group, and needs no lookup. */
static void scan_shard(struct pass *pass, const struct topic *topic, int32_t partition)
{
    struct assignable_shards *assignable = pass->assignable;
    const struct shard *shard =
        topic->lineage == NULL ? &lineage_default_shard : lineage_at(topic->lineage, partition);
    pass->cost++;
    bool is_child = shard->parents[0] >= 0;
    struct run run = {0};
    if (is_child) {
        run = find_run(pass, topic->id, partition);
    }
    bool lacks_grant = is_child && !run.is_granted;

    /* In a stream with a backlog, nearly all shards wait behind others, whatever their offsets. */
    bool is_untouched = lacks_grant && !run.is_held && shard->state != SHARD_RETIRED;
    if (is_untouched && are_parents_blocking(assignable, shard)) {
        withhold(assignable, partition);
        lineage_mark(assignable->blocking_bits, partition);
        return;
    }

    bool is_withheld = shard->state != SHARD_ACTIVE;
    bool may_have_records = shard->state == SHARD_SEALED && shard->end != 0;
    bool may_be_finished = group_has_finished_shards(pass->group);
    bool depends_on_group = is_child || may_have_records || may_be_finished;
    if (depends_on_group || topic->labels != NULL) {
        is_withheld = lineage_is_withheld(pass->group, topic, partition);
        bool needs_offset = shard->state == SHARD_SEALED || may_be_finished;
        pass->cost += needs_offset ? LOOKUP : 1;
    }

    if (is_withheld) {
        withhold(assignable, partition);
    } else {
        lineage_mark(assignable->blocking_bits, partition); /* it is not consumed */
    }
    /* It is still held from before its grant was revoked. */
    if (lacks_grant && is_withheld && run.is_held) {
        withhold_ancestors(pass, topic, partition);
        add_awaited(&assignable->awaited, (struct range){topic->id, partition, 1});
    }
    if (lacks_grant) {
        scan_child(pass, topic, partition);
    }
}

/* A deleted shard is ready only for the sake of its descendants, and gets no grant. */
static void grant_ready(struct assignable_shards *assignable, const struct topic *topic)
{
    for (int32_t word = 0; 64 * word < assignable->walk.count; word++) {
        for (uint64_t left = assignable->ready_bits[word]; left != 0; left &= left - 1) {
            int32_t child = 64 * word + __builtin_ctzll(left);
            if (shard_names_exists(topic, child)) {
                child_grants_add_child(&assignable->grants, topic->id, child);
            }
        }
    }
}

static void note_requirements(struct assignable_shards *assignable,
                              const struct group *group,
                              const struct topic *topic)
{
    if (group_requirements_apply(group, topic)) {
        assignable->has_requirements = true;
    }
    bool is_newer = topic->requirements_version > assignable->requirements_version;
    if (is_newer && !group_requirements_are_ignored(group)) {
        assignable->requirements_version = topic->requirements_version;
    }
}

/* Returns whether the topic is complete. Ignores partitions added during the scan. */
static bool scan_shards(struct pass *pass, const struct topic *topic, struct assignor_topic *out)
{
    struct assignable_shards *assignable = pass->assignable;
    if (assignable->next == 0) {
        pass->cost += LOOKUP;
        assignable->has_weights = assignable->has_weights || shard_names_counts(topic).weighted > 0;
        note_requirements(assignable, pass->group, topic);
        out->has_lifecycle = lineage_has_lifecycle(pass->group, topic);
        if (!lineage_may_withhold(pass->group, topic)) {
            return true;
        }
        assignable->shards_count += topic->partitions_count;
        assignable->withheld_bits = lineage_new_bits(topic, pass->arena);
        assignable->has_withheld = false;
        assignable->ancestors = (struct lineage_walk){0};
        assignable->ready_bits = lineage_new_bits(topic, pass->arena);
        assignable->blocking_bits = lineage_new_bits(topic, pass->arena);
        assignable->walk = lineage_walk_begin(topic, NULL, pass->arena);
    }

    do {
        /* The walk may come to a parent beyond the group's limit of partitions. */
        int32_t partition = lineage_walk_next(&assignable->walk, topic);
        while (partition >= out->partition_count) {
            partition = lineage_walk_next(&assignable->walk, topic);
        }
        scan_shard(pass, topic, partition);
        assignable->next++;
    } while (assignable->next < out->partition_count && pass->cost < pass->max);
    out->withheld = assignable->has_withheld ? assignable->withheld_bits : NULL;
    if (assignable->next < out->partition_count) {
        return false;
    }
    if (!assignable->defers_grants) {
        grant_ready(assignable, topic);
    }
    return true;
}

/* Adds the paused partitions to the withheld ones of a topic whose scan is complete. */
static void withhold_paused(struct pass *pass,
                            const struct topic *topic,
                            struct assignor_topic *out)
{
    struct range_set paused = {0};
    group_policy_paused(pass->group, topic, &paused, pass->arena);
    pass->cost += LOOKUP;
    if (paused.count == 0) {
        return;
    }

    size_t size = ((size_t)out->partition_count + 63) / 64 * sizeof(uint64_t);
    uint64_t *bits = arena_alloc(pass->arena, size);
    if (out->withheld != NULL) {
        memcpy(bits, out->withheld, size);
    }

    for (int32_t i = 0; i < paused.count; i++) {
        const struct range *range = &paused.ranges[i];
        int32_t end = min(range->first + range->count, out->partition_count);
        for (int32_t p = range->first; p < end; p++) {
            lineage_mark(bits, p);
        }
        pass->cost += range->count;
    }
    out->withheld = bits;
}

/* The members of a group that is moving to Kafka must revoke everything: R32 (moves). */
static void withhold_all(struct pass *pass, struct assignor_topic *out)
{
    size_t size = ((size_t)out->partition_count + 63) / 64 * sizeof(uint64_t);
    uint64_t *bits = arena_alloc(pass->arena, size);
    for (int32_t partition = 0; partition < out->partition_count; partition++) {
        lineage_mark(bits, partition);
    }
    pass->cost += out->partition_count;
    out->withheld = bits;
}

/* Returns how many of a topic's partitions fit into the group's limit. */
static int32_t admit(struct assignable_shards *assignable, int32_t partitions)
{
    int32_t admitted = min(partitions, assignable->partitions_left);
    assignable->partitions_left -= admitted;
    assignable->partitions_cut += partitions - admitted;
    return admitted;
}

/* Where the group wants to start in the topic that is being scanned. GROUP_START_UNSET: nowhere, as
 * with Kafka consumers, which decide it themselves. */
static enum group_start wanted_start(const struct job_subscriptions *subscriptions,
                                     const struct group *group)
{
    if (group_start_setting(group) == GROUP_START_LATEST) {
        return GROUP_START_LATEST;
    }
    if (subscriptions->starts == NULL) {
        return GROUP_START_UNSET;
    }
    return subscriptions->starts[subscriptions->assignable.topics_count];
}

/* The start to fix now in the topic that is being scanned, or GROUP_START_UNSET. */
static enum group_start start_of(const struct job_subscriptions *subscriptions,
                                 const struct group *group)
{
    enum group_start start = wanted_start(subscriptions, group);
    /* An import may still say that the group has started the topic: R35 (lost offsets). */
    if (start == GROUP_START_LATEST && lost_offsets_pause(group) != NULL) {
        return GROUP_START_UNSET;
    }
    return start;
}

/* Notes the topic if the group has yet to start it. Returns false if its start is deferred, so that
 * it must count as empty. */
static bool check_start(struct pass *pass, uint64_t topic, enum group_start start)
{
    struct assignable_shards *assignable = pass->assignable;
    if (start == GROUP_START_UNSET) {
        return true;
    }

    pass->cost += LOOKUP;
    if (group_start_is_fixed(pass->group, topic)) {
        return true;
    }
    bool is_deferred = assignable->deferred_from != 0 && topic >= assignable->deferred_from;
    if (is_deferred && !topic_starts_is_running(pass->group, topic)) {
        assignable->has_deferred = true;
        return false;
    }
    if (assignable->is_over_quota &&
        topic_starts_may_store(pass->group, state_topic_by_id(pass->state, topic), start)) {
        return false;
    }
    child_grants_add_topic(&assignable->grants, (struct new_topic_start){topic, start});
    return true;
}

static void begin_scan(struct pass *pass, int32_t topics_count)
{
    struct assignable_shards *assignable = pass->assignable;
    size_t size = (size_t)topics_count * sizeof *assignable->topics;
    assignable->topics = arena_alloc_raw(pass->arena, size);

    /* Placement needs [resumed] to return suspended shards to their owners, and to retain draining
     * members for them. */
    bool may_suspend = pass->has_pauses || pass->is_leaving;
    if (may_suspend || group_policy_rules(pass->group, POLICY_DRAIN).count > 0) {
        assignable->resumed = arena_alloc_raw(pass->arena, size);
    }
    assignable->awaited.steps = pass->group->consumer->steps_hash;
}

/* Begins or continues the scan of the next topic. Returns whether [out] is complete. */
static bool scan_topic(struct pass *pass,
                       const struct job_subscriptions *subscriptions,
                       uint64_t id,
                       struct assignor_topic *out)
{
    struct topic_summary summary = state_topic_summary(pass->state, id, &pass->place);
    bool is_beginning = pass->assignable->next == 0;
    pass->cost++;

    /* If the topic was deleted in the middle of its scan, this discards what was found. */
    if (is_beginning || !summary.exists) {
        int32_t admitted = admit(pass->assignable, summary.partitions_count);
        *out = (struct assignor_topic){.partition_count = admitted};
    }

    bool is_cut = out->partition_count == 0 && summary.partitions_count > 0;
    if (!summary.exists || is_cut) {
        return true;
    }

    if (is_beginning) {
        if (!check_start(pass, id, start_of(subscriptions, pass->group))) {
            out->partition_count = 0;
            return true;
        }
    }
    if (summary.is_plain && !group_has_finished_shards(pass->group)) {
        return true;
    }
    const struct topic *topic = state_topic_in_order(pass->state, id, &pass->place);
    return scan_shards(pass, topic, out);
}

/* Withholds the shards that are only suspended, after saving the result without them. */
static void finish_topic(struct pass *pass, uint64_t id, struct assignor_topic *out)
{
    struct assignable_shards *assignable = pass->assignable;
    if (assignable->resumed != NULL) {
        assignable->resumed[assignable->topics_count] = *out;
    }
    if (pass->is_leaving && out->partition_count > 0) {
        withhold_all(pass, out);
    } else if (pass->has_pauses && out->partition_count > 0) {
        const struct topic *topic = state_topic_in_order(pass->state, id, &pass->place);
        withhold_paused(pass, topic, out);
    }
    assignable->topics_count++;
    assignable->next = 0;
}

int64_t assignable_shards_continue(struct job_subscriptions *subscriptions,
                                   const struct state *state,
                                   const struct group *group,
                                   int64_t max)
{
    struct assignable_shards *assignable = &subscriptions->assignable;
    struct pass pass = {
        .assignable = assignable,
        .arena = &subscriptions->arena,
        .state = state,
        .group = group,
        .has_pauses = group_policy_rules(group, POLICY_PAUSE).count > 0,
        .is_leaving = group_routes_is_leaving(state, group->name),
        .max = max * WORK_UNIT,
    };
    if (assignable->topics == NULL) {
        begin_scan(&pass, subscriptions->topics_count);
    }

    while (assignable->topics_count < subscriptions->topics_count && pass.cost < pass.max) {
        uint64_t id = subscriptions->topics[assignable->topics_count];
        struct assignor_topic *out = &assignable->topics[assignable->topics_count];
        if (scan_topic(&pass, subscriptions, id, out)) {
            finish_topic(&pass, id, out);
        }
    }
    return (pass.cost + WORK_UNIT - 1) / WORK_UNIT;
}

void assignable_shards_take(struct assignable_shards *assignable,
                            struct child_grants *grants,
                            struct awaited_parents *awaited)
{
    *grants = assignable->grants;
    *awaited = assignable->awaited;
    assignable->grants = (struct child_grants){0};
    assignable->awaited = (struct awaited_parents){0};
    assignable->is_taken = true;
}

void assignable_shards_close(struct assignable_shards *assignable)
{
    child_grants_close(&assignable->grants);
    free(assignable->awaited.parents);
}

int32_t assignable_shards_withheld(const struct assignor_topic *topic, int32_t first, int32_t count)
{
    if (topic->withheld == NULL) {
        return 0;
    }

    int32_t end = min(first + count, topic->partition_count);
    int32_t found = 0;
    /* Count one word at a time, after shifting out the bits before [at], and those from
     * [end] on. */
    for (int32_t at = first; at < end; at += 64 - at % 64) {
        uint64_t word = topic->withheld[at / 64] >> (at % 64);
        if (end - at < 64) {
            word <<= 64 - (end - at);
        }
        found += __builtin_popcountll(word);
    }
    return found;
}
