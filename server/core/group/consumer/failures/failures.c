#include "server/core/group/consumer/failures/failures.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/target/target.h"
#include "server/core/group/runtime/session.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/topic/shard_names.h"

enum { SWEEP_MS = 500 };

static_assert(LIMIT_FAILURE_REPORT_MS > 2 * LIMIT_HOLD_MS, "a report outlasts a long poll");

/* A collision would only make two shards share a report. */
static uint64_t key_of(uint64_t topic, int32_t partition)
{
    return (hash_of_id(topic) >> 1) + (uint64_t)partition + 1;
}

/* A report counts only for the ownership that it came from, so a new owner is not blamed for it. */
static bool is_failing(const struct group *group, const struct failure_report *report)
{
    if (group->consumer == NULL || report->count <= 0) {
        return false;
    }
    const struct assigned_range *range =
        consumer_assigned_range(group, report->topic, report->partition);
    return range != NULL && range->owner_epoch == report->owner_epoch;
}

static bool is_stalled(const struct group_slot *slot, const struct shard_failure *shard)
{
    const struct group *group = slot->committed;
    uint64_t topic = shard->report.topic;
    int32_t partition = shard->report.partition;
    if (group->consumer == NULL) {
        return false;
    }
    const struct assigned_range *range = consumer_assigned_range(group, topic, partition);
    if (range == NULL || range->owner_epoch != shard->stall.owner_epoch) {
        return false;
    }
    /* A stall ends with the first heartbeat that does not report it again. */
    const struct member_session *session =
        session_of(slot->runtime, consumer_owner(group, topic, partition));
    return session != NULL && session->consumer->progress.last_request == shard->stall.request;
}

static bool is_backoff_over(const struct group_slot *slot,
                            const struct failure_report *report,
                            int64_t now_ms)
{
    return now_ms >= strikes_of(slot, report->topic, report->partition).until_ms;
}

bool failures_should_move(const struct group_slot *slot,
                          const struct shard_failure *shard,
                          int64_t now_ms)
{
    const struct failure_report *report = &shard->report;
    if (report->count < LIMIT_FAILURE_ATTEMPTS || !is_failing(slot->committed, report)) {
        return false;
    }
    return shard->has_failed_after_backoff && is_backoff_over(slot, report, now_ms);
}

static int64_t committed_offset(const struct group *group, const struct failure_report *report)
{
    const struct offset_row *row = offsets_find(&group->offsets, report->topic, report->partition);
    return row == NULL ? -1 : row->offset;
}

static bool is_in_series(const struct group *group, const struct shard_failure *shard)
{
    bool has_moved = shard->former_owners[0] != 0;
    return has_moved && shard->series.offset == committed_offset(group, &shard->report);
}

void failures_add_move(const struct group *group,
                       struct shard_failure *shard,
                       const struct member *owner,
                       int64_t now_ms)
{
    if (!is_in_series(group, shard)) {
        shard->series = (struct failure_series){
            .offset = committed_offset(group, &shard->report),
            .began_ms = now_ms,
        };
    }
    shard->series.moves_count = min(shard->series.moves_count + 1, FAILURES_FORMER_OWNERS);

    uint64_t *former = shard->former_owners;
    memmove(former + 1, former, (FAILURES_FORMER_OWNERS - 1) * sizeof *former);
    former[0] = owner->id;
}

static void drop(struct coordinator *c, struct failures *failures, struct shard_failure *shard)
{
    sorted_array_remove(&failures->shards, key_of(shard->report.topic, shard->report.partition));
    free(shard);
    fair_share_shrink(&c->failures, &failures->share, 1);
}

/* The next shard with its number must not inherit its former owners: R26 (names). */
static bool is_vacant(const struct state *state, const struct failure_report *report)
{
    const struct topic *topic = state_topic_by_id(state, report->topic);
    return topic != NULL && shard_names_phase(topic, report->partition) == SHARD_VACANT;
}

/* An operator pauses a failing shard to look into it, so its last report stays until the resume. */
static bool is_kept_by_pause(const struct group *group, const struct failure_report *report)
{
    return report->count > 0 && group_policy_pause(group, report->topic, report->partition) != NULL;
}

