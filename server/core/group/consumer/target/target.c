#include "server/core/group/consumer/target/target.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/subscription/consumer_shards.h"
#include "server/core/group/consumer/subscription/topic_changes.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/consumer/consumer_owners.h"

/* Fixed cost of starting a trial, in members. */
enum { TRIAL_COST = 100 };
/* How often a target that waits for the standbys checks again. */
constexpr int32_t STANDBYS_CHECK_MS = 20;

/* ---- The job ---- */

static bool has_unresolved(const struct group *group)
{
    for (int32_t i = 0; i < group->consumer->patterns_count; i++) {
        if (!group->consumer->patterns[i].is_resolved) {
            return true;
        }
    }
    return false;
}

void target_build(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    struct job *job = cg->building;
    bool is_complete = job_add_loads(job, c->state, &cg->balance, c->now_ms);
    if (is_complete) {
        is_complete = job_add_requirements(job, c->state);
    }
    if (is_complete) {
        is_complete = job_add_members(job, runtime->slot->committed, LIMIT_SCAN_BATCH);
    }
    if (!is_complete) {
        deadline_set(&c->deadlines, &cg->resume, c->now_ms);
        return;
    }

    cg->building = NULL;
    job->number = cg->target_job;
    job->term = c->term;
    effects_compute(&c->effects, job);
}

/* Workers hand over within milliseconds, so their interval is proportional to the group's size. */
static int64_t interval_ms(const struct coordinator *c, const struct group *group)
{
    int64_t configured_ms = c->limits.consumer_assignment_interval_ms;
    if (group->consumer->workers_count == 0) {
        return configured_ms;
    }
    int64_t cost_ms =
        group->members_count / 10 + consumer_owners_count(group->consumer->owners) / 1000;
    return min(cost_ms, configured_ms);
}

int64_t target_earliest_ms(const struct coordinator *c, const struct group_runtime *runtime)
{
    const struct consumer_runtime *cg = runtime->consumer;
    if (cg->target_ms == INT64_MIN) {
        return c->now_ms;
    }
    int64_t wait_ms = interval_ms(c, runtime->slot->committed);
    if (!cg->has_only_joins || wait_ms <= TARGET_SOON_MS) {
        return cg->target_ms + wait_ms;
    }
    /* Each target takes shards from nearly all members, so a large group lets joins accumulate. */
    return min(cg->joined_ms + wait_ms, cg->target_ms + c->limits.consumer_assignment_interval_ms);
}

void target_on_epoch_bumped(struct coordinator *c,
                            struct group_runtime *runtime,
                            enum rebalance_cause cause)
{
    if (cause == CAUSE_JOIN) {
        runtime->consumer->joined_ms = c->now_ms;
    } else {
        runtime->consumer->has_only_joins = false;
    }
}

enum purpose { FOR_TARGET, FOR_TRIAL, FOR_STANDBYS };

/* Continues the scan of the subscriptions, and creates the job once that is complete. */
static void begin(struct coordinator *c, struct group_runtime *runtime, enum purpose purpose)
{
    struct consumer_runtime *cg = runtime->consumer;
    const struct group *group = runtime->slot->committed;
    struct job_subscriptions *subscriptions = subscription_scan_continue(c, runtime);
    if (subscriptions == NULL) {
        return;
    }

    cg->scan.subscriptions = NULL; /* the job takes ownership */
    cg->target_began_ms = c->now_ms;
    cg->building = job_new_target(c->state, group, subscriptions, c->limits.consumer_assignors,
                                  c->limits.consumer_assignors_count);
    cg->building->topics_version = cg->scan.topics_version;
    if (cg->scan.topics_version != state_totals(c->state)->topics_version) {
        cg->topics_version = 0; /* the job misses changes made during the scan */
    }

    cg->building->is_trial = purpose != FOR_TARGET;
    cg->building->is_for_standbys = purpose == FOR_STANDBYS;
    cg->building->member_topics_max = c->limits.member_topics_max;
    cg->building->member_partitions_max = c->limits.member_partitions_max;
    if (purpose == FOR_TARGET) {
        cg->requested = CAUSE_NONE;
    }

    /* Placement comes last. It depends on the member that a dry run drains, and on
     * the back-offs. */
    balance_prepare(c, runtime, cg->building);
    strikes_withhold(&cg->strikes, cg->building);
    placement_prepare(c, runtime, cg->building);
    cg->target_job = ++c->next_job;
    target_build(c, runtime);
}

