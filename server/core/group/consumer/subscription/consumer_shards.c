#include "server/core/group/consumer/subscription/consumer_shards.h"

#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/request/state_quota.h"

void consumer_shards_close(struct consumer_shards *shards)
{
    child_grants_close(&shards->grants);
    free(shards->awaited.parents);
    shards->awaited = (struct awaited_parents){0};
    shards->blocks_target = false;
    shards->deferred_from = 0;
}

bool consumer_shards_are_pending(const struct group_runtime *runtime)
{
    return !child_grants_is_empty(&runtime->consumer->shards.grants);
}

/* ---- Scanning ---- */

/* Returns false while the scan is incomplete. */
static bool scan_shards(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    struct consumer_shards *shards = &runtime->consumer->shards;
    if (state_totals(c->state)->ended == 0 && !topic_starts_are_needed(group)) {
        consumer_shards_close(shards);
        return true;
    }

    struct job_subscriptions *subscriptions = subscription_scan_continue(c, runtime);
    if (subscriptions == NULL) {
        return false;
    }
    struct subscription_scan *scan = &runtime->consumer->scan;
    struct assignable_shards *assignable = &subscriptions->assignable;
    if (!assignable->is_taken) {
        consumer_shards_close(shards);
        assignable_shards_take(assignable, &shards->grants, &shards->awaited);
        shards->blocks_target = shards->grants.topics.len > 0;
        shards->deferred_from = shards->blocks_target ? scan->first_new_topic : 0;
        if (assignable->has_deferred) {
            scan->topics_version = 0; /* forces another scan */
        }
        c->runtime.looked += assignable->shards_count;
    }
    c->runtime.looked += group->members_count;
    return true;
}

bool consumer_shards_scan(struct coordinator *c, struct group_runtime *runtime)
{
    bool is_complete = scan_shards(c, runtime);
    return !is_complete || consumer_shards_are_pending(runtime);
}

bool consumer_shards_block_target(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_shards *shards = &runtime->consumer->shards;
    if (shards->blocks_target) {
        return true;
    }
    if (!scan_shards(c, runtime)) {
        return true;
    }
    if (shards->blocks_target) {
        return true; /* the scan has found topics that must be started first */
    }
    /* Block only once, since each scan may find more children. */
    shards->blocks_target = !shards->has_blocked_target && consumer_shards_are_pending(runtime);
    shards->has_blocked_target = shards->blocks_target;
    return shards->blocks_target;
}

bool consumer_shards_is_due(const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    const struct awaited_parents *awaited = &runtime->consumer->shards.awaited;
    if (awaited->is_cut) {
        return awaited->steps != group->consumer->steps_hash;
    }
    for (int32_t i = 0; i < awaited->count; i++) {
        if (consumer_owner(group, awaited->parents[i].topic, awaited->parents[i].first) == NULL) {
            return true;
        }
    }
    return false;
}

/* ---- The record ---- */

/* Logs for each topic how many of the proposed children apply has accepted. */
static void log_children(struct coordinator *c, const struct group *group, struct ranges children)
{
    for (int32_t i = 0; i < children.count;) {
        uint64_t id = children.at[i].topic;
        int32_t count = 0;
        for (; i < children.count && children.at[i].topic == id; i++) {
            for (int32_t k = 0; k < children.at[i].count; k++) {
                if (group_shards_is_granted(group, id, children.at[i].first + k)) {
                    count++;
                }
            }
        }
        const struct topic *topic = state_topic_by_id(c->state, id);
        if (topic != NULL && count > 0) {
            c->counters.shards_granted += (uint64_t)count;
            effects_log(&c->effects, EFFECT_INFO,
                        "shards_granted group=%s topic=%s count=%d epoch=%d",
                        effect_text(&c->effects, group->name),
                        effect_text(&c->effects, topic->name), count, group->generation);
        }
    }
}

static void on_applied(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct write_result *outcome)
{
    if (outcome->error == KAFKA_NONE) {
        log_children(c, runtime->slot->committed, child_grants_children(outcome->data));
    } else {
        runtime->consumer->topics_version = 0; /* the scan was out of date, so repeat it */
    }
    consumer_runtime_count_epoch(c, runtime, CAUSE_TOPICS);
}

static void free_grants(void *grants)
{
    child_grants_close(grants);
    free(grants);
}

static void on_failed(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct write_result *outcome)
{
    if (outcome->is_rejected) {
        consumer_shards_close(&runtime->consumer->shards);
        runtime->consumer->topics_version = 0; /* forces another scan */
        pending_write_retry(c, runtime);
    }
}

