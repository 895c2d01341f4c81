#include "rpc/base/ensure.h"
#include "server/core/assignor/uniform_plan.h"

static bool ends_before(const struct assignor_range *range, const struct assignor_range *next)
{
    if (range->topic != next->topic) {
        return range->topic < next->topic;
    }
    return (int64_t)range->first + range->count <= next->first;
}

static void keep_of_member(struct uniform_plan *uniform, int32_t rank)
{
    struct assign_plan *plan = uniform->plan;
    const struct assignor_member *member = assign_plan_member(plan, rank);
    struct uniform_member *slot = &uniform->members[rank];
    slot->kept_begin = uniform->kept.count;
    for (int32_t i = 0; i < member->current_count; i++) {
        const struct assignor_range *given = &member->current[i];
        ensure(i == 0 || ends_before(&member->current[i - 1], given));
        struct assignor_range range = assign_plan_clip(plan, *given);
        if (range.count == 0) {
            continue;
        }
        int32_t edge = uniform_edge_of(uniform, rank, range.topic);
        if (edge < 0) {
            continue; /* it no longer subscribes, or the topic has nothing to assign */
        }
        int32_t claimed = assign_pool_claim(&plan->pool, range, &uniform->kept);
        uniform->kept_of[edge] += claimed;
        slot->held += claimed;
    }
    slot->kept_end = uniform->kept.count;
}

void uniform_keep(struct uniform_plan *uniform)
{
    const struct assign_plan *plan = uniform->plan;
    assign_ranges_init(&uniform->kept, plan->arena, plan->current_ranges);
    if (plan->current_ranges == 0) {
        return;
    }
    uniform_init_members(uniform);
    for (int32_t i = 0; i < plan->member_count; i++) {
        keep_of_member(uniform, i);
    }
}