void target_request(struct coordinator *c,
                    struct group_runtime *runtime,
                    enum rebalance_cause cause)
{
    runtime->consumer->requested = cause;
    runtime->consumer->requested_for = 0;
    runtime->consumer->has_only_joins = false;
    runtime_mark_dirty(c, runtime);
}

static void on_raised(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct write_result *outcome)
{
    (void)outcome;
    consumer_runtime_count_epoch(c, runtime, runtime->consumer->requested);
    runtime_mark_dirty(c, runtime);
}

static void on_not_raised(struct coordinator *c,
                          struct group_runtime *runtime,
                          const struct write_result *outcome)
{
    if (outcome->is_rejected) {
        pending_write_retry(c, runtime);
    }
}

static void raise_epoch(struct coordinator *c, struct group_runtime *runtime)
{
    struct buf records = BUF_EMPTY;
    struct record_consumer_rebalance record = {.group = runtime->slot->committed->id,
                                               .epoch = batch_next_epoch(runtime),
                                               .member = runtime->consumer->requested_for,
                                               .cause = (int8_t)runtime->consumer->requested};
    record_append(&records, RECORD_CONSUMER_REBALANCE, &record);
    pending_write_propose(c, runtime, &records, on_raised, on_not_raised);
}

void target_start_if_due(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    const struct group *group = runtime->slot->committed;
    if (group->consumer->assignment_epoch == group->generation) {
        /* An epoch has only one target (guarantee 2), so another one needs a new epoch first. */
        if (cg->requested != CAUSE_NONE && !batch_is_epoch_locked(runtime)) {
            raise_epoch(c, runtime);
        }
        return;
    }

    /* An unresolved regex matches nothing yet, so a target computed now would lack its topics. */
    if (cg->target_job != 0 || has_unresolved(group)) {
        return;
    }
    int64_t due_ms = target_earliest_ms(c, runtime);
    if (due_ms <= c->now_ms && standbys_delay_target(c, runtime)) {
        due_ms = c->now_ms + STANDBYS_CHECK_MS;
    }
    if (due_ms > c->now_ms) {
        deadline_set(&c->deadlines, &cg->target_due, due_ms);
        return;
    }

    deadline_clear(&c->deadlines, &cg->target_due);
    if (!consumer_shards_block_target(c, runtime)) {
        begin(c, runtime, FOR_TARGET);
    }
}

void target_start_trial(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    bool is_for_balance = balance_wants_trial(&cg->balance);
    if (!is_for_balance && !standbys_want_trial(runtime)) {
        return;
    }
    if (cg->target_job != 0 || consumer_shards_are_pending(runtime)) {
        return;
    }
    if (topic_changes_has_budget(c, runtime)) {
        const struct group *group = runtime->slot->committed;
        c->runtime.looked +=
            TRIAL_COST + group->members_count + consumer_owners_count(group->consumer->owners);
        begin(c, runtime, is_for_balance ? FOR_TRIAL : FOR_STANDBYS);
    }
}

/* ---- Its result ---- */

