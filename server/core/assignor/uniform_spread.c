#include "rpc/base/minmax.h"
#include "server/core/assignor/uniform_plan.h"

/* How many partitions a class can take until each of its members has [level]. */
static int64_t space_below(const struct assign_plan *plan,
                           const int64_t *totals,
                           int32_t class,
                           int64_t level)
{
    int64_t space = level * assign_plan_class_size(plan, class) - totals[class];
    return max(space, 0);
}

static int64_t space_of_group(const struct assign_plan *plan,
                              const int64_t *totals,
                              int32_t group,
                              int64_t level)
{
    int64_t space = 0;
    for (int32_t i = plan->group_edge_start[group]; i < plan->group_edge_start[group + 1]; i++) {
        space += space_below(plan, totals, plan->edge_class[plan->group_edges[i]], level);
    }
    return space;
}

/* The highest level to which [unassigned] partitions can fill all classes of the group. */
static int64_t find_level(const struct assign_plan *plan,
                          const int64_t *totals,
                          int32_t group,
                          int64_t unassigned)
{
    int64_t low = INT64_MAX;
    for (int32_t i = plan->group_edge_start[group]; i < plan->group_edge_start[group + 1]; i++) {
        int32_t class = plan->edge_class[plan->group_edges[i]];
        int64_t level = totals[class] / assign_plan_class_size(plan, class);
        low = min(low, level);
    }

    int64_t high = low + unassigned; /* upper bound */
    while (low < high) {
        int64_t middle = high - (high - low) / 2;
        if (space_of_group(plan, totals, group, middle) <= unassigned) {
            low = middle;
        } else {
            high = middle - 1;
        }
    }
    return low;
}

/* Divides the group's unassigned partitions among its edges. [totals] has each class's count. */
static void spread_group(struct uniform_plan *uniform, int64_t *totals, int32_t group)
{
    const struct assign_plan *plan = uniform->plan;
    const int32_t *edges = plan->group_edges + plan->group_edge_start[group];
    int32_t edge_count = assign_plan_edges_of_group(plan, group);
    int64_t unassigned = plan->group_size[group];
    for (int32_t i = 0; i < edge_count; i++) {
        unassigned -= uniform->kept_of[edges[i]];
    }
    if (unassigned == 0) {
        return;
    }
    if (edge_count == 1) {
        uniform->wanted_of[edges[0]] += unassigned;
        totals[plan->edge_class[edges[0]]] += unassigned;
        return;
    }

    int64_t level = find_level(plan, totals, group, unassigned);
    /* Fill all classes to the level. What is left goes to the first classes, one more for each
     * member. */
    for (int64_t top = level; unassigned > 0; top++) {
        for (int32_t i = 0; i < edge_count && unassigned > 0; i++) {
            int32_t class = plan->edge_class[edges[i]];
            int64_t n = min(space_below(plan, totals, class, top), unassigned);
            uniform->wanted_of[edges[i]] += n;
            totals[class] += n;
            unassigned -= n;
        }
    }
}

/* Returns the groups in ascending order of their number of classes, by a counting sort. */
static int32_t *groups_by_edge_count(const struct assign_plan *plan)
{
    int32_t *start = assign_plan_ints(plan, plan->class_count + 2);
    for (int32_t g = 0; g < plan->group_count; g++) {
        start[assign_plan_edges_of_group(plan, g) + 1]++;
    }
    for (int32_t n = 0; n <= plan->class_count; n++) {
        start[n + 1] += start[n];
    }

    int32_t *groups = assign_plan_ints(plan, plan->group_count);
    for (int32_t g = 0; g < plan->group_count; g++) {
        int32_t at = start[assign_plan_edges_of_group(plan, g)]++;
        groups[at] = g;
    }
    return groups;
}

/* Handles the groups with the fewest classes first, since the others can compensate for them. */
void uniform_spread(struct uniform_plan *uniform)
{
    const struct assign_plan *plan = uniform->plan;
    int64_t *totals = arena_alloc(plan->arena, (size_t)plan->class_count * sizeof *totals);
    for (int32_t e = 0; e < plan->edge_count; e++) {
        uniform->wanted_of[e] = uniform->kept_of[e];
        totals[plan->edge_class[e]] += uniform->kept_of[e];
    }
    const int32_t *groups = groups_by_edge_count(plan);
    for (int32_t i = 0; i < plan->group_count; i++) {
        spread_group(uniform, totals, groups[i]);
    }
}
