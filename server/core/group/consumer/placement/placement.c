#include "server/core/group/consumer/placement/placement.h"

#include "rpc/base/minmax.h"
#include "server/core/containers/ids.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/failures/failure_move.h"
#include "server/core/group/consumer/member/long_poll.h"
#include "server/core/group/consumer/placement/placement_steps.h"
#include "server/core/group/consumer/target/target.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/group_seek.h"
#include "server/core/state/group_routes.h"

static int32_t delay_of(const struct group *group)
{
    return group_policy_setting(group, GROUP_SETTING_REBALANCE_DELAY_MS, 0);
}

static int32_t target_size(const struct member *member)
{
    return member->consumer->target == NULL ? 0 : (int32_t)member->consumer->target->partitions;
}

/* ---- Queries ---- */

int32_t placement_max_shards(const struct group *group)
{
    int32_t max = group_policy_setting(group, GROUP_SETTING_MAX_SHARDS, 0);
    return max == 0 ? INT32_MAX : max;
}

bool placement_is_spare(const struct group_slot *slot, const struct member *member)
{
    const struct consumer_runtime *cg = slot->runtime == NULL ? NULL : slot->runtime->consumer;
    if (cg == NULL || cg->placement.plan == NULL) {
        return false;
    }
    struct plan_member key = plan_identify(member);
    const struct plan_member *found = plan_find(cg->placement.plan, &key);
    return found != NULL && found->role == PLAN_SPARE;
}

bool placement_is_drained(const struct group *group, const struct member *member)
{
    const struct policy_rule *drain = group_policy_drain(group, member);
    return drain != NULL && !drain->is_retained && consumer_partitions_of(member) == 0;
}

bool placement_awaits(const struct group *group, const struct member *member)
{
    return member->consumer->is_away && group->consumer->pending_cause != CAUSE_NONE;
}

int32_t placement_room(const struct group_slot *slot, const struct member *member)
{
    int32_t room = placement_max_shards(slot->committed) - target_size(member);
    bool is_active = job_capacity(member) > 0 && !placement_is_spare(slot, member) &&
                     group_policy_drain(slot->committed, member) == NULL;
    return is_active && room > 0 ? room : 0;
}

struct range_set placement_incoming(const struct group_runtime *runtime,
                                    const struct member *member)
{
    const struct placement_plan *plan = runtime->consumer->placement.plan;
    if (plan == NULL || plan->warmup_due_ms == PLAN_NEVER) {
        return (struct range_set){0};
    }
    struct plan_member key = plan_identify(member);
    const struct plan_member *found = plan_find(plan, &key);
    return found == NULL ? (struct range_set){0} : found->incoming;
}

bool placement_is_pinned(const struct group *group,
                         const struct member *member,
                         uint64_t topic,
                         int32_t partition)
{
    const struct policy_rule *pin = group_policy_find(group, POLICY_PIN, topic, partition);
    return pin != NULL && group_policy_member(group, pin->text) == member;
}

/* ---- Plans ---- */

/* Plans follow a write, so the last entry's timestamp is the wall clock. The deadline may come from
 * another node's clock, so the wait is capped at the delay. */
static int64_t drain_ms_of(const struct coordinator *c,
                           const struct group *group,
                           const struct member *member)
{
    const struct policy_rule *drain = group_policy_drain(group, member);
    if (drain == NULL) {
        return PLAN_NEVER;
    }
    int64_t wall_ms = state_totals(c->state)->stamp_ms;
    int64_t left_ms = drain->value < wall_ms ? 0 : drain->value - wall_ms;
    return c->now_ms + min(left_ms, delay_of(group));
}

static struct range_set copy_ranges(struct placement_plan *plan, struct ranges ranges)
{
    struct range_set set = {0};
    for (int32_t i = 0; i < ranges.count; i++) {
        range_set_push(&set, &plan->arena, ranges.at[i]);
    }
    return set;
}

/* A plan in which all members have just joined. */
static struct placement_plan *list_members(const struct coordinator *c, const struct group *group)
{
    struct placement_plan *plan = plan_new(group->members_count);
    for (int32_t i = 0; i < group->members_count; i++) {
        struct plan_member *entry = &plan->members[i];
        *entry = plan_identify(group->members[i]);
        entry->is_away = group->members[i]->consumer->is_away;
        entry->joined_ms = c->now_ms;
        entry->was_retained = group_policy_retains(group, group->members[i]);
        entry->old_former = copy_ranges(plan, consumer_former_of(group->members[i]));
        entry->drain_ms = drain_ms_of(c, group, group->members[i]);
    }
    return plan;
}