/* Takes ownership of [records], and of the pending grants. */
static struct proposal *propose(struct coordinator *c,
                                struct group_runtime *runtime,
                                struct buf *records)
{
    struct consumer_shards *shards = &runtime->consumer->shards;
    struct proposal *proposal = pending_write_propose(c, runtime, records, on_applied, on_failed);
    proposal->data = memory_copy(&shards->grants, sizeof shards->grants);
    proposal->drop = free_grants;
    shards->grants = (struct child_grants){0};
    shards->blocks_target = false;
    return proposal;
}

static void retry_deferred(void *ctx, struct deadline *deadline)
{
    struct consumer_runtime *cg = container_of(deadline, struct consumer_runtime, shards.retry);
    cg->shards.defers_starts = false;
    cg->shards.defers_grants = false;
    consumer_runtime_shards_changed(ctx, cg->runtime);
}

/* Drops the pending grants, which exceed a quota, and scans again without what is deferred. */
static void retry_later(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_shards *shards = &runtime->consumer->shards;
    consumer_shards_close(shards);
    shards->retry.fire = retry_deferred;
    deadline_set(&c->deadlines, &shards->retry, c->now_ms + LIMIT_FULL_RETRY_MS);
    consumer_runtime_shards_changed(c, runtime);
}

static void propose_children(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    struct ranges children = child_grants_children(&runtime->consumer->shards.grants);
    /* One request can add children that every subscribed group must store. */
    int64_t size = state_size_of_ranges(children.count, 0);
    struct request_error failure =
        state_quota_reserve(c, NULL, STATE_QUOTA_ASSIGNMENTS, group->name, size);
    if (failure.error != KAFKA_NONE) {
        runtime->consumer->shards.defers_grants = true;
        retry_later(c, runtime);
        return;
    }

    struct record_shards_granted record = {
        .group = group->id,
        .epoch = group->generation,
        .shards = ranges_write(&c->effects.arena, children.at, children.count),
        .shards_count = children.count,
    };
    bool is_target_due = group->consumer->assignment_epoch < group->generation;
    if (batch_is_epoch_locked(runtime)) {
        runtime->consumer->topics_version = 0; /* the group scans again after the record */
    } else if (!is_target_due) {
        record.epoch = batch_next_epoch(runtime); /* so that the shards get assigned */
    }

    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_SHARDS_GRANTED, &record);
    struct proposal *proposal = propose(c, runtime, &records);
    state_quota_force_reserve(c, &proposal->reserved, size);
}

/* ---- Starts ---- */

/* Starting at 0 instead would repeat all the records that the group was told to skip. */
static void defer_start(struct coordinator *c,
                        struct group_runtime *runtime,
                        const struct record_topics_started *record)
{
    /* The log names the first topic that has offsets to store. */
    const struct record_topic_start *start = record->topics;
    while (start->offsets_count == 0) {
        start++;
    }

    effects_log(
        &c->effects, EFFECT_WARN,
        "start_blocked group=%s topic=%s error=POLICY_VIOLATION advice=\"new topics with ends "
        "have no owners until their offsets fit; check coordinator.max.offsets and "
        "coordinator.max.state.bytes\"",
        effect_text(&c->effects, runtime->slot->committed->name),
        effect_text(&c->effects, state_topic_by_id(c->state, start->topic)->name));
    runtime->consumer->shards.defers_starts = true;
    retry_later(c, runtime);
}

static void propose_starts(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    const struct buf *topics = &runtime->consumer->shards.grants.topics;
    int32_t count = (int32_t)(topics->len / sizeof(struct new_topic_start));
    struct record_topics_started record =
        topic_starts_record(c, runtime->slot, (const void *)topics->data, count, &c->effects.arena);
    int64_t offsets = 0;
    for (int32_t i = 0; i < record.topics_count; i++) {
        offsets += record.topics[i].offsets_count;
    }
    if (!state_quota_fits_offsets(c, group->name, offsets)) {
        defer_start(c, runtime, &record);
        return;
    }

    runtime->consumer->topics_version = 0; /* the group scans again after the record */
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_TOPICS_STARTED, &record);
    struct proposal *proposal = propose(c, runtime, &records);
    state_quota_force_reserve(c, &proposal->reserved, offsets * state_size_of_offset(SPAN_EMPTY));
}

void consumer_shards_propose(struct coordinator *c, struct group_runtime *runtime)
{
    const struct child_grants *grants = &runtime->consumer->shards.grants;
    if (grants->topics.len > 0) {
        propose_starts(c, runtime);
    } else if (grants->children.len > 0) {
        propose_children(c, runtime);
    }
}
