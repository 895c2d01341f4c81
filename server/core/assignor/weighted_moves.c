#include "server/core/assignor/weighted_moves.h"

#include "rpc/base/minmax.h"
#include "server/core/assignor/weighted.h"

/* The limits of assignor.h keep a level below 2^62. */
static int64_t level_of(int64_t load, int64_t capacity)
{
    return load * ASSIGNOR_CAPACITY / capacity;
}

static int64_t level_with(const struct weighted_owner *owner, int64_t more)
{
    return level_of(owner->load + more, owner->capacity);
}

/* Whether [level] exceeds [other] by more than [percent]. */
static bool is_above(int64_t level, int64_t other, int percent)
{
    /* This is other * percent / 100, which could overflow if it were computed directly. */
    int64_t margin = (other / 100) * percent + (other % 100) * percent / 100;
    return level - other > margin;
}

/* ---- Choosing a receiver ---- */

/* Receivers are ranked by their level after taking an average partition, which favors members with
 * a large capacity. */
static void add_load(struct weighted_plan *weighted, int32_t at, int64_t more)
{
    struct weighted_owner *owner = &weighted->owners[at];
    owner->load += more;
    int64_t key = TOURNAMENT_OUT;
    if (owner->is_receiver) {
        key = level_with(owner, weighted->mean_weight);
    }
    tournament_set(&weighted->receivers, at, key);
}

static void set_receiver(struct weighted_plan *weighted, int32_t at, bool is_receiver)
{
    weighted->owners[at].is_receiver = is_receiver;
    add_load(weighted, at, 0);
}

static bool has_steps(const struct weighted_plan *weighted)
{
    return weighted->steps < weighted->plan->input->steps;
}

/* Returns the lowest receiver that subscribes to the item's topic, or -1. */
static int32_t find_receiver(struct weighted_plan *weighted, const struct weighted_item *item)
{
    const struct assign_plan *plan = weighted->plan;
    int32_t group = plan->group_of[item->topic];
    const int32_t *edges = &plan->group_edges[plan->group_edge_start[group]];
    int32_t count = assign_plan_edges_of_group(plan, group);
    int32_t receiver = -1;
    if (!has_steps(weighted)) {
        /* The work limit is reached, so look at only one class, and at another one next time. */
        edges += weighted->steps % count;
        count = 1;
    }

    for (int32_t i = 0; i < count; i++) {
        const int32_t *start = &plan->class_start[plan->edge_class[edges[i]]];
        receiver = tournament_winner(&weighted->receivers, start[0], start[1], receiver);
    }
    weighted->steps += count;
    return receiver;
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
    if (!is_above(level_with(donor, 0), level_with(receiver, 0), round->percent)) {
        return false;
    }

    /* Noise in the loads must not cause moves. */
    if (move.gain <= level_of((*move.link)->weight, donor->capacity) / 3) {
        return false;
    }

    /* Idle partitions stay, because moving them gains next to nothing. */
    int64_t mean = level_of(round->load, round->capacity);
    return is_above(mean + move.gain, mean, WEIGHTED_GAIN_PERCENT) ||
           move.gain >= level_of(weighted->mean_weight, donor->capacity) / 2;
}

/* Returns the donor's move with the highest gain. Unlinks items that are not worth moving: the
 * levels only converge, so they never will be. */
static struct move find_move(struct weighted_plan *weighted,
                             const struct round *round,
                             struct weighted_owner *donor)
{
    struct move best = {0};
    struct weighted_item **link = &donor->heaviest;
    while (*link != NULL && has_steps(weighted)) {
        struct weighted_item *item = *link;
        int32_t receiver = find_receiver(weighted, item);
        if (receiver < 0) {
            *link = item->next;
            continue;
        }

        int64_t donor_after = level_with(donor, -item->weight);
        int64_t receiver_after = level_with(&weighted->owners[receiver], item->weight);
        int64_t gain = level_with(donor, 0) - max(donor_after, receiver_after);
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
    tournament_set(&weighted->donors, at, -level_with(&weighted->owners[at], 0));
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
        int64_t mean = level_of(round.load, round.capacity);
        if (round.is_damped && !is_above(level_with(donor, 0), mean, round.percent)) {
            break;
        }
        /* A large donor could be its own best receiver. make_move() ranks it again. */
        tournament_set(&weighted->receivers, at, TOURNAMENT_OUT);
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
    tournament_init(&weighted->receivers, input->member_count, weighted->plan->arena);
    tournament_init(&weighted->donors, input->member_count, weighted->plan->arena);
    for (int32_t i = 0; i < input->member_count; i++) {
        set_receiver(weighted, i, true);
        has_new = has_new || weighted->owners[i].is_new;
    }

    /* Step 2: the unassigned items, heaviest first. */
    for (struct weighted_item *item = weighted->items; item < end; item++) {
        if (item->owner < 0) {
            item->owner = find_receiver(weighted, item);
            add_load(weighted, item->owner, item->weight);
        }
    }

    /* Step 3: new members take their share. */
    if (has_new && input->moves_max == 0) {
        run_round(weighted, (struct round){.is_damped = false}, INT32_MAX);
    }
    /* Step 4: a limited number of moves for the load. */
    int percent = input->is_continuation ? WEIGHTED_END_PERCENT : WEIGHTED_BEGIN_PERCENT;
    return run_round(weighted, (struct round){.is_damped = true, .percent = percent},
                     input->moves_max);
}
