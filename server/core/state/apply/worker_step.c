#include "server/core/state/apply/worker_step.h"

#include "rpc/base/minmax.h"
#include "server/core/state/apply/owner_tracker.h"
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

/* A part of a range that lies entirely inside a set, or entirely outside. */
struct piece {
    int32_t end;
    bool is_inside;
};

/* Returns the longest piece at the start of [range]. Advances [set] as range_set_seek() does. */
static struct piece first_piece(struct range_set *set, struct range range)
{
    bool overlaps = range_set_seek(set, range);
    if (!overlaps) {
        return (struct piece){.end = ranges_end_of(range), .is_inside = false};
    }
    struct range next = set->ranges[0];
    if (next.first > range.first) {
        return (struct piece){.end = next.first, .is_inside = false};
    }
    return (struct piece){.end = min(ranges_end_of(next), ranges_end_of(range)), .is_inside = true};
}

/* Takes the partitions of [set] out of [from], and returns them. All keep their epochs. */
static struct assigned_ranges cut(struct arena *arena,
                                  struct assigned_ranges *from,
                                  const struct range_set *set)
{
    if (set->count == 0) {
        return (struct assigned_ranges){0};
    }
    size_t size = (size_t)(from->count + set->count) * sizeof(struct assigned_range);
    struct assigned_range *kept = arena_alloc_raw(arena, size);
    struct assigned_range *taken = arena_alloc_raw(arena, size);
    int32_t kept_count = 0;
    int32_t taken_count = 0;

    struct range_set cursor = *set;
    for (int32_t i = 0; i < from->count; i++) {
        struct assigned_range rest = from->at[i];
        while (rest.count > 0) {
            struct piece piece = first_piece(&cursor, assigned_range_plain(&rest));
            struct assigned_range part = rest;
            part.count = piece.end - rest.first;
            if (piece.is_inside) {
                taken[taken_count++] = part;
            } else {
                kept[kept_count++] = part;
            }
            rest.first += part.count;
            rest.count -= part.count;
        }
    }

    *from = (struct assigned_ranges){.at = kept, .count = kept_count};
    return (struct assigned_ranges){.at = taken, .count = taken_count};
}

/* The workers of one proposal share an owner epoch, so that epochs do not outrun the clock. */
static uint64_t next_version(struct apply *apply, const struct member *member)
{
    struct state_totals *totals = &apply->state->totals;
    /* The shared value is unusable if another record has raised the mark since, or if this worker
     * already has it and so would not notice the change: R15 (owner epochs). */
    if (apply->worker_version != totals->owner_epoch ||
        member->consumer->worker->version >= apply->worker_version) {
        totals->owner_epoch = owner_epoch_next(totals);
        apply->worker_version = totals->owner_epoch;
    }
    return apply->worker_version;
}

static bool is_away(const struct worker_step *step)
{
    return step->back_ms > 0;
}

static bool needs_new_version(const struct member *member, const struct worker_step *step)
{
    if (consumer_is_fenced(member)) {
        return false;
    }
    bool is_first = member->consumer->worker->version == 0;
    bool has_changes = step->released.count + step->revoked.count + step->gained.count > 0;
    bool releases_all = is_away(step) && consumer_count_ranges(member) > 0;
    return is_first || has_changes || releases_all;
}

static struct assigned_ranges with_epochs(struct arena *arena,
                                          const struct range_set *set,
                                          int32_t epoch,
                                          uint64_t owner_epoch)
{
    struct assigned_range *ranges = arena_alloc(arena, (size_t)set->count * sizeof *ranges);
    for (int32_t i = 0; i < set->count; i++) {
        ranges[i] = assigned_range_of(set->ranges[i], epoch, owner_epoch);
    }
    return (struct assigned_ranges){.at = ranges, .count = set->count};
}

static enum consumer_state next_state(const struct member *member,
                                      const struct worker_step *step,
                                      struct assigned_ranges revoking)
{
    if (consumer_is_fenced(member)) {
        return CONSUMER_FENCED;
    }
    if (revoking.count > 0) {
        return CONSUMER_UNREVOKED;
    }
    return step->lacks_some ? CONSUMER_UNRELEASED : CONSUMER_STABLE;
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
    if (needs_new_version(member, step)) {
        version = next_version(apply, member);
    }

    /* A worker that goes away releases everything. */
    struct assigned_ranges owned = {0};
    struct assigned_ranges revoking = {0};
    if (!is_away(step)) {
        owned = consumer_owned(member);
        revoking = consumer_revoking(member);
    }

    /* Releases come first, so that a shard that is both released and revoked is free. */
    cut(arena, &owned, &step->released);
    cut(arena, &revoking, &step->released);
    struct assigned_ranges revoked = cut(arena, &owned, &step->revoked);
    revoking = merge(arena, revoking, revoked);

    /* The worker's new version is also the owner epoch of the shards that it gains. */
    struct assigned_ranges gained = with_epochs(arena, &step->gained, epoch, version);
    owned = merge(arena, owned, gained);

    struct consumer_step next = {
        .epoch = epoch,
        .state = next_state(member, step, revoking),
        .is_away = is_away(step),
        .owned = owned.at,
        .owned_count = owned.count,
        .revoking = revoking.at,
        .revoking_count = revoking.count,
        .version = version,
        .back_ms = step->back_ms,
    };

    /* The histories read the member's old assignment, so they go before the member changes. */
    consumer_step_compare(&next, member, arena);
    rebalance_tracker_step(state, group, member, &next);
    owner_tracker_step(state, group, member, &next);
    consumer_step_member(&state->cow, group, member, &next);
    rebalance_tracker_progress(state, group);
    state_account_group(state, group, group->members_count);
}
