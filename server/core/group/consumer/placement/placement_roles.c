/* Step 4 of placement_steps.h decides which members the assignor assigns to.
 *
 * In a rolling deploy, each shard should move once: from an old member to its replacement. So a new
 * member waits as a spare, and a draining one stays active, until the two can be paired or the
 * rebalance delay has passed (docs/guides/deploys.md).
 *
 * Only members of one *shape* are paired: those with the same class and capacity. A deploy may also
 * change the shape. So a draining member takes an active newcomer with the same topics for its
 * replacement, and the assignor divides the shards anew. It takes no spare of another shape, since
 * that may belong to another deploy, and its own may be about to join. A member that has left
 * cannot wait, and takes any spare. */
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/placement/placement_steps.h"

struct roles {
    const struct placement_run *run;
    int32_t *shape_of; /* per member */
    int32_t shapes_count;

    /* The spares of each shape, oldest first. */
    int32_t *oldest; /* per shape */
    int32_t *next;   /* per member */
};

static int32_t subscription_of(const struct placement_run *run, int32_t member)
{
    return run->job->input.members[member].subscription;
}

static int32_t topics_of(const struct placement_run *run, int32_t member)
{
    return run->job->input.subscriptions[subscription_of(run, member)].topic_count;
}

/* Whether the rebalance delay has passed since the member joined. */
static bool has_waited(const struct placement_run *run, const struct plan_member *member)
{
    return member->joined_ms <= run->job->placement->now_ms - run->job->placement->delay_ms;
}

/* ---- Shapes ---- */

struct shape {
    int32_t class, capacity;
    int32_t member;
};

static int by_shape(const void *left, const void *right)
{
    const struct shape *a = left;
    const struct shape *b = right;
    return a->class != b->class ? a->class - b->class : a->capacity - b->capacity;
}

static void find_shapes(struct roles *roles)
{
    const struct placement_run *run = roles->run;
    struct shape *shapes = arena_alloc(run->scratch, (size_t)run->members_count * sizeof *shapes);
    for (int32_t i = 0; i < run->members_count; i++) {
        shapes[i] = (struct shape){run->class_of[i], run->members[i].capacity, i};
    }
    qsort(shapes, (size_t)run->members_count, sizeof *shapes, by_shape);

    roles->shape_of = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        if (i == 0 || by_shape(&shapes[i - 1], &shapes[i]) != 0) {
            roles->shapes_count++;
        }
        roles->shape_of[shapes[i].member] = roles->shapes_count - 1;
    }
}

/* ---- Known and new members ---- */

static bool is_excluded(const struct placement_run *run, int32_t at)
{
    const struct assignor_member *member = &run->job->input.members[at];
    bool can_work = member->capacity != 0 && topics_of(run, at) > 0;
    bool is_drained = plan_is_draining(&run->members[at]) && member->current_count == 0;
    return !can_work || is_drained;
}

static void carry_over(struct plan_member *member, const struct plan_member *before)
{
    member->joined_ms = before->joined_ms;
    member->is_unpaired = before->is_unpaired;
    if (!plan_is_draining(member)) {
        /* An exclusion ends with its reason, which admit() checks again. */
        member->role = before->role == PLAN_SPARE ? PLAN_SPARE : PLAN_ACTIVE;
    } else {
        /* Only an active member waits for a spare, and a new plan must not extend that wait. */
        member->role = before->role == PLAN_ACTIVE ? PLAN_ACTIVE : PLAN_EXCLUDED;
        member->drain_ms = min(member->drain_ms, before->drain_ms);
    }
}

/* Whether a new member may be meant to replace this one. Recent members do not count, so that a
 * group that is starting does not wait. */
static bool is_settled(const struct placement_run *run, const struct plan_member *member)
{
    if (member->role != PLAN_ACTIVE) {
        return false;
    }
    return has_waited(run, member) || plan_is_draining(member);
}

/* A new member is a spare if its shape has fewer spares than settled members. New members are last
 * in the group, so one pass suffices. */
static void admit(const struct roles *roles)
{
    const struct placement_run *run = roles->run;
    int32_t *vacancies = placement_ints(run, roles->shapes_count, 0);
    int32_t *settled_alike = placement_ints(run, roles->shapes_count, 0);
    int32_t *settled = placement_ints(run, run->job->input.subscription_count, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        struct plan_member *member = &run->members[i];
        const struct plan_member *before = plan_find(run->job->previous_plan, member);
        int32_t shape = roles->shape_of[i];
        if (before != NULL) {
            carry_over(member, before);
        } else if (vacancies[shape] > 0 && run->job->placement->delay_ms > 0) {
            member->role = PLAN_SPARE;
        } else {
            member->is_unpaired = settled[subscription_of(run, i)] > settled_alike[shape];
        }
        if (is_excluded(run, i)) {
            member->role = PLAN_EXCLUDED;
        } else if (member->role == PLAN_SPARE) {
            vacancies[shape]--;
        } else if (is_settled(run, member)) {
            vacancies[shape]++;
            settled_alike[shape]++;
            settled[subscription_of(run, i)]++;
        }
    }
}

