#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/assignor/uniform_plan.h"

/* Fills the member up to its quota from the edges of its class, beginning with [edge]. Returns the
 * edge for the next member. The quotas add up to the edges' counts, so the edges never run out. */
static int32_t fill_member(struct uniform_plan *uniform,
                           struct uniform_member *slot,
                           int32_t edge,
                           struct assign_cursor *cursors)
{
    const struct assign_plan *plan = uniform->plan;
    slot->added_begin = uniform->added.count;
    while (slot->held < slot->quota) {
        int64_t lacking = uniform->wanted_of[edge] - uniform->kept_of[edge];
        if (lacking <= 0) {
            edge++;
            continue;
        }

        int32_t count_max = (int32_t)min(lacking, slot->quota - slot->held);
        struct assignor_range range = {0, 0, 0};
        assign_pool_next(&plan->pool, &cursors[plan->edge_group[edge]], count_max, &range);
        ensure(range.count > 0);
        assign_ranges_push(&uniform->added, range);
        uniform->kept_of[edge] += range.count;
        slot->held += range.count;
    }
    slot->added_end = uniform->added.count;
    return edge;
}

/* Fills up one member at a time, from one topic group at a time, which yields few, long ranges. */
void uniform_distribute(struct uniform_plan *uniform)
{
    const struct assign_plan *plan = uniform->plan;
    struct assign_cursor *cursors =
        arena_alloc(plan->arena, (size_t)plan->group_count * sizeof *cursors);
    for (int32_t g = 0; g < plan->group_count; g++) {
        cursors[g].topics = plan->group_topics + plan->group_start[g];
        cursors[g].topic_count = plan->group_start[g + 1] - plan->group_start[g];
    }

    assign_ranges_init(&uniform->added, plan->arena,
                       (int64_t)plan->member_count + plan->edge_count + plan->input->topic_count);
    for (int32_t c = 0; c < plan->class_count; c++) {
        if (uniform->is_fresh[c]) {
            continue;
        }
        int32_t edge = plan->class_edge_start[c];
        for (int32_t i = plan->class_start[c]; i < plan->class_start[c + 1]; i++) {
            edge = fill_member(uniform, &uniform->members[plan->class_ranks[i]], edge, cursors);
        }
    }
}
