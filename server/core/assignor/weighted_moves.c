#include "server/core/assignor/weighted_moves.h"

#include "server/core/assignor/weighted.h"

/* The limits of assignor.h keep a level below 2^62. */
static int64_t level_of(int64_t load, int64_t capacity)
{
    return load * ASSIGNOR_CAPACITY / capacity;
}

static int64_t level_with(const struct bearer *bearer, int64_t more)
{
    return level_of(bearer->load + more, bearer->capacity);
}

static bool is_above(int64_t level, int64_t other, int percent)
{
    return level - other > other / 100 * percent + other % 100 * percent / 100;
}

/* ---- Who takes ---- */

/* A taker is ranked by the level that a mean burden would give it, so large members come first. */
static void add_load(struct weighing *w, int32_t at, int64_t more)
{
    struct bearer *bearer = &w->bearers[at];
    bearer->load += more;
    tournament_set(&w->takers, at,
                   bearer->is_taking ? level_with(bearer, w->mean_weight) : TOURNAMENT_OUT);
}

static void set_taking(struct weighing *w, int32_t at, bool is_taking)
{
    w->bearers[at].is_taking = is_taking;
    add_load(w, at, 0);
}

static bool has_steps(const struct weighing *w)
{
    return w->steps < w->plan->input->steps;
}

/* The lowest taker that subscribes to the burden's topic; -1: there is none. */
static int32_t find_taker(struct weighing *w, const struct burden *burden)
{
    const struct assign_plan *plan = w->plan;
    int32_t group = plan->group_of[burden->topic];
    const int32_t *edges = &plan->group_edges[plan->group_edge_start[group]];
    int32_t count = assign_plan_edges_of_group(plan, group);
    int32_t taker = -1;
    if (!has_steps(w)) {
        edges += w->steps % count;
        count = 1;
    }
    for (int32_t i = 0; i < count; i++) {
        const int32_t *start = &plan->class_start[plan->edge_class[edges[i]]];
        taker = tournament_winner(&w->takers, start[0], start[1], taker);
    }
    w->steps += count;
    return taker;
}

/* ---- Who gives what ---- */

/* A series of moves: step 3 of weighted.h, or step 4 if it is damped. */
struct round {
    bool is_damped;
    int percent;      /* how much higher than the mean, and than its taker, a giver must be */
    int64_t load;     /* of the bearers that count for the mean */
    int64_t capacity; /* of the same */
};

struct move {
    struct burden **link; /* in the giver's list; NULL: no move is worth it */
    int32_t taker;
    int64_t gain; /* by how much the higher of the two levels falls */
};

static bool is_worth(const struct weighing *w,
                     const struct round *round,
                     const struct bearer *giver,
                     struct move move)
{
    if (!round->is_damped) {
        return move.gain > 0;
    }
    const struct bearer *taker = &w->bearers[move.taker];
    int64_t mean = level_of(round->load, round->capacity);
    return is_above(level_with(giver, 0), level_with(taker, 0), round->percent) &&
           move.gain > level_of((*move.link)->weight, giver->capacity) / 3 &&
           (is_above(mean + move.gain, mean, WEIGHTED_GAIN_PERCENT) ||
            move.gain >= level_of(w->mean_weight, giver->capacity) / 2);
}

