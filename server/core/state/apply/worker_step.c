#include "server/core/state/apply/worker_step.h"

#include "rpc/base/minmax.h"
#include "server/core/state/apply/rebalance_tracker.h"
#include "server/core/state/consumer/consumer_edit.h"
#include "server/core/state/consumer/owner_epoch.h"

static struct assigned_ranges merge(struct arena *arena,
                                    struct assigned_ranges a,
                                    struct assigned_ranges b)
{
    if (b.count == 0) {
        return a;
    }
    struct assigned_range *all = arena_alloc_raw(arena, (size_t)(a.count + b.count) * sizeof *all);
    assigned_ranges_merge(a, b, all);
    return (struct assigned_ranges){.at = all, .count = a.count + b.count};
}

/* Takes the partitions of [set] out of [from], and returns them. */
static struct assigned_ranges cut(struct arena *arena,
                                  struct assigned_ranges *from,
                                  const struct range_set *set)
{
    if (set->count == 0) {
        return (struct assigned_ranges){0};
    }
    size_t size = (size_t)(from->count + set->count) * sizeof(struct assigned_range);
    struct assigned_range *lists[2] = {arena_alloc_raw(arena, size), arena_alloc_raw(arena, size)};
    int32_t counts[2] = {0, 0};
    const struct range *next = set->ranges, *last = set->ranges + set->count;
    for (int32_t i = 0; i < from->count; i++) {
        struct assigned_range part = from->at[i];
        for (int32_t end = part.first + part.count; part.first < end; part.first += part.count) {
            while (next != last &&
                   (next->topic < part.topic ||
                    (next->topic == part.topic && next->first + next->count <= part.first))) {
                next++;
            }
            bool is_near = next != last && next->topic == part.topic;
            bool is_in = is_near && next->first <= part.first;
            int32_t edge = is_in ? next->first + next->count : is_near ? next->first : end;
            part.count = min(edge, end) - part.first;
            lists[is_in][counts[is_in]++] = part;
        }
    }
    *from = (struct assigned_ranges){.at = lists[0], .count = counts[0]};
    return (struct assigned_ranges){.at = lists[1], .count = counts[1]};
}

/* The workers of one proposal share an owner epoch, so that epochs do not outrun the clock. */
static uint64_t next_version(struct apply *apply, const struct member *member)
{
    struct state_totals *totals = &apply->state->totals;
    /* The shared value is unusable if another record has raised the mark since, or if this worker
     * already has it and so would not notice the change: R15 (owner epochs). */
    if (apply->position != totals->owner_epoch ||
        member->consumer->worker->version >= apply->position) {
        apply->position = totals->owner_epoch = owner_epoch_next(totals);
    }
    return apply->position;
}

void worker_step_apply(struct apply *apply,
                       struct group_slot *slot,
                       const struct member *member,
                       const struct worker_step *step)
{
    struct state *state = apply->state;
    struct arena *arena = &state->arena;
    struct group *group = state_edit_group(state, slot);
    int32_t epoch = group->consumer->assignment_epoch;
    uint64_t version = member->consumer->worker->version;
    struct assigned_lists lists = consumer_lists(member);
    bool is_away = step->back_ms > 0;
    int32_t changed = step->released.count + step->revoked.count + step->gained.count +
                      (is_away ? assigned_lists_count(lists) : 0);
    if (!consumer_is_fenced(member) && (version == 0 || changed > 0)) {
        version = next_version(apply, member);
    }

    struct assigned_ranges owned = is_away ? (struct assigned_ranges){0} : lists.of[ASSIGNED_OWNED];
    struct assigned_ranges revoking =
        is_away ? (struct assigned_ranges){0} : lists.of[ASSIGNED_REVOKING];
    cut(arena, &owned, &step->released);
    cut(arena, &revoking, &step->released);
    revoking = merge(arena, revoking, cut(arena, &owned, &step->revoked));
    struct assigned_range *gained = arena_alloc(arena, (size_t)step->gained.count * sizeof *gained);
    for (int32_t i = 0; i < step->gained.count; i++) {
        const struct range *range = &step->gained.ranges[i];
        gained[i] =
            (struct assigned_range){range->topic, range->first, range->count, epoch, version};
    }
    owned =
        merge(arena, owned, (struct assigned_ranges){.at = gained, .count = step->gained.count});

    struct consumer_step next = {
        .epoch = epoch,
        .state = consumer_is_fenced(member) ? CONSUMER_FENCED
                 : revoking.count > 0       ? CONSUMER_UNREVOKED
                 : step->lacks_some         ? CONSUMER_UNRELEASED
                                            : CONSUMER_STABLE,
        .is_away = is_away,
        .owned = owned.at,
        .owned_count = owned.count,
        .revoking = revoking.at,
        .revoking_count = revoking.count,
        .version = version,
        .back_ms = step->back_ms,
    };
    consumer_step_compare(&next, member, arena);
    rebalance_tracker_step(state, group, member, &next);
    consumer_step_member(&state->cow, group, member, &next);
    rebalance_tracker_progress(state, group);
    state_account_group(state, group, group->members_count);
}