/* Members with an empty target count as spares, unless there are too few shards for all, or the
 * target is final. Nothing waits then, so that a failover starts no rebalance. */
static struct placement_plan *plan_of_target(const struct coordinator *c, const struct group *group)
{
    struct placement_plan *plan = list_members(c, group);
    int8_t pending = group->consumer->pending_cause;
    bool is_final = (pending == CAUSE_NONE || pending == CAUSE_JOIN) &&
                    group->consumer->assignment_epoch == group->generation;
    bool has_spares = false;
    for (int32_t i = 0; i < group->members_count && delay_of(group) > 0 && !is_final; i++) {
        has_spares = has_spares || target_size(group->members[i]) > 1;
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        struct plan_member *entry = &plan->members[i];
        struct ranges target = consumer_target_of(group->members[i]);
        entry->shards = copy_ranges(plan, target);
        if (target.count > 0) {
            entry->joined_ms = INT64_MIN;
            entry->role = is_final && entry->drain_ms != PLAN_NEVER ? PLAN_EXCLUDED : PLAN_ACTIVE;
        } else if (entry->drain_ms != PLAN_NEVER || job_capacity(group->members[i]) == 0) {
            entry->role = PLAN_EXCLUDED;
        } else if (has_spares) {
            entry->role = PLAN_SPARE;
        }
    }
    return plan;
}

void placement_reset(struct coordinator *c, struct placement *placement)
{
    plan_release(placement->plan);
    plan_release(placement->proposed);
    placement->plan = placement->proposed = NULL;
    deadline_clear(&c->deadlines, &placement->due);
}

/* Takes ownership of the reference to [plan], which may be NULL. */
static void install(struct coordinator *c,
                    struct group_runtime *runtime,
                    struct placement_plan *plan)
{
    struct placement *placement = &runtime->consumer->placement;
    placement_reset(c, placement);
    plan = plan == NULL ? NULL : plan_compact(plan);
    placement->plan = plan;
    int64_t due_ms =
        plan == NULL ? PLAN_NEVER : plan_due_ms(plan, delay_of(runtime->slot->committed));
    if (due_ms != PLAN_NEVER) {
        deadline_set(&c->deadlines, &placement->due, due_ms);
    }
}

static void wait_ended(void *ctx, struct deadline *deadline)
{
    struct consumer_runtime *cg = container_of(deadline, struct consumer_runtime, placement.due);
    struct coordinator *c = ctx;
    target_request(c, cg->runtime,
                   cg->placement.plan->warmup_due_ms <= c->now_ms ? CAUSE_WARMUP : CAUSE_DELAY);
}

void placement_init(struct coordinator *c, struct group_runtime *runtime)
{
    deadline_init(&runtime->consumer->placement.due, wait_ended);
    if (delay_of(runtime->slot->committed) > 0) {
        install(c, runtime, plan_of_target(c, runtime->slot->committed));
    }
}

/* ---- Jobs ---- */

/* Without any control, a static Kafka consumer that is away is assigned to as in Kafka. */
static bool is_needed(const struct state *state, const struct group *group)
{
    /* As after a pause, the shards return to their former owners if a move is cancelled. */
    if (group_routes_is_leaving(state, group->name)) {
        return true;
    }
    bool has_any = delay_of(group) > 0 || placement_max_shards(group) != INT32_MAX ||
                   group_policy_rules(group, POLICY_PAUSE).count > 0 ||
                   group_policy_rules(group, POLICY_PIN).count > 0 ||
                   group_policy_rules(group, POLICY_DRAIN).count > 0;
    for (int32_t i = 0; !has_any && i < group->members_count; i++) {
        const struct member *member = group->members[i];
        const struct consumer_worker *worker = consumer_worker_of(member);
        has_any = job_capacity(member) == 0 || worker->prepare_ms > 0 || worker->back_ms > 0 ||
                  placement_awaits(group, member) || consumer_former_of(member).count > 0;
    }
    return has_any;
}

static int32_t index_of(const struct placement_plan *plan, const struct member *member)
{
    struct plan_member key = plan_identify(member);
    return (int32_t)(plan_find(plan, &key) - plan->members);
}