/* Burdens that are not worth a move leave the list, because the levels only come closer. */
static struct move find_move(struct weighing *w, const struct round *round, struct bearer *giver)
{
    struct move best = {0};
    for (struct burden **link = &giver->heaviest; *link != NULL && has_steps(w);) {
        struct move move = {.link = link, .taker = find_taker(w, *link)};
        int64_t left = level_with(giver, -(*link)->weight);
        int64_t taken = move.taker < 0 ? 0 : level_with(&w->bearers[move.taker], (*link)->weight);
        move.gain = level_with(giver, 0) - (left > taken ? left : taken);
        if (move.taker < 0 || !is_worth(w, round, giver, move)) {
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

static bool is_pinned(const struct weighing *w, const struct burden *burden)
{
    const uint64_t *pinned = w->plan->input->topics[burden->topic].pinned;
    return pinned != NULL && (pinned[burden->partition / 64] >> burden->partition % 64 & 1) != 0;
}

static void rank_giver(struct weighing *w, int32_t at)
{
    tournament_set(&w->givers, at, -level_with(&w->bearers[at], 0));
}

static void begin_round(struct weighing *w, struct round *round)
{
    const struct assign_plan *plan = w->plan;
    for (int32_t i = 0; i < plan->member_count; i++) {
        struct bearer *bearer = &w->bearers[i];
        const int32_t *edges = &plan->class_edge_start[plan->class_of[plan->class_ranks[i]]];
        bearer->heaviest = NULL;
        set_taking(w, i, round->is_damped || bearer->is_new);
        if (edges[0] < edges[1]) { /* otherwise there is nothing that it may have */
            rank_giver(w, i);
            round->load += bearer->load;
            round->capacity += bearer->capacity;
        }
    }
    for (int32_t i = w->burdens_count - 1; i >= 0; i--) {
        struct burden *burden = &w->burdens[i];
        if (!round->is_damped || !is_pinned(w, burden)) {
            burden->next = w->bearers[burden->bearer].heaviest;
            w->bearers[burden->bearer].heaviest = burden;
        }
    }
}

static void make_move(struct weighing *w, struct move move)
{
    struct burden *burden = *move.link;
    *move.link = burden->next;
    add_load(w, burden->bearer, -burden->weight);
    rank_giver(w, burden->bearer);
    burden->bearer = move.taker;
    add_load(w, move.taker, burden->weight);
    rank_giver(w, move.taker);
}

static int32_t play_round(struct weighing *w, struct round round, int32_t moves_max)
{
    int32_t moves = 0;
    begin_round(w, &round);
    while (moves < moves_max && round.capacity > 0) {
        int32_t at = tournament_winner(&w->givers, 0, w->givers.count, -1);
        struct bearer *giver = &w->bearers[at];
        int64_t mean = level_of(round.load, round.capacity);
        if (round.is_damped && !is_above(level_with(giver, 0), mean, round.percent)) {
            break;
        }
        /* A large giver might rank as its own best taker. make_move() ranks it again. */
        tournament_set(&w->takers, at, TOURNAMENT_OUT);
        struct move move = find_move(w, &round, giver);
        if (move.link != NULL) {
            make_move(w, move);
            moves++;
            round.percent = WEIGHTED_END_PERCENT;
        } else {
            tournament_set(&w->givers, at, TOURNAMENT_OUT);
            set_taking(w, at, false);
            round.load -= giver->load;
            round.capacity -= giver->capacity;
        }
    }
    return moves;
}

int32_t weighted_moves(struct weighing *w)
{
    const struct assignor_input *input = w->plan->input;
    struct burden *end = w->burdens + w->burdens_count;
    bool has_new = false;
    int64_t load = 0;
    for (const struct burden *burden = w->burdens; burden < end; burden++) {
        load += burden->weight;
        if (burden->bearer >= 0) {
            w->bearers[burden->bearer].load += burden->weight;
        }
    }
    w->mean_weight = load / w->burdens_count;
    tournament_init(&w->takers, input->member_count, w->plan->arena);
    tournament_init(&w->givers, input->member_count, w->plan->arena);
    for (int32_t i = 0; i < input->member_count; i++) {
        set_taking(w, i, true);
        has_new = has_new || w->bearers[i].is_new;
    }
    for (struct burden *burden = w->burdens; burden < end; burden++) {
        if (burden->bearer < 0) {
            burden->bearer = find_taker(w, burden);
            add_load(w, burden->bearer, burden->weight);
        }
    }
    if (has_new && input->moves_max == 0) {
        play_round(w, (struct round){.is_damped = false}, INT32_MAX);
    }
    int percent = input->is_levelling ? WEIGHTED_END_PERCENT : WEIGHTED_BEGIN_PERCENT;
    return play_round(w, (struct round){.is_damped = true, .percent = percent}, input->moves_max);
}
