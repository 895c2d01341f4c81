/* Finds the reason of each shard that does not run (stop_reason.h).
 *
 * The rule is that stopped work is never healthy: a shard that will not run again by itself is a
 * finding, unless an operator or the application has chosen that. So each reason with OUTLOOK_STUCK
 * has a finding, which appears once the reason has lasted:
 *
 *   no_subscriber    no_subscriber, or no_members for an empty group
 *   unassigned       unowned
 *   other_group      unowned
 *   finished_open    finished_open
 *   finished_early   finished_early
 *
 * The model-based test checks both the reasons and this rule. */

#include "rpc/base/soft_ensure.h"
#include "server/admin/cron_status.h"
#include "server/admin/health/check.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/shard_names.h"

/* The children of a stream shard appear with the next listing. This allows for slow ones. */
enum { CHILDREN_THRESHOLDS = 5 };

const struct stop_kind stop_kinds[STOP_REASONS] = {
#define STOP_REASON(id_, code_, outlook_, message_) {code_, OUTLOOK_##outlook_, message_},
#include "server/admin/health/stop_reasons.def"
#undef STOP_REASON
};

bool check_stops_may_have_work(const struct check *check,
                               const struct topic *topic,
                               const struct sample *sample)
{
    if (sample->lag >= 0) {
        return sample->lag > 0;
    }
    /* Workers need not report a lag. */
    const struct group *group = check->slot->committed;
    if (group->had_workers) {
        return true;
    }
    /* An operator may set offsets long before the first member starts. */
    if (!group_has_had_members(group)) {
        return false;
    }
    /* Nobody needs to report the ends of Roster's own topics either. Consumers that have committed
     * there are presumed to have work. Kafka's ends will arrive, as `lag_uncertain` says. */
    return !topic->is_upstream && sample->topic->has_offsets;
}

/* A stream ends a shard only by splitting or merging it, and then lists its children. */
static bool is_open_in_stream(const struct shard *shard)
{
    return lineage_is_listed_stream(shard) && shard->state == SHARD_ACTIVE;
}

static enum stop_reason reason_of_finished(const struct topic *topic, const struct sample *sample)
{
    const struct shard *shard = lineage_shard(topic, sample->partition);
    if (shard->state == SHARD_RETIRED || !offset_row_is_finished(sample->row)) {
        return STOP_FINISHED;
    }
    if (!sample->raw.is_complete) {
        return STOP_FINISHED_EARLY;
    }
    /* A batch job may finish open shards on purpose, but then it leaves. */
    bool is_mistake = is_open_in_stream(shard) && sample->topic->is_subscribed;
    return is_mistake ? STOP_FINISHED_OPEN : STOP_FINISHED;
}

static enum stop_reason reason_of_paused(const struct check *check, const struct sample *sample)
{
    const struct policy_rule *pause =
        group_policy_pause(check->slot->committed, sample->topic->id, sample->partition);
    /* Nothing has yielded since the status was found. */
    if (!soft_ensure(pause != NULL)) {
        return STOP_PAUSED;
    }
    return pause->is_for_seek ? STOP_SEEKING : STOP_PAUSED;
}

static enum stop_reason reason_of_unowned(const struct check *check,
                                          const struct topic *topic,
                                          const struct sample *sample)
{
    if (sample->owner != NULL) {
        return STOP_RESERVED; /* its owner is away */
    }
    if (!sample->topic->is_subscribed) {
        bool may_have_work = check_stops_may_have_work(check, topic, sample);
        return may_have_work ? STOP_NO_SUBSCRIBER : STOP_NO_WORK;
    }
    /* A client may compute the assignment, so only time tells that nobody takes the shard. */
    bool has_waited = check_elapsed_ms(check, sample->track->status_ms) >= check->threshold_ms;
    if (!has_waited) {
        return STOP_ASSIGNING;
    }
    return sample->releasing_worker != 0 ? STOP_AWAITS_RELEASE : STOP_UNASSIGNED;
}

static bool is_between_cron_runs(const struct sample *sample)
{
    if (!cron_status_is_job(sample->row)) {
        return false;
    }
    return cron_status_of(sample->row).outcome != CRON_OUTCOME_BEGUN;
}

