#include "rpc/base/minmax.h"
#include "server/core/assignor/uniform_plan.h"

enum release {
    RELEASE_EXCESS, /* only partitions above the edge's desired count */
    RELEASE_ANY,
};

/* How many partitions of the edge may be released. */
static int64_t allowed(const struct uniform_plan *uniform, int32_t edge, enum release which)
{
    return which == RELEASE_ANY ? INT32_MAX : uniform->kept_of[edge] - uniform->wanted_of[edge];
}

/* Returns up to [max] of the member's partitions to the pool, highest first. Returns how many. */
static int64_t release(struct uniform_plan *uniform, int32_t rank, enum release which, int64_t max)
{
    struct uniform_member *slot = &uniform->members[rank];
    int64_t given = 0;
    for (int32_t r = slot->kept_end - 1; r >= slot->kept_begin && given < max; r--) {
        struct assignor_range *range = &uniform->kept.at[r];
        int32_t edge = uniform_edge_of(uniform, rank, range->topic);
        int64_t n = allowed(uniform, edge, which);
        n = min(n, max - given);
        n = min(n, range->count);
        if (n > 0) {
            range->count -= (int32_t)n;
            assign_pool_free(
                &uniform->plan->pool,
                (struct assignor_range){range->topic, range->first + range->count, (int32_t)n});
            uniform->kept_of[edge] -= n;
            given += n;
        }
    }
    slot->held -= (int32_t)given;
    return given;
}

/* Releases the partitions above each edge's desired count, from the most loaded members first. The
 * three passes reduce members to quota + 1, to quota, and to 0. */
static void release_of_edges(struct uniform_plan *uniform, int32_t class, int64_t wanted)
{
    const struct assign_plan *plan = uniform->plan;
    int64_t excess = 0;
    for (int32_t e = plan->class_edge_start[class]; e < plan->class_edge_start[class + 1]; e++) {
        int64_t more = uniform->kept_of[e] - uniform->wanted_of[e];
        excess += max(more, 0);
    }

    int64_t quota = wanted / assign_plan_class_size(plan, class);
    const int64_t floors[] = {quota + 1, quota, 0};
    for (int pass = 0; pass < 3; pass++) {
        for (int32_t i = plan->class_start[class]; i < plan->class_start[class + 1] && excess > 0;
             i++) {
            int32_t rank = plan->class_ranks[i];
            int64_t above = uniform->members[rank].held - floors[pass];
            if (above > 0) {
                excess -= release(uniform, rank, RELEASE_EXCESS, above);
            }
        }
    }
}

/* Sets the quotas of a class's members. The remainder of the division goes first to members that
 * already have an extra partition, then to the others in order. */
static void set_quotas(struct uniform_plan *uniform, int32_t class, int64_t wanted)
{
    const struct assign_plan *plan = uniform->plan;
    int32_t size = assign_plan_class_size(plan, class);
    const int32_t *ranks = plan->class_ranks + plan->class_start[class];
    int32_t quota = (int32_t)(wanted / size);
    int32_t extra = (int32_t)(wanted % size);
    for (int32_t i = 0; i < size; i++) {
        struct uniform_member *slot = &uniform->members[ranks[i]];
        bool has_extra = extra > 0 && slot->held > quota;
        slot->quota = quota;
        if (has_extra) {
            slot->quota++;
            extra--;
        }
    }

    for (int32_t i = 0; i < size && extra > 0; i++) {
        struct uniform_member *slot = &uniform->members[ranks[i]];
        if (slot->quota == quota) {
            slot->quota++;
            extra--;
        }
    }
}

void uniform_release(struct uniform_plan *uniform)
{
    const struct assign_plan *plan = uniform->plan;
    for (int32_t c = 0; c < plan->class_count; c++) {
        if (uniform->is_fresh[c]) {
            continue;
        }
        int64_t wanted = uniform_wanted_of_class(uniform, c);
        /* What other classes get must be released anyway. That comes first, because it may already
         * bring a member down to its quota. */
        release_of_edges(uniform, c, wanted);
        set_quotas(uniform, c, wanted);
        for (int32_t i = plan->class_start[c]; i < plan->class_start[c + 1]; i++) {
            int32_t rank = plan->class_ranks[i];
            struct uniform_member *slot = &uniform->members[rank];
            if (slot->held > slot->quota) {
                release(uniform, rank, RELEASE_ANY, slot->held - slot->quota);
            }
        }
    }
}
