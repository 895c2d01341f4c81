/* The input of an assignor, reduced to a bipartite graph.
 *
 * - A *class* is the set of members with the same subscription.
 * - A *group* is the set of topics with the same subscribing classes.
 * - An *edge* connects a class to a group that it subscribes to.
 *
 * Members of a class are interchangeable, and so are partitions of a group. An assignor therefore
 * computes a partition count per edge first, and picks the partitions afterwards. With homogeneous
 * subscriptions there is one class, one group and one edge.
 *
 * The graph does not depend on the order of the input. A member's *rank* is its index in the order
 * of assign_order.h. Classes are numbered by the rank of their first member, groups by their first
 * topic, edges by class and group. A topic without a subscriber or without an assignable partition
 * is in no group. */
#ifndef SERVER_CORE_ASSIGNOR_ASSIGN_PLAN_H
#define SERVER_CORE_ASSIGNOR_ASSIGN_PLAN_H

#include "rpc/base/minmax.h"
#include "server/core/assignor/assign_pool.h"

struct assign_plan {
    const struct assignor_input *input;
    struct arena *arena;
    int32_t member_count;
    bool is_one_subscription; /* all members have subscription 0 */
    int64_t current_ranges;   /* of all members */

    int32_t *order; /* by rank, index into input->members */
    struct assign_pool pool;

    int32_t class_count;
    int32_t *class_of;    /* by rank */
    int32_t *class_start; /* [class_count + 1] into class_ranks, ascending within a class */
    int32_t *class_ranks;

    int32_t group_count;
    int32_t *group_of;    /* by topic; -1: none */
    int32_t *group_start; /* [group_count + 1] into group_topics, ascending within a group */
    int32_t *group_topics;
    int64_t *group_size; /* number of assignable partitions */

    int32_t edge_count;
    int32_t *edge_class;
    int32_t *edge_group;
    int32_t *class_edge_start; /* [class_count + 1]: a class's edges are contiguous, by group */
    int32_t *group_edge_start; /* [group_count + 1] into group_edges, ascending within a group */
    int32_t *group_edges;
};

void assign_plan_init(struct assign_plan *plan,
                      const struct assignor_input *input,
                      struct arena *arena);

/* Returns the edge between a class and a group, or -1 if there is none. */
int32_t assign_plan_edge(const struct assign_plan *plan, int32_t class, int32_t group);

static inline int32_t assign_plan_class_size(const struct assign_plan *plan, int32_t class)
{
    return plan->class_start[class + 1] - plan->class_start[class];
}

static inline int32_t assign_plan_edges_of_group(const struct assign_plan *plan, int32_t group)
{
    return plan->group_edge_start[group + 1] - plan->group_edge_start[group];
}

/* Whether this is the only edge of both its class and its group, so that the class can be assigned
 * independently of all others. */
static inline bool assign_plan_is_isolated(const struct assign_plan *plan, int32_t edge)
{
    int32_t class = plan->edge_class[edge];
    return plan->class_edge_start[class + 1] - plan->class_edge_start[class] == 1 &&
           assign_plan_edges_of_group(plan, plan->edge_group[edge]) == 1;
}

static inline const struct assignor_member *assign_plan_member(const struct assign_plan *plan,
                                                               int32_t rank)
{
    return &plan->input->members[plan->order[rank]];
}

/* Clips a range to the partitions that exist. The result is empty for an unknown topic. */
static inline struct assignor_range assign_plan_clip(const struct assign_plan *plan,
                                                     struct assignor_range range)
{
    bool is_known = range.topic >= 0 && range.topic < plan->input->topic_count;
    bool is_well_formed = range.first >= 0 && range.count >= 0;
    if (!is_known || !is_well_formed) {
        return (struct assignor_range){0, 0, 0};
    }
    int32_t space = plan->input->topics[range.topic].partition_count - range.first;
    range.count = min(range.count, max(space, 0));
    return range;
}

/* An array of [n] zeros in the plan's arena. */
static inline int32_t *assign_plan_ints(const struct assign_plan *plan, int64_t n)
{
    return arena_alloc(plan->arena, (size_t)n * sizeof(int32_t));
}

#endif
