/* The end of step 4 of placement_steps.h gives shards to their standbys (standbys.h).
 *
 * A standby is made [current], so that the assignor leaves the shard there. If the balance or a
 * spare needs a shard without an owner elsewhere, the standby still runs it during the warm-up. */
#include "server/core/group/consumer/placement/placement_steps.h"

static bool needs_takeover(const struct placement_run *run, const struct placed_shard *shard)
{
    if (shard->is_withheld || shard->is_inherited) {
        return false; /* in a deploy, each shard moves once */
    }
    bool is_orphaned = shard->target == NO_MEMBER || shard->current == NO_MEMBER;
    return is_orphaned || run->members[shard->current].role == PLAN_EXCLUDED;
}

/* [taken] counts the shards that each member takes over. */
static void offer(const struct placement_run *run,
                  struct placed_shard *shard,
                  int32_t member,
                  int32_t *taken)
{
    int32_t rival = shard->standby;
    if (rival != NO_MEMBER) {
        bool is_less_loaded = (int64_t)(taken[member] + 1) * run->members[rival].capacity <
                              (int64_t)taken[rival] * run->members[member].capacity;
        if (!is_less_loaded) {
            return;
        }
        taken[rival]--;
    }
    shard->standby = member;
    taken[member]++;
}

static void offer_copies(const struct placement_run *run, int32_t member, int32_t *taken)
{
    struct standby_copies copies = run->job->plan->standbys[member].before;
    for (int32_t i = 0; i < copies.count; i++) {
        struct placed_shard *shard = placement_shard_of_copy(run, &copies.at[i]);
        if (shard == nullptr || !copies.at[i].is_ready || !needs_takeover(run, shard)) {
            continue;
        }
        if (placement_may_own(run, member, shard)) {
            offer(run, shard, member, taken);
        }
    }
}

void placement_take_over(const struct placement_run *run)
{
    if (run->job->plan->standbys == nullptr) {
        return;
    }
    int32_t *taken = placement_ints(run, run->members_count, 0);
    for (int32_t i = 0; i < run->members_count; i++) {
        const struct plan_member *member = &run->members[i];
        if (plan_is_active_and_present(member) && !member->is_ejected) {
            offer_copies(run, i, taken);
        }
    }

    for (int32_t i = 0; i < run->shards_count; i++) {
        struct placed_shard *shard = &run->shards[i];
        bool has_destination =
            shard->current != NO_MEMBER && run->members[shard->current].role != PLAN_EXCLUDED;
        if (shard->standby != NO_MEMBER && !has_destination) {
            shard->current = shard->standby;
        }
    }
}
