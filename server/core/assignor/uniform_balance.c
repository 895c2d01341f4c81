#include "rpc/base/minmax.h"
#include "server/core/assignor/uniform_plan.h"

/* Balances the classes by divide and conquer. While the loads in a set of classes differ by more
 * than one, it picks a level between them and computes a maximum flow from the classes above the
 * level to those below. A class can pass its partitions of a group to any other class of that
 * group.
 *
 * The minimum cut then splits the set: classes that are still reachable from above the level cannot
 * give anything to the others, and none of the others is above the level. Both halves are balanced
 * independently. Dinic's algorithm uses the shortest augmenting paths, so few partitions move. */
struct search {
    struct uniform_plan *uniform;
    const struct assign_plan *plan;
    int64_t *totals;  /* per class */
    int32_t *classes; /* the classes of all sets, one set after the other */
    int32_t *scratch;
    int32_t *set_of; /* per class, its set */
    int32_t sets;    /* the highest set number so far */
    int64_t level;   /* the level of the current flow */

    /* Per node. Nodes are the classes, and after them the groups. */
    int32_t *round_of; /* the last search that has reached it */
    int32_t *distance;
    int32_t *next; /* the first edge that was not tried yet */
    int32_t round;
    int32_t *queue;
    int32_t *path; /* edges, alternately from class to group and from group to class */
};

struct set {
    int32_t begin; /* index into classes */
    int32_t end;
};

static int64_t at_level(const struct search *search, int32_t class)
{
    return search->level * assign_plan_class_size(search->plan, class);
}

/* How much a class has above the level; negative: below it. */
static int64_t excess(const struct search *search, int32_t class)
{
    return search->totals[class] - at_level(search, class);
}

/* Counts one edge visit. Returns false at the limit. */
static bool take_step(struct search *search)
{
    if (search->uniform->steps >= search->plan->input->steps) {
        search->uniform->is_exhausted = true;
        return false;
    }
    search->uniform->steps++;
    return true;
}

static bool is_class(const struct search *search, int32_t node)
{
    return node < search->plan->class_count;
}

/* Whether the node is a class below the level, where a path ends. */
static bool has_deficit(const struct search *search, int32_t node)
{
    return is_class(search, node) && excess(search, node) < 0;
}

/* The node at the group's end of an edge. */
static int32_t group_node(const struct search *search, int32_t edge)
{
    return search->plan->class_count + search->plan->edge_group[edge];
}

/* One edge of the node, for an [index] from edges_begin() up to edges_end(). */
static int32_t edge_at(const struct search *search, int32_t node, int32_t index)
{
    return is_class(search, node) ? index : search->plan->group_edges[index];
}

static int32_t edges_begin(const struct search *search, int32_t node)
{
    const struct assign_plan *plan = search->plan;
    if (is_class(search, node)) {
        return plan->class_edge_start[node];
    }
    return plan->group_edge_start[node - plan->class_count];
}

static int32_t edges_end(const struct search *search, int32_t node)
{
    const struct assign_plan *plan = search->plan;
    if (is_class(search, node)) {
        return plan->class_edge_start[node + 1];
    }
    return plan->group_edge_start[node - plan->class_count + 1];
}

/* Returns the other end of an edge, or -1 if the edge has no residual capacity within [set]. */
static int32_t follow_edge(const struct search *search, int32_t node, int32_t edge, int32_t set)
{
    const struct assign_plan *plan = search->plan;
    if (is_class(search, node)) {
        /* A class can only pass on partitions that it has. */
        return search->uniform->wanted_of[edge] > 0 ? group_node(search, edge) : -1;
    }
    int32_t class = plan->edge_class[edge];
    return search->set_of[class] == set ? class : -1;
}

static void reach(struct search *search, int32_t node, int32_t distance, int32_t *queued)
{
    search->round_of[node] = search->round;
    search->distance[node] = distance;
    search->next[node] = edges_begin(search, node);
    search->queue[(*queued)++] = node;
}

/* Builds the level graph by a breadth-first search from all classes with an excess. Returns whether
 * it reached a class with a deficit. */
static bool find_distances(struct search *search, struct set set)
{
    int32_t number = search->set_of[search->classes[set.begin]];
    int32_t queued = 0;
    int32_t nearest = INT32_MAX;
    search->round++;
    for (int32_t i = set.begin; i < set.end; i++) {
        if (excess(search, search->classes[i]) > 0) {
            reach(search, search->classes[i], 0, &queued);
        }
    }

    /* Only the shortest paths are wanted, so the search ends at the distance of the
     * first deficit. */
    for (int32_t q = 0; q < queued && search->distance[search->queue[q]] < nearest; q++) {
        int32_t node = search->queue[q];
        for (int32_t i = edges_begin(search, node); i < edges_end(search, node); i++) {
            if (!take_step(search)) {
                return false;
            }
            int32_t to = follow_edge(search, node, edge_at(search, node, i), number);
            if (to < 0 || search->round_of[to] == search->round) {
                continue;
            }
            reach(search, to, search->distance[node] + 1, &queued);
            if (has_deficit(search, to)) {
                nearest = search->distance[to];
            }
        }
    }
    return nearest != INT32_MAX;
}

/* Augments the flow along the path by its bottleneck. */
static void push(struct search *search, int32_t length, int32_t source, int32_t target)
{
    int64_t *wanted_of = search->uniform->wanted_of;
    int64_t amount = min(excess(search, source), -excess(search, target));
    for (int32_t i = 0; i < length; i += 2) {
        amount = min(amount, wanted_of[search->path[i]]);
    }

    /* Each pair of edges passes partitions of one group from a class to the next. */
    for (int32_t i = 0; i < length; i += 2) {
        wanted_of[search->path[i]] -= amount;
        wanted_of[search->path[i + 1]] += amount;
    }
    search->totals[source] -= amount;
    search->totals[target] += amount;
}