/* ---- Replacement ---- */

static void list_spares(struct roles *roles)
{
    const struct placement_run *run = roles->run;
    roles->oldest = placement_ints(run, roles->shapes_count, NO_MEMBER);
    roles->next = placement_ints(run, run->members_count, NO_MEMBER);
    for (int32_t i = run->members_count - 1; i >= 0; i--) {
        if (run->members[i].role == PLAN_SPARE && !run->members[i].is_away) {
            roles->next[i] = roles->oldest[roles->shape_of[i]];
            roles->oldest[roles->shape_of[i]] = i;
        }
    }
}

static void activate(const struct roles *roles, int32_t spare)
{
    ensure(spare == roles->oldest[roles->shape_of[spare]]);
    roles->oldest[roles->shape_of[spare]] = roles->next[spare];
    roles->run->members[spare].role = PLAN_ACTIVE;
}

static bool has_topics(const struct placement_run *run,
                       int32_t spare,
                       const struct range_set *shards)
{
    for (int32_t i = 0; i < shards->count; i++) {
        int32_t topic = placement_topic_index(run->job, shards->ranges[i].topic);
        if (!placement_subscribes(run, spare, topic)) {
            return false;
        }
    }
    return true;
}

/* The class of a member that has left is gone, so its shards stand for that. */
static bool is_alike(const struct placement_run *run, int32_t spare, const struct plan_member *left)
{
    if (run->members[spare].capacity != left->capacity) {
        return false;
    }
    for (int32_t i = 0; i < left->shards.count && run->job->requirements != NULL; i++) {
        struct range range = left->shards.ranges[i];
        int32_t topic = placement_topic_index(run->job, range.topic);
        for (int32_t p = range.first; p < range.first + range.count; p++) {
            const struct placed_shard *shard = placement_shard(run, topic, p);
            if (shard != NULL && !placement_may_own(run, spare, shard)) {
                return false;
            }
        }
    }
    return true;
}

struct successor {
    int32_t spare; /* NO_MEMBER: none has the topics */
    bool is_alike;
    int32_t kinds; /* that it may own */
};

/* Finds the spare for a member that has left. Of those that are alike, the one with the fewest
 * kinds is the most likely to be its replacement. */
static struct successor find_successor(const struct roles *roles, const struct plan_member *left)
{
    const struct placement_run *run = roles->run;
    struct successor best = {.spare = NO_MEMBER, .kinds = INT32_MAX};
    for (int32_t i = 0; i < roles->shapes_count; i++) {
        int32_t spare = roles->oldest[i];
        if (spare == NO_MEMBER || !has_topics(run, spare, &left->shards)) {
            continue;
        }
        struct successor next = {spare, is_alike(run, spare, left),
                                 run->classes[run->class_of[spare]].topic_count};
        bool is_better = next.is_alike == best.is_alike ? next.kinds < best.kinds : next.is_alike;
        if (is_better) {
            best = next;
        }
    }
    return best;
}

static void replace_departed(const struct roles *roles, const struct plan_member *left)
{
    const struct placement_run *run = roles->run;
    struct successor successor = find_successor(roles, left);
    if (successor.spare != NO_MEMBER) {
        activate(roles, successor.spare);
    }
    if (!successor.is_alike) {
        return; /* the assignor spreads the shards */
    }

    bool is_still_leaving = plan_find(run->job->plan, left) != NULL; /* it has not crashed */
    for (int32_t i = 0; i < left->shards.count; i++) {
        struct range range = left->shards.ranges[i];
        int32_t topic = placement_topic_index(run->job, range.topic);
        for (int32_t p = range.first; p < range.first + range.count; p++) {
            struct placed_shard *shard = placement_shard(run, topic, p);
            /* A shard whose move was still deferred stays with its old owner. */
            if (shard != NULL && shard->current == NO_MEMBER) {
                shard->current = successor.spare;
                shard->is_inherited = is_still_leaving;
            }
        }
    }
}

