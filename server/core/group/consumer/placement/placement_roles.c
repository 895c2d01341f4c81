/* Step 1 of placement_steps.h. The rules are listed in docs/guides/deploys.md. */
#include <stdlib.h>

#include "rpc/base/minmax.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/placement/placement_steps.h"

/* The spares of each subscription, oldest first. */
struct spares {
    int32_t *oldest; /* per subscription */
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

static bool has_waited(const struct placement_run *run, const struct plan_member *member)
{
    return member->joined_ms <= run->job->placement->now_ms - run->job->placement->delay_ms;
}

/* ---- Known and new members ---- */

static bool is_excluded(const struct placement_run *run, int32_t at)
{
    const struct assignor_member *member = &run->job->input.members[at];
    return member->capacity == 0 || topics_of(run, at) == 0 ||
           (run->members[at].drain_ms != PLAN_NEVER && member->current_count == 0);
}

static void carry_over(struct plan_member *member, const struct plan_member *before)
{
    member->joined_ms = before->joined_ms;
    if (member->drain_ms == PLAN_NEVER) {
        member->role = before->role == PLAN_SPARE ? PLAN_SPARE : PLAN_ACTIVE;
    } else {
        member->role = before->role == PLAN_ACTIVE ? PLAN_ACTIVE : PLAN_EXCLUDED;
        member->drain_ms = min(member->drain_ms, before->drain_ms);
    }
}

/* A new member is a spare if its subscription has fewer spares than settled members. New members
 * are last in the group, so one pass suffices. */
static void admit(const struct placement_run *run)
{
    int32_t *vacancies = placement_ints(run, run->job->input.subscription_count, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        struct plan_member *member = &run->members[i];
        const struct plan_member *before = plan_find(run->job->previous_plan, member);
        int32_t *vacant = &vacancies[subscription_of(run, i)];
        if (before != NULL) {
            carry_over(member, before);
        } else if (*vacant > 0 && run->job->placement->delay_ms > 0) {
            member->role = PLAN_SPARE;
        }
        if (is_excluded(run, i)) {
            member->role = PLAN_EXCLUDED;
        } else if (member->role == PLAN_SPARE) {
            --*vacant;
        } else if (member->role == PLAN_ACTIVE) {
            if (has_waited(run, member) || member->drain_ms != PLAN_NEVER) {
                (*vacant)++;
            }
        }
    }
}

/* ---- Replacement ---- */

static struct spares list_spares(const struct placement_run *run)
{
    struct spares spares = {placement_ints(run, run->job->input.subscription_count, NO_MEMBER),
                            placement_ints(run, run->members_count, NO_MEMBER)};
    for (int32_t i = run->members_count - 1; i >= 0; i--) {
        if (run->members[i].role == PLAN_SPARE && !run->members[i].is_away) {
            spares.next[i] = spares.oldest[subscription_of(run, i)];
            spares.oldest[subscription_of(run, i)] = i;
        }
    }
    return spares;
}

/* [spare] is the oldest of its subscription. */
static void activate(const struct placement_run *run, const struct spares *spares, int32_t spare)
{
    spares->oldest[subscription_of(run, spare)] = spares->next[spare];
    run->members[spare].role = PLAN_ACTIVE;
}

static int32_t topic_index(const struct placement_run *run, struct range range)
{
    return ids_find(run->job->topics, run->job->input.topic_count, range.topic);
}

static bool can_take(const struct placement_run *run, int32_t spare, const struct range_set *shards)
{
    for (int32_t i = 0; i < shards->count; i++) {
        if (!placement_subscribes(run, spare, topic_index(run, shards->ranges[i]))) {
            return false;
        }
    }
    return true;
}

/* The subscription of a member that has left is gone, so the narrowest that fits stands for it. */
static void replace_departed(const struct placement_run *run,
                             const struct spares *spares,
                             const struct range_set *shards)
{
    int32_t best = NO_MEMBER;
    for (int32_t i = 0; i < run->job->input.subscription_count; i++) {
        int32_t spare = spares->oldest[i];
        if (spare != NO_MEMBER &&
            (best == NO_MEMBER || topics_of(run, spare) < topics_of(run, best)) &&
            can_take(run, spare, shards)) {
            best = spare;
        }
    }
    if (best == NO_MEMBER) {
        return;
    }
    activate(run, spares, best);
    for (int32_t i = 0; i < shards->count; i++) {
        struct range range = shards->ranges[i];
        for (int32_t p = range.first, topic = topic_index(run, range);
             p < range.first + range.count; p++) {
            struct placed_shard *shard = placement_shard(run, topic, p);
            if (shard != NULL && shard->current == NO_MEMBER) {
                shard->current = best;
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
    return a->drain_ms != b->drain_ms ? (a->drain_ms > b->drain_ms ? 1 : -1) : (a > b) - (a < b);
}

static void replace_draining(const struct placement_run *run, const struct spares *spares)
{
    int32_t *successors = placement_ints(run, run->members_count, NO_MEMBER);
    struct plan_member **draining =
        arena_alloc(run->scratch, (size_t)run->members_count * sizeof(struct plan_member *));
    size_t count = 0;
    for (int32_t i = 0; i < run->members_count; i++) {
        if (run->members[i].role == PLAN_ACTIVE && run->members[i].drain_ms != PLAN_NEVER) {
            draining[count++] = &run->members[i];
        }
    }
    qsort(draining, count, sizeof(struct plan_member *), by_deadline);
    for (size_t i = 0; i < count; i++) {
        int32_t at = (int32_t)(draining[i] - run->members);
        successors[at] = spares->oldest[subscription_of(run, at)];
        if (successors[at] != NO_MEMBER) {
            activate(run, spares, successors[at]);
        }
        if (successors[at] != NO_MEMBER || draining[i]->drain_ms <= run->job->placement->now_ms) {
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
static void end_waits(const struct placement_run *run)
{
    int32_t *active = placement_ints(run, run->job->input.subscription_count, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        if (run->members[i].role == PLAN_ACTIVE && !run->members[i].is_away) {
            active[subscription_of(run, i)]++;
        }
    }
    for (int32_t i = 0; i < run->members_count; i++) {
        struct plan_member *member = &run->members[i];
        if (member->role == PLAN_SPARE &&
            (has_waited(run, member) || active[subscription_of(run, i)] == 0)) {
            member->role = PLAN_ACTIVE;
        }
    }
}

void placement_choose_roles(const struct placement_run *run)
{
    admit(run);
    struct spares spares = list_spares(run);
    /* Departed members get the spares first: their shards have no owner, while a draining member is
     * still working. */
    for (int32_t i = 0; i < run->job->previous_plan->members_count; i++) {
        const struct plan_member *before = &run->job->previous_plan->members[i];
        if (before->role == PLAN_ACTIVE && before->shards.count > 0 && has_departed(run, before)) {
            replace_departed(run, &spares, &before->shards);
        }
    }
    replace_draining(run, &spares);
    end_waits(run);
}