bool failures_has_paused(const struct group_runtime *runtime)
{
    uint64_t at = 0;
    const struct shard_failure *shard;
    while ((shard = sorted_array_next(&runtime->consumer->failures.shards, &at)) != NULL) {
        if (is_kept_by_pause(runtime->slot->committed, &shard->report)) {
            return true;
        }
    }
    return false;
}

/* Expires what is known of the shard, and frees the entry when nothing is left. */
static void sweep_shard(struct coordinator *c,
                        struct group_runtime *runtime,
                        struct shard_failure *shard)
{
    struct failures *failures = &runtime->consumer->failures;
    int64_t age_ms = c->now_ms - shard->reported_ms;
    /* Shards that fail now need the table more. */
    bool has_room = failures->shards.count <= LIMIT_GROUP_FAILURES / 2;
    bool is_kept = has_room && is_kept_by_pause(runtime->slot->committed, &shard->report) &&
                   !is_vacant(c->state, &shard->report);
    if (age_ms >= LIMIT_FAILURE_REPORT_MS && !is_kept) {
        shard->report.count = 0; /* a worker repeats the report for as long as the shard fails */
    }

    bool has_former_owners = shard->former_owners[0] != 0;
    if (is_failing(runtime->slot->committed, &shard->report)) {
        failures->failing_count++;
        failures->failing_again_count += has_former_owners;
        if (failures_should_move(runtime->slot, shard, c->now_ms)) {
            failures->is_check_due = true;
        }
        return;
    }

    if (!has_former_owners) {
        if (!is_kept && !is_stalled(runtime->slot, shard)) {
            drop(c, failures, shard);
        }
        return;
    }

    bool has_recovered = age_ms >= LIMIT_FAILURE_MEMORY_MS &&
                         age_ms >= LIMIT_FAILURE_MEMORY_RUNS * shard->interval_ms;
    if (has_recovered || is_vacant(c->state, &shard->report)) {
        /* This ends the ejection of its former owners, which only a new target can give shards. */
        target_request(c, runtime, CAUSE_LOAD);
        memset(shard->former_owners, 0, sizeof shard->former_owners);
    }
}

static void sweep(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct consumer_runtime *cg = container_of(deadline, struct consumer_runtime, failures.sweep);
    struct failures *failures = &cg->failures;
    uint64_t at = 0;
    int32_t was_failing_again = failures->failing_again_count;
    failures->failing_count = 0;
    failures->failing_again_count = 0;
    for (struct shard_failure *shard;
         (shard = sorted_array_next(&failures->shards, &at)) != NULL;) {
        sweep_shard(c, cg->runtime, shard);
    }
    if (failures->failing_again_count != was_failing_again) {
        standbys_request(c, cg->runtime); /* these shards decide who is ejected (ejection.h) */
    }
    if (c->now_ms >= failures->incomplete_until_ms) {
        failures->incomplete_until_ms = 0;
    }

    if (failures->shards.count > 0 || failures->incomplete_until_ms != 0) {
        deadline_set(&c->deadlines, deadline, c->now_ms + SWEEP_MS);
    }
    /* An empty group's runtime may have stayed only for this table. */
    if (failures->is_check_due || cg->runtime->slot->committed->members_count == 0) {
        runtime_mark_dirty(c, cg->runtime);
    }
}

void failures_init(struct failures *failures)
{
    deadline_init(&failures->sweep, sweep);
}

void failures_close(struct coordinator *c, struct failures *failures)
{
    uint64_t at = 0;
    for (struct shard_failure *shard;
         (shard = sorted_array_next(&failures->shards, &at)) != NULL;) {
        drop(c, failures, shard);
    }
    sorted_array_close(&failures->shards);
    deadline_clear(&c->deadlines, &failures->sweep);
}