/* Extends the path by one edge and returns the new node, or -1 at a dead end. */
static int32_t advance(struct search *search, int32_t node, int32_t set, int32_t length)
{
    for (; search->next[node] < edges_end(search, node); search->next[node]++) {
        if (!take_step(search)) {
            return -1;
        }
        int32_t edge = edge_at(search, node, search->next[node]);
        int32_t to = follow_edge(search, node, edge, set);
        bool is_reached = to >= 0 && search->round_of[to] == search->round;
        if (is_reached && search->distance[to] == search->distance[node] + 1) {
            search->path[length] = edge;
            return to;
        }
    }
    return -1;
}

/* Pushes flow from [source] by a depth-first search of the level graph, until it has no excess or
 * no path is left. */
static void drain(struct search *search, int32_t source)
{
    const struct assign_plan *plan = search->plan;
    int32_t set = search->set_of[source];
    int32_t node = source;
    int32_t length = 0;
    while (!search->uniform->is_exhausted && excess(search, source) > 0) {
        if (has_deficit(search, node)) {
            push(search, length, source, node);
            node = source;
            length = 0;
            continue;
        }
        int32_t to = advance(search, node, set, length);
        if (to >= 0) {
            node = to;
            length++;
            continue;
        }
        if (length == 0) {
            return;
        }
        /* This is a dead end. Go back by one edge, and do not try that again in this round. */
        length--;
        int32_t edge = search->path[length];
        bool starts_at_class = length % 2 == 0;
        node = starts_at_class ? plan->edge_class[edge] : group_node(search, edge);
        search->next[node]++;
    }
}

/* Finds a level near the mean, with classes above and below it. Returns false if all loads are
 * within one. */
static bool find_level(struct search *search, struct set set)
{
    int64_t low = INT64_MAX;
    int64_t high = 0;
    int64_t members = 0;
    int64_t partitions = 0;
    for (int32_t i = set.begin; i < set.end; i++) {
        int32_t class = search->classes[i];
        int64_t size = assign_plan_class_size(search->plan, class);
        int64_t total = search->totals[class];
        low = min(low, total / size);
        high = max(high, (total + size - 1) / size);
        members += size;
        partitions += total;
    }

    if (members == 0 || high - low <= 1) {
        return false;
    }
    search->level = max(partitions / members, low + 1);
    return true;
}

/* Moves the classes that the last search reached to the front. Returns where the others begin. */
static int32_t split_set(struct search *search, struct set set)
{
    int32_t reached = set.begin;
    int32_t others = 0;
    search->sets += 2;
    for (int32_t i = set.begin; i < set.end; i++) {
        int32_t class = search->classes[i];
        if (search->round_of[class] == search->round) {
            search->classes[reached++] = class;
            search->set_of[class] = search->sets - 1;
        } else {
            search->scratch[others++] = class;
            search->set_of[class] = search->sets;
        }
    }
    memcpy(search->classes + reached, search->scratch, (size_t)others * sizeof *search->scratch);
    return reached;
}

static void init(struct search *search, struct uniform_plan *uniform)
{
    const struct assign_plan *plan = uniform->plan;
    int64_t nodes = (int64_t)plan->class_count + plan->group_count;
    *search = (struct search){
        .uniform = uniform,
        .plan = plan,
        .totals = arena_alloc(plan->arena, (size_t)plan->class_count * sizeof(int64_t)),
        .classes = assign_plan_ints(plan, plan->class_count),
        .scratch = assign_plan_ints(plan, plan->class_count),
        .set_of = assign_plan_ints(plan, plan->class_count),
        .round_of = assign_plan_ints(plan, nodes),
        .distance = assign_plan_ints(plan, nodes),
        .next = assign_plan_ints(plan, nodes),
        .queue = assign_plan_ints(plan, nodes),
        .path = assign_plan_ints(plan, nodes),
    };
}

/* Puts the classes that are not isolated into set 0, and returns their number. */
static int32_t list_classes(struct search *search)
{
    const struct assign_plan *plan = search->plan;
    int32_t n = 0;
    for (int32_t c = 0; c < plan->class_count; c++) {
        int32_t first = plan->class_edge_start[c];
        if (first < plan->class_edge_start[c + 1] && !assign_plan_is_isolated(plan, first)) {
            search->classes[n++] = c;
            search->totals[c] = uniform_wanted_of_class(search->uniform, c);
        }
    }
    return n;
}

void uniform_balance(struct uniform_plan *uniform)
{
    if (!uniform->has_shared) {
        return;
    }
    struct search search;
    init(&search, uniform);

    /* Sets are disjoint, so the stack never has more sets than there are classes. */
    struct set *sets =
        arena_alloc(uniform->plan->arena, (size_t)(uniform->plan->class_count + 1) * sizeof *sets);
    int32_t classes_count = list_classes(&search);
    sets[0] = (struct set){0, classes_count};
    int32_t left = 1;

    while (left > 0 && !uniform->is_exhausted) {
        left--;
        struct set set = sets[left];
        if (!find_level(&search, set)) {
            continue;
        }
        while (find_distances(&search, set)) {
            for (int32_t i = set.begin; i < set.end; i++) {
                drain(&search, search.classes[i]);
            }
        }
        if (uniform->is_exhausted) {
            return;
        }
        /* The flow is maximal, so the last search has reached exactly one side of the
         * minimum cut. */
        int32_t middle = split_set(&search, set);
        if (middle > set.begin) {
            sets[left++] = (struct set){set.begin, middle};
        }
        if (middle < set.end) {
            sets[left++] = (struct set){middle, set.end};
        }
    }
}
