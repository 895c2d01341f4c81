#include "server/core/assignor/weighted.h"

#include <stdlib.h>

#include "server/core/assignor/weighted_moves.h"

static void add_items(struct weighted_plan *weighted, struct assignor_range range, int32_t owner)
{
    const int32_t *weights = weighted->plan->input->topics[range.topic].weights;
    for (int32_t p = range.first; p < range.first + range.count; p++) {
        weighted->items[weighted->items_count++] = (struct weighted_item){
            .topic = range.topic,
            .partition = p,
            .weight = weights[p],
            .owner = owner,
            .previous_owner = owner,
        };
    }
}

/* Step 1 of weighted.h: lists the members, and an item for each partition that they keep. */
static void keep(struct weighted_plan *weighted, struct assign_plan *plan)
{
    int32_t *placed = assign_plan_ints(plan, plan->class_count);
    struct assign_ranges kept;
    assign_ranges_init(&kept, plan->arena, 1);
    for (int32_t rank = 0; rank < plan->member_count; rank++) {
        const struct assignor_member *member = assign_plan_member(plan, rank);
        int32_t class = plan->class_of[rank];
        int32_t owner = plan->class_start[class] + placed[class];
        placed[class]++;

        kept.count = 0;
        for (int32_t i = 0; i < member->current_count; i++) {
            struct assignor_range range = assign_plan_clip(plan, member->current[i]);
            int32_t group = range.count == 0 ? -1 : plan->group_of[range.topic];
            if (group >= 0 && assign_plan_edge(plan, class, group) >= 0) {
                assign_pool_claim(&plan->pool, range, &kept);
            }
        }
        for (int32_t i = 0; i < kept.count; i++) {
            add_items(weighted, kept.at[i], owner);
        }
        weighted->owners[owner] =
            (struct weighted_owner){.capacity = member->capacity, .is_new = kept.count == 0};
    }
}

static int by_owner(const void *left, const void *right)
{
    const struct weighted_item *a = left;
    const struct weighted_item *b = right;
    if (a->owner != b->owner) {
        return a->owner - b->owner;
    }
    if (a->topic != b->topic) {
        return a->topic - b->topic;
    }
    return a->partition - b->partition;
}

static int by_weight(const void *left, const void *right)
{
    const struct weighted_item *a = left;
    const struct weighted_item *b = right;
    if (a->weight != b->weight) {
        return b->weight - a->weight; /* the heaviest first */
    }
    return by_owner(a, b);
}

/* Whether exchanging the new owners of two items changes neither a load nor the number of moves. */
static bool can_swap(const struct weighted_item *a, const struct weighted_item *b)
{
    bool do_both_move = a->owner != a->previous_owner && b->owner != b->previous_owner;
    if (!do_both_move || a->previous_owner != b->previous_owner) {
        return false;
    }
    return a->topic == b->topic && a->weight == b->weight;
}

/* Partitions of equal weight were assigned round-robin. Swaps them so that each member gets
 * consecutive partitions, and therefore few ranges. */
static void make_contiguous(const struct weighted_plan *weighted)
{
    int32_t *partitions = assign_plan_ints(weighted->plan, weighted->items_count);
    int32_t at = 0;
    while (at < weighted->items_count) {
        /* The items are still sorted by_weight(), so the partitions of such a run ascend. */
        struct weighted_item *equal = &weighted->items[at];
        partitions[0] = equal->partition;
        int32_t count = 1;
        while (at + count < weighted->items_count && can_swap(equal, &equal[count])) {
            partitions[count] = equal[count].partition;
            count++;
        }

        qsort(equal, (size_t)count, sizeof *equal, by_owner);
        for (int32_t i = 0; i < count; i++) {
            equal[i].partition = partitions[i];
        }
        at += count;
    }
}

static void collect(const struct weighted_plan *weighted, struct assignor_assignment *assignments)
{
    const struct assign_plan *plan = weighted->plan;
    struct assignor_range *ranges =
        arena_alloc_raw(plan->arena, (size_t)weighted->items_count * sizeof *ranges);
    int32_t count = 0;
    qsort(weighted->items, (size_t)weighted->items_count, sizeof *weighted->items, by_owner);
    for (int32_t i = 0; i < weighted->items_count; i++) {
        const struct weighted_item *item = &weighted->items[i];
        struct assignor_assignment *assignment =
            &assignments[plan->order[plan->class_ranks[item->owner]]];
        bool is_first = assignment->partition_count == 0;
        if (is_first) {
            assignment->ranges = &ranges[count];
        }
        assignment->partition_count++;

        struct assignor_range range = {item->topic, item->partition, 1};
        if (!is_first && assign_ranges_are_adjacent(ranges[count - 1], range)) {
            ranges[count - 1].count++;
        } else {
            ranges[count++] = range;
            assignment->range_count++;
        }
    }
}

void weighted_assign(struct assign_plan *plan, struct assignor_result *result)
{
    struct weighted_plan weighted = {.plan = plan};
    size_t count = 0;
    for (int32_t i = 0; i < plan->group_count; i++) {
        count += (size_t)plan->group_size[i];
    }
    if (count == 0) {
        return;
    }

    weighted.owners =
        arena_alloc_raw(plan->arena, (size_t)plan->member_count * sizeof *weighted.owners);
    weighted.items = arena_alloc_raw(plan->arena, count * sizeof *weighted.items);
    keep(&weighted, plan);

    /* What nobody has kept is still in the pool, and has no owner yet. */
    struct assign_cursor cursor = {.topics = plan->group_topics,
                                   .topic_count = plan->group_start[plan->group_count]};
    struct assignor_range range;
    while (assign_pool_next(&plan->pool, &cursor, ASSIGNOR_PARTITIONS, &range)) {
        add_items(&weighted, range, -1);
    }

    qsort(weighted.items, count, sizeof *weighted.items, by_weight);
    result->moves = weighted_moves(&weighted);
    result->steps = weighted.steps;
    result->is_exhausted = weighted.steps >= plan->input->steps;
    make_contiguous(&weighted);
    collect(&weighted, result->assignments);
}