void failures_reset(struct coordinator *c,
                    struct group_runtime *runtime,
                    uint64_t topic,
                    int32_t partition)
{
    const struct sorted_array *shards = &runtime->consumer->failures.shards;
    /* The keys of a topic's shards are consecutive, so a reset visits no other topic. */
    uint64_t at = 0;
    uint64_t last_key = UINT64_MAX;
    if (topic != 0) {
        at = key_of(topic, max(partition, 0));
        last_key = key_of(topic, partition >= 0 ? partition : LIMIT_PARTITIONS - 1);
    }
    for (struct shard_failure *shard; (shard = sorted_array_next(shards, &at)) != NULL;) {
        if (key_of(shard->report.topic, shard->report.partition) > last_key) {
            break;
        }
        bool is_selected = topic == 0 || shard->report.topic == topic;
        if (is_selected && shard->former_owners[0] != 0) {
            shard->has_failed_after_backoff = true;
            memset(shard->former_owners, 0, sizeof shard->former_owners);
            target_request(c, runtime, CAUSE_LOAD);
        }
    }
}

static void schedule_sweep(struct coordinator *c, struct failures *failures)
{
    if (!deadline_is_set(&failures->sweep)) {
        deadline_set(&c->deadlines, &failures->sweep, c->now_ms + SWEEP_MS);
    }
}

void failures_mark_incomplete(struct coordinator *c, struct failures *failures)
{
    c->counters.limit_failures++;
    failures->incomplete_until_ms = c->now_ms + LIMIT_FAILURE_REPORT_MS;
    schedule_sweep(c, failures);
}

/* Gives one entry to another group. */
static void evict(void *ctx, struct fair_share_holder *holder, int32_t count)
{
    (void)count;
    struct coordinator *c = ctx;
    struct consumer_runtime *cg = container_of(holder, struct consumer_runtime, failures.share);
    uint64_t at = 0;
    struct shard_failure *shard = sorted_array_next(&cg->failures.shards, &at);
    if (shard->former_owners[0] != 0) {
        target_request(c, cg->runtime, CAUSE_LOAD); /* they are no longer ejected */
    }
    drop(c, &cg->failures, shard);
    failures_mark_incomplete(c, &cg->failures);
}

static bool reserve_entry(struct coordinator *c, struct group_runtime *runtime)
{
    struct failures *failures = &runtime->consumer->failures;
    if (failures->shards.count >= LIMIT_GROUP_FAILURES) {
        return false;
    }
    struct fair_share_demand demand = {
        .account = runtime->slot->committed->account,
        .count = 1,
        .limit = LIMIT_FAILURES,
        .evict = evict,
        .ctx = c,
    };
    return fair_share_grow(&c->failures, &failures->share, demand) == 1;
}

/* Returns NULL if a limit is reached. */
static struct shard_failure *add(struct coordinator *c, struct group_runtime *runtime, uint64_t key)
{
    struct failures *failures = &runtime->consumer->failures;
    if (!reserve_entry(c, runtime)) {
        failures_mark_incomplete(c, failures);
        return NULL;
    }
    struct shard_failure *shard = memory_new(sizeof *shard);
    shard->waiting_ms = c->now_ms;
    sorted_array_put(&failures->shards, key, shard);
    schedule_sweep(c, failures);
    return shard;
}

