#include "server/core/group/consumer/seek_end.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/state/group/group_seek.h"

void seek_end_applied(struct coordinator *c, const struct group_slot *slot)
{
    const struct seek_state *seek = group_seek_of(slot->committed);
    bool has_failed = seek->status != SEEK_DONE && seek->status != SEEK_CANCELLED;
    effects_log(&c->effects, has_failed ? EFFECT_WARN : EFFECT_INFO,
                "seek_ended group=%s id=%s status=%s",
                effect_text(&c->effects, slot->committed->name), effect_text(&c->effects, seek->id),
                group_seek_status_name(seek->status));
    bool has_runtime = slot->runtime != NULL && slot->runtime->consumer != NULL;
    if (seek->status != SEEK_DONE || !has_runtime) {
        return;
    }

    /* A bad record gives strikes to all shards of the owners that it crashes, so all
     * are cleared. */
    strikes_reset(c, slot->runtime, 0, -1);
    for (int32_t i = 0; i < seek->shards_count; i++) {
        failures_reset(c, slot->runtime, seek->shards[i].topic, seek->shards[i].partition);
    }
}

static void on_failed(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct write_result *outcome)
{
    if (outcome->is_rejected) {
        pending_write_retry(c, runtime);
    }
}

static void on_applied(struct coordinator *c,
                       struct group_runtime *runtime,
                       const struct write_result *outcome)
{
    if (outcome->error == KAFKA_NONE) {
        consumer_runtime_count_epoch(c, runtime, CAUSE_SEEK);
        seek_end_applied(c, runtime->slot);
    }
}

static void on_due(void *ctx, struct deadline *deadline)
{
    runtime_mark_dirty(ctx, container_of(deadline, struct consumer_runtime, seek.due)->runtime);
}

static void on_turn(struct coordinator *c, struct costly_write *write)
{
    runtime_mark_dirty(c, container_of(write, struct consumer_runtime, seek.end)->runtime);
}

/* The last entry's timestamp is recent for a new seek, and the clock of the last tick after an
 * election. The seek may have begun by another node's clock, so the wait is capped at
 * its timeout. */
static void start_timer(struct coordinator *c, struct seek_timer *timer, const struct group *group)
{
    const struct seek_state *seek = group_seek_of(group);
    int64_t stamp_ms = state_totals(c->state)->stamp_ms;
    int64_t elapsed_ms = max(c->wall_ms, stamp_ms) - seek->began_ms;
    int64_t left_ms = seek->timeout_ms - max(elapsed_ms, 0);
    timer->seek = group_ext(group)->seek->hash;
    timer->due.fire = on_due;
    deadline_set(&c->deadlines, &timer->due, c->now_ms + max(left_ms, 0));
}

void seek_end_if_due(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    struct seek_timer *timer = &runtime->consumer->seek;
    if (!group_seek_is_waiting(group)) {
        return;
    }
    if (timer->seek != group_ext(group)->seek->hash) {
        start_timer(c, timer, group);
    }

    /* Batched records assume that the group epoch does not change before them. */
    if (!batch_may_bump_epoch(runtime) || runtime->consumer->batch.records.len > 0) {
        return;
    }
    bool has_expired = !deadline_is_set(&timer->due);
    if (!has_expired &&
        group_seek_progress(c->state, group, group_seek_of(group)) == SEEK_WAITING) {
        return;
    }

    /* The seek may reopen a shard, and those of many groups may end together. */
    int64_t cost = group_shards_search_cost(c->state, group);
    if (costly_writes_delay_own(c, &timer->end, cost, on_turn)) {
        return;
    }

    /* The record names no outcome. Apply derives that from the state in which it finds
     * the shards. */
    struct record_seek_ended record = {.group = group->id, .epoch = batch_next_epoch(runtime)};
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_SEEK_ENDED, &record);
    pending_write_propose(c, runtime, &records, on_applied, on_failed);
}