/* A parent may come later in this check than its child. It then counts as at the previous check. */
static bool has_blocking_parent(const struct topic *topic, const struct sample *sample)
{
    const struct shard *shard = lineage_shard(topic, sample->partition);
    for (int32_t i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        int32_t parent = shard->parents[i];
        if (parent < sample->topic->count && sample->topic->shards[parent].blocks_children) {
            return true;
        }
    }
    return false;
}

/* As in has_blocking_parent(), a parent may count as at the previous check. */
static bool has_delaying_parent(const struct topic *topic, const struct sample *sample)
{
    const struct shard *shard = lineage_shard(topic, sample->partition);
    for (int32_t i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        int32_t parent = shard->parents[i];
        if (parent < sample->topic->count && sample->topic->shards[parent].delays_children) {
            return true;
        }
    }
    return false;
}

/* A deleted shard counts as empty only once all groups have released it. Returns the partition of
 * one that this group has released, and that this shard is or waits for; or -1. */
static int32_t find_deleted_ancestor(const struct check *check,
                                     const struct topic *topic,
                                     const struct sample *sample)
{
    const struct group *group = check->slot->committed;
    if (group->consumer == NULL) {
        return -1; /* classic groups do not wait */
    }
    bool is_ending = shard_names_phase(topic, sample->partition) == SHARD_ENDING;
    bool is_released = sample->track->status == SHARD_STATUS_INACTIVE;
    if (is_ending && is_released && !lineage_is_consumed(group, topic, sample->partition)) {
        return sample->partition;
    }
    if (!lineage_awaits_grant(group, topic, sample->partition)) {
        return -1;
    }

    /* As in has_blocking_parent(), a parent may count as at the previous check. */
    const struct shard *shard = lineage_shard(topic, sample->partition);
    for (int32_t i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        int32_t parent = shard->parents[i];
        if (parent < sample->topic->count && sample->topic->shards[parent].deleted_ancestor >= 0) {
            return sample->topic->shards[parent].deleted_ancestor;
        }
    }
    return -1;
}

/* A deletion ends within seconds of the last release. If it outlasts this group's release for much
 * longer, another group still owns the shard. */
static bool waits_for_other_group(struct check *check,
                                  const struct topic *topic,
                                  const struct sample *sample)
{
    int32_t ancestor = sample->track->deleted_ancestor;
    if (ancestor < 0 || ancestor >= sample->topic->count) {
        return false;
    }
    if (shard_names_phase(topic, ancestor) != SHARD_ENDING) {
        return false; /* it was freed after the previous check */
    }
    int64_t released_ms = sample->topic->shards[ancestor].status_ms;
    return check_lasts(check, FINDING_UNOWNED, released_ms, check->brief_ms);
}

static enum stop_reason reason_of_waiting(struct check *check,
                                          const struct topic *topic,
                                          const struct sample *sample)
{
    if (has_blocking_parent(topic, sample)) {
        return STOP_ANCESTOR_STOPPED;
    }
    /* Its ancestors will finish, but a paused child does not start even then. */
    if (group_policy_pause(check->slot->committed, topic->id, sample->partition) != NULL) {
        return reason_of_paused(check, sample);
    }
    if (waits_for_other_group(check, topic, sample)) {
        return STOP_OTHER_GROUP;
    }
    return has_delaying_parent(topic, sample) ? STOP_ANCESTOR_MOVING : STOP_WAITING;
}

static enum stop_reason reason_of(struct check *check,
                                  const struct topic *topic,
                                  const struct sample *sample)
{
    switch (sample->track->status) {
        case SHARD_STATUS_INACTIVE:
            return STOP_DELETING;
        case SHARD_STATUS_UNLISTED:
            return STOP_UNLISTED;
        case SHARD_STATUS_FINISHED:
            return reason_of_finished(topic, sample);
        case SHARD_STATUS_WAITING:
            return reason_of_waiting(check, topic, sample);
        case SHARD_STATUS_MOVING:
            return STOP_MOVING;
        case SHARD_STATUS_PAUSED:
            return reason_of_paused(check, sample);
        case SHARD_STATUS_UNOWNED:
            return reason_of_unowned(check, topic, sample);
        case SHARD_STATUS_BACKING_OFF:
            return STOP_BACKING_OFF;
        case SHARD_STATUS_FAILING:
            return is_between_cron_runs(sample) ? STOP_SCHEDULED : STOP_FAILING;
        case SHARD_STATUS_RUNNING:
            return is_between_cron_runs(sample) ? STOP_SCHEDULED : STOP_NONE;
        default:
            return STOP_NONE; /* a stalled shard runs, and has a finding of its own */
    }
}

