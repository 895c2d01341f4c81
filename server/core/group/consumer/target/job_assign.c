/* Runs a JOB_TARGET in any thread: calls the assignor and encodes the changed assignments as a
 * record. */
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/placement/placement_steps.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/limits.h"
#include "server/core/state/records/record.h"
#include "server/core/state/state_size.h"

static bool is_same(const struct assignor_member *member,
                    const struct assignor_assignment *assignment)
{
    if (member->current_count != assignment->range_count) {
        return false;
    }
    size_t size = (size_t)assignment->range_count * sizeof *assignment->ranges;
    return size == 0 || memcmp(member->current, assignment->ranges, size) == 0;
}

/* How many of the assigned partitions are new to the member. */
static int64_t moved_to(const struct assignor_member *member,
                        const struct assignor_assignment *assignment)
{
    int64_t moved = assignment->partition_count;
    int32_t at = 0;
    for (int32_t i = 0; i < assignment->range_count; i++) {
        const struct assignor_range *range = &assignment->ranges[i];
        int32_t end = range->first + range->count;
        /* Both lists are sorted, so one pass finds all overlaps. */
        for (; at < member->current_count && member->current[at].topic <= range->topic; at++) {
            const struct assignor_range *had = &member->current[at];
            if (had->topic < range->topic) {
                continue;
            }
            int32_t had_end = had->first + had->count;
            int32_t overlap = min(had_end, end) - max(had->first, range->first);
            moved -= max(overlap, 0);
            if (had_end > end) {
                break; /* it may overlap the next range too */
            }
        }
    }
    return moved;
}

/* ---- Records ---- */

static const struct plan_member *plan_of(const struct job *job, int32_t member)
{
    static const struct plan_member none;
    return job->plan == NULL ? &none : &job->plan->members[member];
}

static struct record_member_target assignment_record(const struct job *job,
                                                     int32_t member,
                                                     const struct assignor_assignment *assignment,
                                                     struct arena *scratch)
{
    struct record_range *ranges =
        arena_alloc(scratch, (size_t)assignment->range_count * sizeof *ranges);
    for (int32_t i = 0; i < assignment->range_count; i++) {
        const struct assignor_range *range = &assignment->ranges[i];
        ranges[i] = (struct record_range){
            .topic = job->topics[range->topic],
            .first = (uint64_t)range->first,
            .count = (uint64_t)range->count,
        };
    }

    const struct plan_member *planned = plan_of(job, member);
    return (struct record_member_target){
        .member = job->members[member],
        .ranges = ranges,
        .ranges_count = assignment->range_count,
        .is_retained = planned->is_retained,
        .former = ranges_write(scratch, planned->former.ranges, planned->former.count),
        .former_count = planned->former.count,
    };
}

/* Whether the record must list the member even if its target is the same. Listing one that is away
 * voids the record if the member has returned meanwhile: R14 (computed results). */
static bool must_list(const struct plan_member *member)
{
    if (member->is_away || member->is_retained != member->was_retained) {
        return true;
    }
    bool has_same_former = range_set_is_subset(&member->former, &member->old_former) &&
                           range_set_is_subset(&member->old_former, &member->former);
    return !has_same_former;
}

/* The plan is not replicated. This cause tells the next leader that another target must follow:
 * R1 (state implies action). */
static int8_t pending_cause_of(const struct job *job)
{
    const struct placement_plan *plan = job->plan;
    if (plan == NULL) {
        return job->pending_cause;
    }
    if (plan->warmup_due_ms != PLAN_NEVER) {
        return CAUSE_WARMUP;
    }
    if (plan->has_redirected_suspects) {
        return CAUSE_BACKOFF;
    }
    if (job->pending_cause == CAUSE_NONE && plan_due_ms(plan, 0) != PLAN_NEVER) {
        return CAUSE_DELAY;
    }
    return job->pending_cause;
}