static bool is_continuation_byte(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* Cuts at a UTF-8 character boundary. */
static struct span truncated(struct span text, size_t len_max)
{
    if (text.len <= len_max) {
        return span_of(text.data, text.len);
    }
    size_t len = len_max;
    while (len > 0 && is_continuation_byte(text.data[len])) {
        len--;
    }
    return span_of(text.data, len);
}

static void count_for_owner(struct group_runtime *runtime,
                            const struct failure_report *report,
                            int32_t added)
{
    const struct member *owner =
        consumer_owner(runtime->slot->committed, report->topic, report->partition);
    struct member_session *session = owner == NULL ? NULL : session_of(runtime, owner);
    if (session != NULL) {
        session->consumer->failures += added;
    }
}

void failures_report(struct coordinator *c,
                     struct group_runtime *runtime,
                     const struct failure_report *report)
{
    struct failures *failures = &runtime->consumer->failures;
    uint64_t key = key_of(report->topic, report->partition);
    struct shard_failure *shard = sorted_array_find(&failures->shards, key);
    if (shard == NULL && report->count > 0) {
        shard = add(c, runtime, key);
    }
    if (shard == NULL) {
        return;
    }

    /* Work that stops for a pause ends without an error, although it has not recovered. */
    if (report->count == 0 && is_kept_by_pause(runtime->slot->committed, &shard->report)) {
        return;
    }

    /* Heartbeats repeat the running count, so only its increase is new. */
    int32_t known = shard->report.owner_epoch == report->owner_epoch ? shard->report.count : 0;
    if (report->count > known) {
        c->counters.shard_failures += (uint64_t)(report->count - known);
        count_for_owner(runtime, report, report->count - known);
        if (known > 0) {
            shard->interval_ms = max(shard->interval_ms, c->now_ms - shard->failed_ms);
        }
        shard->failed_ms = c->now_ms;
        shard->has_failed_after_backoff = is_backoff_over(runtime->slot, report, c->now_ms);
    }

    uint8_t *text = shard->text;
    shard->report = *report;
    shard->report.error = memory_put(&text, truncated(report->error, sizeof shard->text));
    if (report->count > 0) {
        shard->reported_ms = c->now_ms;
    }
}

void failures_report_stall(struct coordinator *c,
                           struct group_runtime *runtime,
                           uint64_t topic,
                           int32_t partition,
                           const struct stall_report *report)
{
    struct failures *failures = &runtime->consumer->failures;
    uint64_t key = key_of(topic, partition);
    struct shard_failure *shard = sorted_array_find(&failures->shards, key);
    if (shard == NULL) {
        shard = add(c, runtime, key);
    }
    if (shard == NULL) {
        return;
    }
    uint8_t *text = shard->location;
    shard->report.topic = topic;
    shard->report.partition = partition;
    shard->stall = *report;
    shard->stall.location = memory_put(&text, truncated(report->location, sizeof shard->location));
}

static const struct failures *table_of(const struct group_slot *slot)
{
    static const struct failures none;
    const struct group_runtime *runtime = slot->runtime;
    if (runtime == NULL || runtime->consumer == NULL) {
        return &none;
    }
    return &runtime->consumer->failures;
}

const struct shard_failure *failures_of(const struct group_slot *slot,
                                        uint64_t topic,
                                        int32_t partition)
{
    const struct shard_failure *shard =
        sorted_array_find(&table_of(slot)->shards, key_of(topic, partition));
    if (shard == NULL || !is_failing(slot->committed, &shard->report)) {
        return NULL;
    }
    return shard;
}

const struct shard_failure *failures_before_pause(const struct group_slot *slot,
                                                  uint64_t topic,
                                                  int32_t partition)
{
    const struct shard_failure *shard =
        sorted_array_find(&table_of(slot)->shards, key_of(topic, partition));
    if (shard == NULL || !is_kept_by_pause(slot->committed, &shard->report)) {
        return NULL;
    }
    return shard;
}

const struct shard_failure *failures_series_of(const struct group_slot *slot,
                                               uint64_t topic,
                                               int32_t partition)
{
    const struct shard_failure *shard =
        sorted_array_find(&table_of(slot)->shards, key_of(topic, partition));
    if (shard == NULL || !is_in_series(slot->committed, shard)) {
        return NULL;
    }
    return shard;
}

static bool is_among(uint64_t member, const uint64_t *members, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        if (members[i] == member) {
            return true;
        }
    }
    return false;
}

int32_t failures_count_workers(const struct group *group, const struct shard_failure *shard)
{
    /* A shard returns to a former owner once it has been tried on all others. */
    const uint64_t *former = shard->former_owners;
    int32_t count = 0;
    for (int32_t i = 0; i < shard->series.moves_count; i++) {
        if (!is_among(former[i], former, i)) {
            count++;
        }
    }

    const struct failure_report *report = &shard->report;
    if (is_failing(group, report)) {
        const struct member *owner = consumer_owner(group, report->topic, report->partition);
        if (!is_among(owner->id, former, shard->series.moves_count)) {
            count++;
        }
    }
    return count;
}

const struct stall_report *failures_stall_of(const struct group_slot *slot,
                                             uint64_t topic,
                                             int32_t partition)
{
    const struct shard_failure *shard =
        sorted_array_find(&table_of(slot)->shards, key_of(topic, partition));
    if (shard == NULL || !is_stalled(slot, shard)) {
        return NULL;
    }
    return &shard->stall;
}

bool failures_are_incomplete(const struct group_slot *slot)
{
    return table_of(slot)->incomplete_until_ms != 0;
}

int32_t failures_count(const struct group_slot *slot)
{
    return table_of(slot)->failing_count;
}
