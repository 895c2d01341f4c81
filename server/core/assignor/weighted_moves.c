#include "server/core/assignor/weighted_moves.h"

#include "rpc/base/minmax.h"
#include "server/core/assignor/weighted.h"

/* The limits of assignor.h keep a level below 2^62. */
static int64_t level_of(int64_t load, int64_t capacity)
{
    return load * ASSIGNOR_CAPACITY / capacity;
}

static int64_t level_with(const struct principal *principal, int64_t more)
{
    return level_of(principal->load + more, principal->capacity);
}

static bool is_above(int64_t level, int64_t other, int percent)
{
    return level - other > other / 100 * percent + other % 100 * percent / 100;
}

/* ---- Choosing a receiver ---- */

/* Receivers are ranked by their level after taking an average partition, which favors members with
 * a large capacity. */
static void add_load(struct weighted_plan *w, int32_t at, int64_t more)
{
    struct principal *principal = &w->owners[at];
    principal->load += more;
    tournament_set(&w->receivers, at,
                   principal->is_receiver ? level_with(principal, w->mean_weight) : TOURNAMENT_OUT);
}

static void set_receiver(struct weighted_plan *w, int32_t at, bool is_receiver)
{
    w->owners[at].is_receiver = is_receiver;
    add_load(w, at, 0);
}

static bool has_steps(const struct weighted_plan *w)
{
    return w->steps < w->plan->input->steps;
}