static void write_target(struct job *job, struct assignor_result result, struct arena *scratch)
{
    job->pending_cause = pending_cause_of(job);
    struct record_consumer_target record = {
        .group = job->group,
        .epoch = job->epoch,
        .assignor = job->assignor_name,
        .topics_version = job->topics_version,
        .pending_cause = job->pending_cause,
        .targets = arena_alloc(scratch, (size_t)job->input.member_count * sizeof *record.targets),
    };
    job->is_exhausted = result.is_exhausted;
    for (int32_t i = 0; i < job->input.member_count; i++) {
        const struct assignor_member *member = &job->input.members[i];
        const struct plan_member *planned = plan_of(job, i);
        job->weight +=
            state_size_of_ranges(result.assignments[i].range_count + planned->former.count,
                                 result.assignments[i].partition_count);
        if (planned->is_away && record.pending_cause == CAUSE_NONE) {
            record.pending_cause = CAUSE_JOIN; /* its return needs a new target */
        }

        bool is_changed = job->is_reduced[i] || !is_same(member, &result.assignments[i]);
        if (is_changed || must_list(planned)) {
            job->moved += moved_to(member, &result.assignments[i]);
            record.targets[record.targets_count++] =
                assignment_record(job, i, &result.assignments[i], scratch);
        }
    }
    record_append(&job->record, RECORD_CONSUMER_TARGET, &record);
}

/* ---- Running the assignor ---- */

/* Returns the number of partitions removed. It keeps the oldest topics, so that a new topic never
 * revokes anything. */
static int64_t cut_topics(struct assignor_assignment *assignment, int32_t topics_max)
{
    int32_t ranges = 0;
    int32_t partitions = 0;
    int32_t topics = 0;
    while (ranges < assignment->range_count) {
        const struct assignor_range *range = &assignment->ranges[ranges];
        bool starts_topic = ranges == 0 || range->topic != assignment->ranges[ranges - 1].topic;
        if (starts_topic) {
            topics++;
        }
        if (topics > topics_max) {
            break;
        }
        partitions += range->count;
        ranges++;
    }

    int64_t unowned = assignment->partition_count - partitions;
    assignment->range_count = ranges;
    assignment->partition_count = partitions;
    return unowned;
}

/* The same for the number of partitions. */
static int64_t cut_partitions(struct assignor_assignment *assignment,
                              int32_t max,
                              struct arena *scratch)
{
    int64_t unowned = assignment->partition_count - max;
    if (unowned <= 0) {
        return 0;
    }
    struct assignor_range *ranges =
        arena_alloc_raw(scratch, (size_t)assignment->range_count * sizeof *ranges);
    int32_t count = 0;
    for (int32_t left = max; left > 0; count++) {
        ranges[count] = assignment->ranges[count];
        ranges[count].count = min(ranges[count].count, left);
        left -= ranges[count].count;
    }
    *assignment = (struct assignor_assignment){ranges, count, max};
    return unowned;
}

/* The assignors do not know these limits. What exceeds them gets no owner. */
static void cut_to_member_limits(struct job *job,
                                 struct assignor_assignment *assignments,
                                 struct arena *scratch)
{
    for (int32_t i = 0; i < job->input.member_count; i++) {
        if (job->member_topics_max > 0) {
            job->unowned.member_topics += cut_topics(&assignments[i], job->member_topics_max);
        }
        if (job->member_partitions_max > 0) {
            job->unowned.member_partitions +=
                cut_partitions(&assignments[i], job->member_partitions_max, scratch);
        }
    }
}

void job_assign(struct job *job)
{
    if (job->loads != NULL) {
        job_weigh(job);
    }
    struct arena scratch; /* may be large, so it is freed here and not in the event loop */
    arena_init(&scratch, SIZE_MAX);
    if (job->is_for_standbys) {
        placement_assign_standbys(job, &scratch);
        arena_close(&scratch);
        return;
    }

    struct assignor_result result;
    if (job->placement != NULL) {
        result = placement_assign(job, &scratch);
        job->unowned.requirement_sets = job->plan->shards_without_kind;
    } else {
        result = assignor_assign(job->assignor, &job->input, &scratch);
    }
    cut_to_member_limits(job, result.assignments, &scratch);

    /* A dry run shows its moves. A target needs them to keep the moved shards from moving back. */
    job->balancing_moves = result.moves;
    bool is_balancing_target = !job->is_trial && result.moves > 0;
    if (job->is_plan || is_balancing_target) {
        job_compare(job, result.assignments);
    }
    if (!job->is_trial) {
        write_target(job, result, &scratch);
    }
    arena_close(&scratch);
}