/* Whether the shard's children cannot start until somebody acts. */
static bool blocks_children(const struct check *check,
                            const struct topic *topic,
                            const struct sample *sample,
                            enum stop_reason reason)
{
    if (reason == STOP_NONE) {
        return false;
    }
    enum stop_outlook outlook = stop_kinds[reason].outlook;
    if (outlook == OUTLOOK_RESUMES || outlook == OUTLOOK_RELEASE) {
        return false;
    }
    /* A deletion leaves the shard empty, without a pause or a grant. It ends by itself, unless
     * waits_for_other_group() finds otherwise. */
    if (reason == STOP_DELETING && sample->topic->is_subscribed) {
        return has_blocking_parent(topic, sample);
    }
    const struct group *group = check->slot->committed;
    if (!lineage_is_consumed(group, topic, sample->partition)) {
        return true;
    }
    /* [reason] does not show the pause of a shard that is also unlisted. */
    bool is_paused = lineage_is_paused_parent(group, topic, sample->partition);
    if (is_paused && reason_of_paused(check, sample) == STOP_PAUSED) {
        return true;
    }
    /* The shard is consumed, so only its ancestors can still block its children. They can do so
     * only while the shard itself waits for a grant, as after an ancestor was reopened. */
    if (!lineage_awaits_grant(group, topic, sample->partition)) {
        return false;
    }
    return has_blocking_parent(topic, sample);
}

static void add_stopped(struct check *check, const struct sample *sample, enum stop_reason reason)
{
    struct stopped_shards *stopped = &check->stopped[reason];
    if (stopped->count < FINDING_EXAMPLES) {
        stopped->examples[stopped->count] = (struct range){sample->topic->id, sample->partition, 1};
    }
    stopped->reason = reason;
    stopped->count++;
}

/* The finish was the shard's last commit, so a new leader knows its age too. */
static void check_finished_open(struct check *check, const struct sample *sample)
{
    int64_t age_ms = sample->raw.commit_age_ms;
    if (age_ms >= CHILDREN_THRESHOLDS * check->threshold_ms) {
        check_report_detail(check, FINDING_FINISHED_OPEN, sample, "it was finished %lld s ago",
                            (long long)age_ms / 1000);
    }
}

static void report_other_group(struct check *check,
                               const struct topic *topic,
                               const struct sample *sample)
{
    bool is_first = check_report(check, FINDING_UNOWNED, sample);
    if (!is_first) {
        return;
    }
    int32_t ancestor = sample->track->deleted_ancestor;
    check->deleted_ancestor = (struct range){topic->id, ancestor, 1};

    struct shard_digits digits;
    struct span name = shard_names_of(topic, ancestor, &digits);
    finding_set_detail(&check->findings[FINDING_UNOWNED],
                       "another group has not released the deleted ancestor %.*s", (int)name.len,
                       (const char *)name.data);
}

void check_stops(struct check *check, const struct topic *topic, const struct sample *sample)
{
    sample->track->deleted_ancestor = find_deleted_ancestor(check, topic, sample);
    enum stop_reason reason = reason_of(check, topic, sample);
    sample->track->blocks_children = blocks_children(check, topic, sample, reason);
    sample->track->delays_children =
        reason != STOP_NONE && stop_kinds[reason].outlook == OUTLOOK_RELEASE;

    bool exists = shard_names_phase(topic, sample->partition) != SHARD_VACANT;
    if (reason == STOP_NONE || !exists) {
        return;
    }
    add_stopped(check, sample, reason);
    if (reason == STOP_FINISHED_OPEN) {
        check_finished_open(check, sample);
    } else if (reason == STOP_OTHER_GROUP) {
        report_other_group(check, topic, sample);
    }
}