/* Returns the lowest receiver that subscribes to the item's topic, or -1. */
static int32_t find_receiver(struct weighted_plan *w, const struct weighted_item *item)
{
    const struct assign_plan *plan = w->plan;
    int32_t group = plan->group_of[item->topic];
    const int32_t *edges = &plan->group_edges[plan->group_edge_start[group]];
    int32_t count = assign_plan_edges_of_group(plan, group);
    int32_t receiver = -1;
    if (!has_steps(w)) {
        edges += w->steps % count;
        count = 1;
    }
    for (int32_t i = 0; i < count; i++) {
        const int32_t *start = &plan->class_start[plan->edge_class[edges[i]]];
        receiver = tournament_winner(&w->receivers, start[0], start[1], receiver);
    }
    w->steps += count;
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

static bool is_worthwhile(const struct weighted_plan *w,
                          const struct round *round,
                          const struct principal *donor,
                          struct move move)
{
    if (!round->is_damped) {
        return move.gain > 0;
    }
    const struct principal *receiver = &w->owners[move.receiver];
    int64_t mean = level_of(round->load, round->capacity);
    return is_above(level_with(donor, 0), level_with(receiver, 0), round->percent) &&
           move.gain > level_of((*move.link)->weight, donor->capacity) / 3 &&
           (is_above(mean + move.gain, mean, WEIGHTED_GAIN_PERCENT) ||
            move.gain >= level_of(w->mean_weight, donor->capacity) / 2);
}

/* Unlinks items that are not worth moving: the levels only converge, so they never will be. */
static struct move find_move(struct weighted_plan *w,
                             const struct round *round,
                             struct principal *donor)
{
    struct move best = {0};
    for (struct weighted_item **link = &donor->heaviest; *link != NULL && has_steps(w);) {
        struct move move = {.link = link, .receiver = find_receiver(w, *link)};
        int64_t left = level_with(donor, -(*link)->weight);
        int64_t taken =
            move.receiver < 0 ? 0 : level_with(&w->owners[move.receiver], (*link)->weight);
        move.gain = level_with(donor, 0) - max(left, taken);
        if (move.receiver < 0 || !is_worthwhile(w, round, donor, move)) {
            *link = (*link)->next;
            continue;
        }
        best = move.gain >= best.gain ? move : best;
        if (taken <= left) {
            break; /* lighter ones gain less */
        }
        link = &(*link)->next;
    }
    return best;
}

/* ---- Rounds ---- */

static bool is_pinned(const struct weighted_plan *w, const struct weighted_item *item)
{
    const uint64_t *pinned = w->plan->input->topics[item->topic].pinned;
    return pinned != NULL && (pinned[item->partition / 64] >> item->partition % 64 & 1) != 0;
}

static void rank_donor(struct weighted_plan *w, int32_t at)
{
    tournament_set(&w->donors, at, -level_with(&w->owners[at], 0));
}

static void begin_round(struct weighted_plan *w, struct round *round)
{
    const struct assign_plan *plan = w->plan;
    for (int32_t i = 0; i < plan->member_count; i++) {
        struct principal *principal = &w->owners[i];
        const int32_t *edges = &plan->class_edge_start[plan->class_of[plan->class_ranks[i]]];
        principal->heaviest = NULL;
        set_receiver(w, i, round->is_damped || principal->is_new);
        if (edges[0] < edges[1]) { /* it subscribes to something assignable */
            rank_donor(w, i);
            round->load += principal->load;
            round->capacity += principal->capacity;
        }
    }
    for (int32_t i = w->items_count - 1; i >= 0; i--) {
        struct weighted_item *item = &w->items[i];
        if (!round->is_damped || !is_pinned(w, item)) {
            item->next = w->owners[item->principal].heaviest;
            w->owners[item->principal].heaviest = item;
        }
    }
}

static void make_move(struct weighted_plan *w, struct move move)
{
    struct weighted_item *item = *move.link;
    *move.link = item->next;
    add_load(w, item->principal, -item->weight);
    rank_donor(w, item->principal);
    item->principal = move.receiver;
    add_load(w, move.receiver, item->weight);
    rank_donor(w, move.receiver);
}

static int32_t run_round(struct weighted_plan *w, struct round round, int32_t moves_max)
{
    int32_t moves = 0;
    begin_round(w, &round);
    while (moves < moves_max && round.capacity > 0) {
        int32_t at = tournament_winner(&w->donors, 0, w->donors.count, -1);
        struct principal *donor = &w->owners[at];
        int64_t mean = level_of(round.load, round.capacity);
        if (round.is_damped && !is_above(level_with(donor, 0), mean, round.percent)) {
            break;
        }
        /* A large donor could be its own best receiver. make_move() ranks it again. */
        tournament_set(&w->receivers, at, TOURNAMENT_OUT);
        struct move move = find_move(w, &round, donor);
        if (move.link != NULL) {
            make_move(w, move);
            moves++;
            round.percent = WEIGHTED_END_PERCENT;
        } else {
            tournament_set(&w->donors, at, TOURNAMENT_OUT);
            set_receiver(w, at, false);
            round.load -= donor->load;
            round.capacity -= donor->capacity;
        }
    }
    return moves;
}

int32_t weighted_moves(struct weighted_plan *w)
{
    const struct assignor_input *input = w->plan->input;
    struct weighted_item *end = w->items + w->items_count;
    bool has_new = false;
    int64_t load = 0;
    for (const struct weighted_item *item = w->items; item < end; item++) {
        load += item->weight;
        if (item->principal >= 0) {
            w->owners[item->principal].load += item->weight;
        }
    }
    w->mean_weight = load / w->items_count;
    tournament_init(&w->receivers, input->member_count, w->plan->arena);
    tournament_init(&w->donors, input->member_count, w->plan->arena);
    for (int32_t i = 0; i < input->member_count; i++) {
        set_receiver(w, i, true);
        has_new = has_new || w->owners[i].is_new;
    }
    for (struct weighted_item *item = w->items; item < end; item++) {
        if (item->principal < 0) {
            item->principal = find_receiver(w, item);
            add_load(w, item->principal, item->weight);
        }
    }
    if (has_new && input->moves_max == 0) {
        run_round(w, (struct round){.is_damped = false}, INT32_MAX);
    }
    int percent = input->is_continuation ? WEIGHTED_END_PERCENT : WEIGHTED_BEGIN_PERCENT;
    return run_round(w, (struct round){.is_damped = true, .percent = percent}, input->moves_max);
}