static void copy_pins(const struct group *group, struct job *job)
{
    struct placement_input *input = job->placement;
    struct policy_rules pins = group_policy_rules(group, POLICY_PIN);
    input->pins = arena_alloc(&job->arena, (size_t)pins.count * sizeof *input->pins);
    for (int32_t i = 0; i < pins.count; i++) {
        const struct member *member = group_policy_member(group, pins.at[i].text);
        int32_t topic = ids_find(job->topics, job->input.topic_count, pins.at[i].subject);
        if (member != NULL && topic >= 0) {
            input->pins[input->pins_count++] =
                (struct placement_pin){topic, pins.at[i].partition, index_of(job->plan, member)};
        }
    }
}

static void copy_sought(const struct group *group, struct job *job)
{
    const struct seek_state *seek = group_seek_of(group);
    if (seek == NULL || job->placement->max_shards == INT32_MAX) {
        return;
    }
    struct range *shards = arena_alloc(&job->arena, (size_t)seek->shards_count * sizeof *shards);
    for (int32_t i = 0; i < seek->shards_count; i++) {
        shards[i] = (struct range){seek->shards[i].topic, seek->shards[i].partition, 1};
    }
    job->placement->sought = range_set_of_unsorted(&job->arena, shards, seek->shards_count);
}

static void copy_readiness(const struct group_runtime *runtime, struct placement_plan *plan)
{
    for (int32_t i = 0; i < plan->members_count; i++) {
        const struct member *member = runtime->slot->committed->members[i];
        struct plan_member *entry = &plan->members[i];
        entry->prepare_ms = consumer_worker_of(member)->prepare_ms;
        const struct worker_session *worker =
            entry->prepare_ms == 0 ? NULL : session_of(runtime, member)->consumer->worker;
        for (int32_t k = 0; worker != NULL && k < worker->ready.count; k++) {
            range_set_push(&entry->ready, &plan->arena, worker->ready.ranges[k]);
        }
    }
}

void placement_prepare(struct coordinator *c, struct group_runtime *runtime, struct job *job)
{
    const struct group *group = runtime->slot->committed;
    const struct member *without = group_member_by_id(group, job->without);
    bool keeps_blocks = job->assignor == ASSIGNOR_RANGE && job->pending_cause == CAUSE_BACKOFF;
    bool may_avoid_members = runtime->consumer->failures.shards.count > 0 ||
                             strikes_has_assignable_suspects(&runtime->consumer->strikes);
    if (without == NULL && !keeps_blocks && !may_avoid_members && !is_needed(c->state, group)) {
        return;
    }
    job->previous_plan = runtime->consumer->placement.plan;
    if (job->previous_plan == NULL) {
        job->previous_plan = plan_of_target(c, group);
    } else {
        job->previous_plan->references++;
    }
    job->plan = list_members(c, group);
    if (without != NULL) {
        job->plan->members[index_of(job->plan, without)].drain_ms = c->now_ms;
    }
    job->placement = arena_alloc(&job->arena, sizeof *job->placement);
    job->placement->now_ms = c->now_ms;
    job->placement->delay_ms = delay_of(group);
    job->placement->max_shards = placement_max_shards(group);
    copy_pins(group, job);
    copy_sought(group, job);
    copy_readiness(runtime, job->plan);
    failure_move_mark_ejected(runtime, job->plan);
    strikes_list_suspects(runtime, job);
}

void placement_on_target_proposed(struct placement *placement, struct job *job)
{
    plan_release(placement->proposed);
    placement->proposed = job->plan;
    job->plan = NULL;
}

void placement_on_target_applied(struct coordinator *c, struct group_runtime *runtime)
{
    struct placement_plan *plan = runtime->consumer->placement.proposed;
    runtime->consumer->placement.proposed = NULL;
    install(c, runtime, plan);
    const struct group *group = runtime->slot->committed;
    bool may_wake = group->consumer->pending_cause == CAUSE_WARMUP ||
                    group_policy_rules(group, POLICY_DRAIN).count > 0;
    for (int32_t i = 0; may_wake && i < group->members_count; i++) {
        if (placement_incoming(runtime, group->members[i]).count > 0 ||
            (consumer_is_worker(group->members[i]) &&
             placement_is_drained(group, group->members[i]))) {
            long_poll_wake(c, session_of(runtime, group->members[i]));
        }
    }
}