static void report_cuts(struct coordinator *c, const struct group *group, const struct job *job)
{
    const char *add_members =
        "add members and use the uniform assignor, or subscribe to fewer topics";
    const struct {
        int64_t unowned;
        uint64_t *counter;
        const char *key, *hint;
    } cuts[] = {
        {job->unowned.member_topics, &c->counters.limit_member_topics,
         "group.consumer.max.member.topics", add_members},
        {job->unowned.member_partitions, &c->counters.limit_member_partitions,
         "group.consumer.max.member.partitions", add_members},
        {job->unowned.group_partitions, &c->counters.limit_group_partitions,
         "group.consumer.max.partitions", "divide the topics among several groups"},
        {job->unowned.requirement_sets, &c->counters.limit_group_partitions, "requirement_sets",
         "let the shards require fewer different sets of labels"},
    };
    for (size_t i = 0; i < sizeof cuts / sizeof *cuts; i++) {
        if (cuts[i].unowned > 0) {
            (*cuts[i].counter)++;
            effects_log(
                &c->effects, EFFECT_WARN,
                "target_cut group=%s epoch=%d unowned_partitions=%lld limit=%s advice=\"%s\"",
                effect_text(&c->effects, group->name), job->epoch, (long long)cuts[i].unowned,
                cuts[i].key, cuts[i].hint);
        }
    }
}

static void drop(struct consumer_runtime *cg)
{
    job_free(cg->target);
    cg->target = NULL;
    cg->target_job = 0;
}

static void on_applied(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct write_result *outcome)
{
    struct consumer_runtime *cg = runtime->consumer;
    const struct group *group = runtime->slot->committed;
    /* The epoch stays locked until here, or a steady stream of joins would make every target stale
     * before it is applied. */
    cg->target_job = 0;
    if (outcome->error != KAFKA_NONE) {
        /* A static member was replaced meanwhile: R14 (computed results). */
        runtime_mark_dirty(c, runtime);
        return;
    }

    cg->target_ms = c->now_ms;
    cg->joined_ms = c->now_ms;
    cg->has_only_joins = true;
    placement_on_target_applied(c, runtime);
    c->counters.targets++;
    effects_log(&c->effects, EFFECT_INFO,
                "target_computed group=%s epoch=%d members=%d assignor=%s took_ms=%lld",
                effect_text(&c->effects, group->name), group->consumer->assignment_epoch,
                group->members_count, effect_text(&c->effects, group->consumer->assignor),
                (long long)(c->now_ms - cg->target_began_ms));
    wait_wake_all(c, runtime);
}

static void on_failed(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct write_result *outcome)
{
    if (outcome->is_rejected) {
        drop(runtime->consumer); /* it is computed again */
        pending_write_retry(c, runtime);
    }
}

static void propose(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    struct job *job = cg->target;
    const struct group *group = runtime->slot->committed;
    struct proposal *proposal =
        pending_write_propose(c, runtime, &job->record, on_applied, on_failed);
    state_quota_force_reserve(c, &proposal->reserved,
                              job->weight - state_size_of_assignments(group->consumer));
    balance_on_target_proposed(c, runtime, job);
    placement_on_target_proposed(&cg->placement, job);
    if (job->is_exhausted) {
        effects_log(&c->effects, EFFECT_WARN, "target_unbalanced group=%s epoch=%d members=%d",
                    effect_text(&c->effects, group->name), job->epoch, group->members_count);
    }

    report_cuts(c, group, job);
    job_free(job);
    cg->target = NULL;
}

void target_propose(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    struct job *job = cg->target;
    const struct group *group = runtime->slot->committed;
    if (job->is_trial) {
        cg->target = NULL;
        cg->target_job = 0;
        if (job->is_for_standbys) {
            standbys_install(c, runtime, job->plan);
            job_free(job);
        } else {
            balance_on_trial_done(c, runtime, job);
        }
        wait_wake_all(c, runtime);
        return;
    }

    int64_t more = job->weight - state_size_of_assignments(group->consumer);
    struct request_error failure =
        state_quota_reserve(c, NULL, STATE_QUOTA_ASSIGNMENTS, group->name, more);
    if (failure.error != KAFKA_NONE) {
        /* Members keep their assignments. Retry after a backoff. */
        drop(cg);
        cg->target_ms = c->now_ms + LIMIT_FULL_RETRY_MS;
        cg->has_only_joins = false;
        wait_wake_all(c, runtime);
    } else {
        propose(c, runtime);
    }
}
