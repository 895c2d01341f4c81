#include "server/core/assignor/weighted_moves.h"

#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "server/core/assignor/weighted.h"
#include "server/core/assignor/weighted_receivers.h"

/* Whether [level] exceeds [other] by more than [percent]. */
static bool is_above(int64_t level, int64_t other, int percent)
{
    /* This is other * percent / 100, which could overflow if it were computed directly. */
    int64_t margin = (other / 100) * percent + (other % 100) * percent / 100;
    return level - other > margin;
}

static void add_load(struct weighted_plan *weighted, int32_t at, int64_t more)
{
    weighted->owners[at].load += more;
    weighted_receivers_set(weighted, at, weighted->owners[at].is_receiver);
}

static void set_receiver(struct weighted_plan *weighted, int32_t at, bool is_receiver)
{
    weighted->owners[at].is_receiver = is_receiver;
    add_load(weighted, at, 0);
}

/* ---- Unassigned items ---- */

struct unassigned {
    int64_t capacity; /* of the members that may take it */
    struct weighted_item *item;
};

static int by_capacity(const void *left, const void *right)
{
    const struct unassigned *a = left;
    const struct unassigned *b = right;
    if (a->capacity != b->capacity) {
        return a->capacity < b->capacity ? -1 : 1;
    }
    return (a->item > b->item) - (a->item < b->item); /* the heaviest first */
}

/* Returns the total capacity of each group's subscribers. */
static int64_t *group_capacities(const struct weighted_plan *weighted)
{
    const struct assign_plan *plan = weighted->plan;
    int64_t *capacities = arena_alloc(plan->arena, (size_t)plan->group_count * sizeof *capacities);
    for (int32_t i = 0; i < plan->class_count; i++) {
        int64_t capacity = 0;
        for (int32_t at = plan->class_start[i]; at < plan->class_start[i + 1]; at++) {
            capacity += weighted->owners[at].capacity;
        }
        for (int32_t edge = plan->class_edge_start[i]; edge < plan->class_edge_start[i + 1];
             edge++) {
            capacities[plan->edge_group[edge]] += capacity;
        }
    }
    return capacities;
}

/* Step 2. Items that few members may take come first, or the others would fill those members. */
static void place_unassigned(struct weighted_plan *weighted)
{
    const struct assign_plan *plan = weighted->plan;
    const int64_t *capacities = group_capacities(weighted);
    struct unassigned *order =
        arena_alloc_raw(plan->arena, (size_t)weighted->items_count * sizeof *order);
    size_t count = 0;
    for (int32_t i = 0; i < weighted->items_count; i++) {
        struct weighted_item *item = &weighted->items[i];
        if (item->owner < 0) {
            order[count++] = (struct unassigned){capacities[plan->group_of[item->topic]], item};
        }
    }
    if (plan->group_count > 1) {
        qsort(order, count, sizeof *order, by_capacity);
    }

    for (size_t i = 0; i < count; i++) {
        struct weighted_item *item = order[i].item;
        item->owner = weighted_receivers_find(weighted, item);
        add_load(weighted, item->owner, item->weight);
    }
}

/* ---- Choosing a move ---- */

/* A series of moves: step 3 of weighted.h, or step 4 if it is damped. */
struct round {
    bool is_damped;
    int percent;      /* how far a donor must be above the mean and above its receiver */
    int64_t load;     /* of the members included in the mean */
    int64_t capacity; /* of the same */
};

struct move {
    struct weighted_item **link; /* in the donor's list; NULL: no worthwhile move */
    int32_t receiver;
    int64_t gain; /* by how much the higher of the two levels falls */
};

static bool is_worthwhile(const struct weighted_plan *weighted,
                          const struct round *round,
                          const struct weighted_owner *donor,
                          struct move move)
{
    if (!round->is_damped) {
        return move.gain > 0;
    }
    const struct weighted_owner *receiver = &weighted->owners[move.receiver];
    if (!is_above(weighted_level_with(donor, 0), weighted_level_with(receiver, 0),
                  round->percent)) {
        return false;
    }

    /* Noise in the loads must not cause moves. */
    if (move.gain <= weighted_level_of((*move.link)->weight, donor->capacity) / 3) {
        return false;
    }

    /* Idle partitions stay, because moving them gains next to nothing. */
    int64_t mean = weighted_level_of(round->load, round->capacity);
    return is_above(mean + move.gain, mean, WEIGHTED_GAIN_PERCENT) ||
           move.gain >= weighted_level_of(weighted->mean_weight, donor->capacity) / 2;
}

/* Returns the donor's move with the highest gain. Unlinks items that are not worth moving: the
 * levels only converge, so they never will be. */