/* A member that is leaving or fenced has no topics. */
static bool has_departed(const struct placement_run *run, const struct plan_member *before)
{
    const struct plan_member *now = plan_find(run->job->plan, before);
    return now == NULL || topics_of(run, (int32_t)(now - run->members)) == 0;
}

static int by_deadline(const void *left, const void *right)
{
    const struct plan_member *a = *(struct plan_member *const *)left;
    const struct plan_member *b = *(struct plan_member *const *)right;
    if (a->drain_ms != b->drain_ms) {
        return a->drain_ms < b->drain_ms ? -1 : 1;
    }
    return (a > b) - (a < b); /* the order in the group, because qsort() is not stable */
}

/* Takes an unpaired newcomer of another shape for a draining member's replacement. Returns false if
 * there is none. O(members). */
static bool replace_by_unlike(const struct roles *roles, int32_t draining)
{
    const struct placement_run *run = roles->run;
    for (int32_t i = 0; i < run->members_count; i++) {
        struct plan_member *member = &run->members[i];
        bool is_unlike = roles->shape_of[i] != roles->shape_of[draining];
        if (!is_unlike || subscription_of(run, i) != subscription_of(run, draining)) {
            continue;
        }
        if (member->is_unpaired && member->role == PLAN_ACTIVE && !is_settled(run, member)) {
            member->is_unpaired = false;
            return true;
        }
    }
    return false;
}

/* Pairs draining members with spares, the earliest deadline first. A member that gets no
 * replacement stays active until its deadline. */
static void replace_draining(const struct roles *roles)
{
    const struct placement_run *run = roles->run;
    int32_t *successors = placement_ints(run, run->members_count, NO_MEMBER);
    struct plan_member **draining =
        arena_alloc(run->scratch, (size_t)run->members_count * sizeof(struct plan_member *));
    size_t count = 0;
    for (int32_t i = 0; i < run->members_count; i++) {
        if (run->members[i].role == PLAN_ACTIVE && plan_is_draining(&run->members[i])) {
            draining[count++] = &run->members[i];
        }
    }

    qsort(draining, count, sizeof(struct plan_member *), by_deadline);
    for (size_t i = 0; i < count; i++) {
        int32_t at = (int32_t)(draining[i] - run->members);
        successors[at] = roles->oldest[roles->shape_of[at]];
        if (successors[at] != NO_MEMBER) {
            activate(roles, successors[at]);
            draining[i]->role = PLAN_EXCLUDED;
        }
    }

    bool has_unlike = roles->shapes_count > run->job->input.subscription_count;
    for (size_t i = 0; i < count; i++) {
        bool is_replaced = false;
        if (has_unlike && draining[i]->role == PLAN_ACTIVE) {
            is_replaced = replace_by_unlike(roles, (int32_t)(draining[i] - run->members));
        }
        if (is_replaced || draining[i]->drain_ms <= run->job->placement->now_ms) {
            draining[i]->role = PLAN_EXCLUDED;
        }
    }

    for (int32_t i = 0; i < run->shards_count; i++) {
        int32_t *current = &run->shards[i].current;
        if (*current != NO_MEMBER && successors[*current] != NO_MEMBER) {
            *current = successors[*current];
        }
    }
}

/* A spare also stops waiting if no member to replace is present. */
static void end_waits(const struct roles *roles)
{
    const struct placement_run *run = roles->run;
    int32_t *active = placement_ints(run, roles->shapes_count, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        if (plan_is_active_and_present(&run->members[i])) {
            active[roles->shape_of[i]]++;
        }
    }
    for (int32_t i = 0; i < run->members_count; i++) {
        struct plan_member *member = &run->members[i];
        bool has_reason_to_wait = !has_waited(run, member) && active[roles->shape_of[i]] > 0;
        if (member->role == PLAN_SPARE && !has_reason_to_wait) {
            member->role = PLAN_ACTIVE;
        }
    }
}

void placement_choose_roles(const struct placement_run *run)
{
    struct roles roles = {.run = run};
    find_shapes(&roles);
    admit(&roles);
    list_spares(&roles);
    /* Departed members get the spares first: their shards have no owner, while a draining member is
     * still working. */
    for (int32_t i = 0; i < run->job->previous_plan->members_count; i++) {
        const struct plan_member *before = &run->job->previous_plan->members[i];
        bool had_shards = before->role == PLAN_ACTIVE && before->shards.count > 0;
        if (had_shards && has_departed(run, before)) {
            replace_departed(&roles, before);
        }
    }
    replace_draining(&roles);
    /* This comes last, so that a spare whose wait ends now can still inherit shards. */
    end_waits(&roles);
}
