/* The table of shards of placement_steps.h: converts between each member's ranges and each shard's
 * owner. */
#include "server/core/assignor/assign_ranges.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/placement/placement_steps.h"
#include "server/core/group/consumer/subscription/assignable_shards.h"
#include "server/core/group/consumer/subscription/job_subscriptions.h"

int32_t *placement_ints(const struct placement_run *run, int32_t count, int32_t value)
{
    int32_t *ints = arena_alloc_raw(run->scratch, (size_t)count * sizeof *ints);
    for (int32_t i = 0; i < count; i++) {
        ints[i] = value;
    }
    return ints;
}

struct placed_shard *placement_shard(const struct placement_run *run,
                                     int32_t topic,
                                     int32_t partition)
{
    if (topic < 0 || partition >= run->job->input.topics[topic].partition_count) {
        return NULL;
    }
    return &run->shards[run->first[topic] + partition];
}

int32_t placement_topic_index(const struct job *job, uint64_t topic_id)
{
    return ids_find(job->topics, job->input.topic_count, topic_id);
}

void placement_set_push(const struct placement_run *run,
                        struct range_set *set,
                        const struct placed_shard *shard)
{
    struct range range = {run->job->topics[shard->topic], shard->partition, 1};
    range_set_push(set, &run->job->plan->arena, range);
}

bool placement_set_has(const struct placement_run *run,
                       const struct range_set *set,
                       const struct placed_shard *shard)
{
    uint64_t topic_id = run->job->topics[shard->topic];
    return ranges_find(set->ranges, set->count, topic_id, shard->partition) != NULL;
}

/* ---- From ranges to owners ---- */

static struct placed_shard unowned_shard(const struct job *job, int32_t topic, int32_t partition)
{
    struct placed_shard shard = {
        .topic = topic,
        .partition = partition,
        .kind = topic,
        .target = NO_MEMBER,
        .standby = NO_MEMBER,
        .former = NO_MEMBER,
        .current = NO_MEMBER,
        .planned = NO_MEMBER,
        .is_withheld = assignable_shards_withheld(&job->input.topics[topic], partition, 1) > 0,
    };
    const struct assignor_topic *resumed = job->subscriptions->assignable.resumed;
    if (shard.is_withheld && resumed != NULL) {
        shard.is_suspended = assignable_shards_withheld(&resumed[topic], partition, 1) == 0;
    }
    return shard;
}

static void read_target(const struct placement_run *run, int32_t at)
{
    const struct assignor_member *member = &run->job->input.members[at];
    for (int32_t i = 0; i < member->current_count; i++) {
        struct assignor_range range = member->current[i];
        if (!placement_subscribes(run, at, range.topic)) {
            continue;
        }
        for (int32_t p = range.first; p < range.first + range.count; p++) {
            struct placed_shard *shard = placement_shard(run, range.topic, p);
            if (shard == NULL) {
                continue;
            }
            shard->target = at;
            if (!placement_has_requirements(shard) || placement_may_own(run, at, shard)) {
                shard->current = at;
            }
        }
    }
}

void placement_list_shards(struct placement_run *run)
{
    const struct assignor_input *input = &run->job->input;
    run->first = placement_ints(run, input->topic_count, 0);
    for (int32_t t = 0; t < input->topic_count; t++) {
        run->first[t] = run->shards_count;
        run->shards_count += input->topics[t].partition_count;
    }

    run->shards = arena_alloc(run->scratch, (size_t)run->shards_count * sizeof *run->shards);
    for (int32_t t = 0; t < input->topic_count; t++) {
        for (int32_t p = 0; p < input->topics[t].partition_count; p++) {
            run->shards[run->first[t] + p] = unowned_shard(run->job, t, p);
        }
    }

    placement_classify(run);
    for (int32_t i = 0; i < run->members_count; i++) {
        read_target(run, i);
    }
}

/* ---- From owners to ranges ---- */

/* One assignment per member, to which shards are added in ascending order. */
struct collection {
    struct assign_ranges *lists;
    struct assignor_assignment *all;
};

static struct collection collection_new(const struct placement_run *run)
{
    size_t count = (size_t)run->members_count;
    struct collection collection = {arena_alloc(run->scratch, count * sizeof *collection.lists),
                                    arena_alloc(run->scratch, count * sizeof *collection.all)};
    for (size_t i = 0; i < count; i++) {
        assign_ranges_init(&collection.lists[i], run->scratch, 0);
    }
    return collection;
}

static void collect(struct collection collection, int32_t owner, struct assignor_range shard)
{
    if (owner == NO_MEMBER) {
        return;
    }
    struct assign_ranges *list = &collection.lists[owner];
    if (list->count > 0 && assign_ranges_are_adjacent(list->at[list->count - 1], shard)) {
        list->at[list->count - 1].count++;
    } else {
        assign_ranges_push(list, shard);
    }
    int32_t count = collection.all[owner].partition_count + 1;
    collection.all[owner] = (struct assignor_assignment){list->at, list->count, count};
}

struct assignor_assignment *placement_collect_current(const struct placement_run *run)
{
    struct collection collection = collection_new(run);
    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[run->by_kind[i]];
        collect(collection, shard->current,
                (struct assignor_range){shard->kind, placement_number_of(run, i), 1});
    }
    return collection.all;
}

struct assignor_assignment *placement_collect_planned(const struct placement_run *run)
{
    struct collection collection = collection_new(run);
    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[i];
        collect(collection, shard->planned,
                (struct assignor_range){shard->topic, shard->partition, 1});
    }
    return collection.all;
}