static struct move find_move(struct weighted_plan *weighted,
                             const struct round *round,
                             struct weighted_owner *donor)
{
    struct move best = {0};
    struct weighted_item **link = &donor->heaviest;
    while (*link != NULL && weighted_has_steps(weighted)) {
        struct weighted_item *item = *link;
        int32_t receiver = weighted_receivers_find(weighted, item);
        if (receiver < 0) {
            *link = item->next;
            continue;
        }

        int64_t donor_after = weighted_level_with(donor, -item->weight);
        int64_t receiver_after = weighted_level_with(&weighted->owners[receiver], item->weight);
        int64_t gain = weighted_level_with(donor, 0) - max(donor_after, receiver_after);
        struct move move = {.link = link, .receiver = receiver, .gain = gain};
        if (!is_worthwhile(weighted, round, donor, move)) {
            *link = item->next;
            continue;
        }

        if (move.gain >= best.gain) {
            best = move;
        }
        if (receiver_after <= donor_after) {
            break; /* lighter ones gain less */
        }
        link = &item->next;
    }
    return best;
}

/* ---- Rounds ---- */

static bool is_pinned(const struct weighted_plan *weighted, const struct weighted_item *item)
{
    const uint64_t *pinned = weighted->plan->input->topics[item->topic].pinned;
    uint64_t bit = UINT64_C(1) << (item->partition % 64);
    return pinned != NULL && (pinned[item->partition / 64] & bit) != 0;
}

/* The lowest key wins a tournament, so the level is negated. */
static void rank_donor(struct weighted_plan *weighted, int32_t at)
{
    tournament_set(&weighted->donors, at, -weighted_level_with(&weighted->owners[at], 0));
}

static void begin_round(struct weighted_plan *weighted, struct round *round)
{
    const struct assign_plan *plan = weighted->plan;
    for (int32_t i = 0; i < plan->member_count; i++) {
        struct weighted_owner *owner = &weighted->owners[i];
        const int32_t *edges = &plan->class_edge_start[plan->class_of[plan->class_ranks[i]]];
        owner->heaviest = NULL;
        set_receiver(weighted, i, round->is_damped || owner->is_new);
        if (edges[0] < edges[1]) { /* it subscribes to something assignable */
            rank_donor(weighted, i);
            round->load += owner->load;
            round->capacity += owner->capacity;
        }
    }

    /* Prepending from the lightest item on leaves each owner's list with the heaviest first. */
    for (int32_t i = weighted->items_count - 1; i >= 0; i--) {
        struct weighted_item *item = &weighted->items[i];
        if (!round->is_damped || !is_pinned(weighted, item)) {
            item->next = weighted->owners[item->owner].heaviest;
            weighted->owners[item->owner].heaviest = item;
        }
    }
}

static void make_move(struct weighted_plan *weighted, struct move move)
{
    struct weighted_item *item = *move.link;
    *move.link = item->next;
    add_load(weighted, item->owner, -item->weight);
    rank_donor(weighted, item->owner);
    item->owner = move.receiver;
    add_load(weighted, move.receiver, item->weight);
    rank_donor(weighted, move.receiver);
}

/* Repeatedly moves an item away from the member with the highest level. Returns how many moved. */
static int32_t run_round(struct weighted_plan *weighted, struct round round, int32_t moves_max)
{
    int32_t moves = 0;
    begin_round(weighted, &round);
    while (moves < moves_max && round.capacity > 0) {
        int32_t at = tournament_winner(&weighted->donors, 0, weighted->donors.count, -1);
        struct weighted_owner *donor = &weighted->owners[at];
        int64_t mean = weighted_level_of(round.load, round.capacity);
        if (round.is_damped && !is_above(weighted_level_with(donor, 0), mean, round.percent)) {
            break;
        }
        /* A large donor could be its own best receiver. make_move() ranks it again. */
        weighted_receivers_set(weighted, at, false);
        struct move move = find_move(weighted, &round, donor);
        if (move.link != NULL) {
            make_move(weighted, move);
            moves++;
            round.percent = WEIGHTED_END_PERCENT; /* once begun, it continues to the lower bound */
        } else {
            /* No move relieves this member, so the others are balanced without it. */
            tournament_set(&weighted->donors, at, TOURNAMENT_OUT);
            set_receiver(weighted, at, false);
            round.load -= donor->load;
            round.capacity -= donor->capacity;
        }
    }
    return moves;
}

int32_t weighted_moves(struct weighted_plan *weighted)
{
    const struct assignor_input *input = weighted->plan->input;
    struct weighted_item *end = weighted->items + weighted->items_count;
    bool has_new = false;
    int64_t load = 0;
    for (const struct weighted_item *item = weighted->items; item < end; item++) {
        load += item->weight;
        if (item->owner >= 0) {
            weighted->owners[item->owner].load += item->weight;
        }
    }

    weighted->mean_weight = load / weighted->items_count;
    weighted_receivers_init(weighted);
    tournament_init(&weighted->donors, input->member_count, weighted->plan->arena);
    for (int32_t i = 0; i < input->member_count; i++) {
        set_receiver(weighted, i, true);
        has_new = has_new || weighted->owners[i].is_new;
    }

    place_unassigned(weighted);

    /* Step 3: new members take their share. */
    if (has_new && input->moves_max == 0) {
        run_round(weighted, (struct round){.is_damped = false}, INT32_MAX);
    }
    /* Step 4: a limited number of moves for the load. */
    int percent = input->is_continuation ? WEIGHTED_END_PERCENT : WEIGHTED_BEGIN_PERCENT;
    return run_round(weighted, (struct round){.is_damped = true, .percent = percent},
                     input->moves_max);
}
