#include "server/core/group/consumer/placement/placement_levels.h"

#include "rpc/base/minmax.h"
#include "server/core/assignor/tournament.h"

/* A member's *place* is its index in the order of the classes, so that a class is one query. */
struct placement_levels {
    const struct placement_run *run;
    const int32_t *room;
    int64_t *weights; /* per member */
    int64_t mean_weight;
    int32_t *member_at;   /* per place */
    int32_t *place_of;    /* per member */
    int32_t *class_start; /* [classes_count + 1] places */
    struct tournament by_place;
};

static void order_by_class(struct placement_levels *levels)
{
    const struct placement_run *run = levels->run;
    int32_t *start = placement_ints(run, run->classes_count + 1, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        start[run->class_of[i] + 1]++;
    }
    for (int32_t i = 0; i < run->classes_count; i++) {
        start[i + 1] += start[i];
    }

    int32_t *placed = placement_ints(run, run->classes_count, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        int32_t place = start[run->class_of[i]] + placed[run->class_of[i]]++;
        levels->member_at[place] = i;
        levels->place_of[i] = place;
    }
    levels->class_start = start;
}

static void weigh(struct placement_levels *levels)
{
    const struct placement_run *run = levels->run;
    int64_t total = 0;
    int32_t count = 0;
    for (int32_t i = 0; i < run->shards_count; i++) {
        const struct placed_shard *shard = &run->shards[i];
        if (!placement_is_assignable(shard)) {
            continue;
        }
        total += placement_weight_of(run, shard);
        count++;
        if (shard->planned != NO_MEMBER) {
            levels->weights[shard->planned] += placement_weight_of(run, shard);
        }
    }
    levels->mean_weight = total / max(count, 1);
}

struct placement_levels *placement_levels_new(const struct placement_run *run, const int32_t *room)
{
    struct placement_levels *levels = arena_alloc(run->scratch, sizeof *levels);
    *levels = (struct placement_levels){
        .run = run,
        .room = room,
        .weights = arena_alloc(run->scratch, (size_t)run->members_count * sizeof(int64_t)),
        .member_at = placement_ints(run, run->members_count, 0),
        .place_of = placement_ints(run, run->members_count, 0),
    };
    order_by_class(levels);
    weigh(levels);
    tournament_init(&levels->by_place, run->members_count, run->scratch);
    for (int32_t i = 0; i < run->members_count; i++) {
        placement_levels_add(levels, i, 0);
    }
    return levels;
}

void placement_levels_add(struct placement_levels *levels, int32_t member, int64_t weight)
{
    const struct plan_member *planned = &levels->run->members[member];
    levels->weights[member] += weight;
    int64_t level = TOURNAMENT_OUT;
    if (levels->room[member] > 0 && !planned->is_away) {
        int64_t with_one_more = levels->weights[member] + levels->mean_weight;
        level = with_one_more * ASSIGNOR_CAPACITY / planned->capacity;
    }
    tournament_set(&levels->by_place, levels->place_of[member], level);
}

int32_t placement_levels_lowest(const struct placement_levels *levels, int32_t kind)
{
    const struct placement_run *run = levels->run;
    int32_t best = -1;
    for (int32_t i = 0; i < run->classes_count; i++) {
        int32_t start = levels->class_start[i];
        int32_t end = levels->class_start[i + 1];
        if (start < end && placement_may_own_kind(run, levels->member_at[start], kind)) {
            best = tournament_winner(&levels->by_place, start, end, best);
        }
    }
    return best < 0 ? NO_MEMBER : levels->member_at[best];
}
