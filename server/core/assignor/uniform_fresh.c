#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/assignor/uniform_plan.h"

/* An upper bound on the number of ranges: each member splits at most one free range. */
static int64_t max_ranges(const struct assign_plan *plan,
                          const struct assign_cursor *cursor,
                          int32_t size)
{
    int64_t ranges = size;
    for (int32_t i = 0; i < cursor->topic_count; i++) {
        int32_t topic = cursor->topics[i];
        ranges += plan->pool.is_whole[topic] ? 1 : plan->pool.assignable[topic];
    }
    return ranges;
}

/* Assigns all partitions of an isolated edge, in member order. */
static void distribute_all(struct uniform_plan *uniform, int32_t class, int32_t edge)
{
    const struct assign_plan *plan = uniform->plan;
    int32_t group = plan->edge_group[edge];
    int32_t size = assign_plan_class_size(plan, class);
    int32_t quota = (int32_t)(plan->group_size[group] / size);
    int32_t extra = (int32_t)(plan->group_size[group] % size);
    const int32_t *ranks = plan->class_ranks + plan->class_start[class];
    struct assign_cursor cursor = {
        .topics = plan->group_topics + plan->group_start[group],
        .topic_count = plan->group_start[group + 1] - plan->group_start[group],
    };
    struct assign_ranges ranges;
    assign_ranges_init(&ranges, plan->arena, max_ranges(plan, &cursor, size));
    struct assignor_range *next = ranges.at;
    /* The current free range. Not a struct, so that it stays in registers. */
    int32_t topic = 0;
    int32_t at = 0;
    int32_t end = 0;
    for (int32_t i = 0; i < size; i++) {
        struct assignor_range *first = next;
        int32_t total = i < extra ? quota + 1 : quota;
        for (int32_t left = total; left > 0; next++) {
            if (at == end) {
                struct assignor_range piece = {0, 0, 0};
                bool has_piece = assign_pool_next(&plan->pool, &cursor, INT32_MAX, &piece);
                ensure(has_piece);
                topic = piece.topic;
                at = piece.first;
                end = at + piece.count;
            }
            int32_t count = min(end - at, left);
            *next = (struct assignor_range){topic, at, count};
            at += count;
            left -= count;
        }
        *uniform_assignment_of(uniform, ranks[i]) =
            (struct assignor_assignment){first, (int32_t)(next - first), total};
    }
}

/* Assigns isolated classes that have no current assignment, as in a new consumer group. They skip
 * the remaining steps. */
bool uniform_fresh(struct uniform_plan *uniform)
{
    const struct assign_plan *plan = uniform->plan;
    bool is_all = true;
    for (int32_t c = 0; c < plan->class_count; c++) {
        int32_t edge = plan->class_edge_start[c];
        bool has_edge = edge < plan->class_edge_start[c + 1];
        bool is_isolated = has_edge && assign_plan_is_isolated(plan, edge);
        if (is_isolated && uniform->kept_of[edge] == 0) {
            distribute_all(uniform, c, edge);
            uniform->is_fresh[c] = true;
        } else {
            is_all = false;
        }
    }
    return is_all;
}
