#include "server/core/assignor/weighted_receivers.h"

#include <stdlib.h>

struct weighted_receivers {
    /* An owner's *place* is its index in the order of class and band. */
    int32_t *owner_at;        /* by place */
    int32_t *place_of;        /* by owner */
    int32_t *band_end;        /* by place: the first place of the next band or class */
    struct tournament levels; /* by place: the level after taking a partition of the mean weight */
};

/* Two bands for each power of two, so that 1, 2, 3, 4, 6 and 8 each have their own. */
static int32_t band_of(int32_t capacity)
{
    int32_t power = 31 - __builtin_clz((uint32_t)capacity);
    bool is_upper_half = 2 * capacity >= 3 << power;
    return 2 * power + (is_upper_half ? 1 : 0);
}

struct banded {
    int32_t band, owner;
};

static int by_band(const void *left, const void *right)
{
    const struct banded *a = left;
    const struct banded *b = right;
    return a->band != b->band ? a->band - b->band : a->owner - b->owner;
}

void weighted_receivers_init(struct weighted_plan *weighted)
{
    const struct assign_plan *plan = weighted->plan;
    struct weighted_receivers *receivers = arena_alloc(plan->arena, sizeof *receivers);
    receivers->owner_at = assign_plan_ints(plan, plan->member_count);
    receivers->place_of = assign_plan_ints(plan, plan->member_count);
    receivers->band_end = assign_plan_ints(plan, plan->member_count);
    tournament_init(&receivers->levels, plan->member_count, plan->arena);
    weighted->receivers = receivers;

    struct banded *order = arena_alloc_raw(plan->arena, (size_t)plan->member_count * sizeof *order);
    for (int32_t i = 0; i < plan->member_count; i++) {
        order[i] = (struct banded){band_of(weighted->owners[i].capacity), i};
    }
    for (int32_t class = 0; class < plan->class_count; class++) {
        int32_t start = plan->class_start[class];
        int32_t end = plan->class_start[class + 1];
        qsort(&order[start], (size_t)(end - start), sizeof *order, by_band);
        for (int32_t place = end - 1; place >= start; place--) {
            bool is_last = place + 1 == end || order[place + 1].band != order[place].band;
            receivers->band_end[place] = is_last ? place + 1 : receivers->band_end[place + 1];
            receivers->owner_at[place] = order[place].owner;
            receivers->place_of[order[place].owner] = place;
        }
    }
}

void weighted_receivers_set(struct weighted_plan *weighted, int32_t owner, bool is_receiver)
{
    int64_t key = TOURNAMENT_OUT;
    if (is_receiver) {
        key = weighted_level_with(&weighted->owners[owner], weighted->mean_weight);
    }
    tournament_set(&weighted->receivers->levels, weighted->receivers->place_of[owner], key);
}

/* Returns the better receiver of [owner], which may be -1, and the best one of these places. */
static int32_t better_of(struct weighted_plan *weighted,
                         int32_t owner,
                         int32_t start,
                         int32_t end,
                         int32_t weight)
{
    weighted->steps++;
    int32_t place = tournament_winner(&weighted->receivers->levels, start, end, -1);
    if (place < 0) {
        return owner;
    }
    int32_t other = weighted->receivers->owner_at[place];
    if (owner < 0) {
        return other;
    }
    int64_t level = weighted_level_with(&weighted->owners[owner], weight);
    int64_t other_level = weighted_level_with(&weighted->owners[other], weight);
    bool is_better = other_level < level || (other_level == level && other < owner);
    return is_better ? other : owner;
}

int32_t weighted_receivers_find(struct weighted_plan *weighted, const struct weighted_item *item)
{
    const struct assign_plan *plan = weighted->plan;
    int32_t group = plan->group_of[item->topic];
    const int32_t *edges = &plan->group_edges[plan->group_edge_start[group]];
    int32_t count = assign_plan_edges_of_group(plan, group);
    if (!weighted_has_steps(weighted)) {
        /* The work limit is reached, so look at only one class, and at another one next time. */
        edges += weighted->steps % count;
        count = 1;
    }
    /* The heaviest items come first, and they gain the most from the bands. */
    bool uses_bands = weighted->steps < plan->input->steps / 2;

    int32_t receiver = -1;
    for (int32_t i = 0; i < count; i++) {
        const int32_t *class = &plan->class_start[plan->edge_class[edges[i]]];
        int32_t start = class[0];
        while (start < class[1]) {
            int32_t end = uses_bands ? weighted->receivers->band_end[start] : class[1];
            receiver = better_of(weighted, receiver, start, end, item->weight);
            start = end;
        }
    }
    return receiver;
}
