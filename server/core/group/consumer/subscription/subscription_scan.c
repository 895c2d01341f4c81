#include "server/core/group/consumer/subscription/subscription_scan.h"

#include "rpc/base/minmax.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/wait.h"

/* A group may scan this many names even if the budget is spent, so small groups never wait. */
enum { NAMES_MIN = 100 };

/* A queued group retries after RETRY_MS, and loses its position QUEUE_HOLD_MS after its last
 * try. */
enum { RETRY_MS = 20, QUEUE_HOLD_MS = 500 };

static bool needs_much_memory(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    int64_t all = 0;
    int64_t highest = 0;
    for (int32_t i = 0; i < consumer->patterns_count; i++) {
        int32_t matches = consumer->patterns[i].topics_count;
        all += matches;
        highest = max(highest, matches);
    }
    return consumer->mixed_subscriptions.count * highest >
           all + (int64_t)group->members_count * LIMIT_COMBINED_MATCHES;
}

/* Whether the group is at the head of the queue and may start now. */
static bool is_next(struct coordinator *c, struct group_runtime *runtime)
{
    struct subscription_scan *scan = &runtime->consumer->scan;
    struct scan_queue *queue = &c->scan_queue;
    if (c->now_ms >= scan->until_ms) {
        scan->since_ms = c->now_ms;
    }
    scan->until_ms = c->now_ms + QUEUE_HOLD_MS;
    if (c->now_ms >= queue->until_ms || scan->since_ms < queue->since_ms ||
        queue->next == runtime->slot->committed->id) {
        queue->next = runtime->slot->committed->id;
        queue->since_ms = scan->since_ms;
        queue->until_ms = scan->until_ms;
    }
    if (queue->is_taken || queue->next != runtime->slot->committed->id) {
        return false;
    }
    *queue = (struct scan_queue){.is_taken = true};
    scan->until_ms = 0;
    return true;
}

struct job_subscriptions *subscription_scan_continue(struct coordinator *c,
                                                     struct group_runtime *runtime)
{
    struct subscription_scan *scan = &runtime->consumer->scan;
    const struct group *group = runtime->slot->committed;
    if (scan->subscriptions == NULL) {
        bool must_queue = needs_much_memory(group);
        if (must_queue && !is_next(c, runtime)) {
            deadline_set(&c->deadlines, &runtime->consumer->resume, c->now_ms + RETRY_MS);
            return NULL;
        }
        scan->subscriptions = job_subscriptions_new(group);
        scan->subscriptions->is_taken = must_queue ? &c->scan_queue.is_taken : NULL;
        scan->subscriptions->assignable.deferred_from = runtime->consumer->shards.deferred_from;
        scan->subscriptions->assignable.is_over_quota =
            deadline_is_set(&runtime->consumer->shards.start_retry);
        scan->subscriptions->assignable.partitions_left = c->limits.group_partitions_max;
        scan->first_new_topic = state_next_id(c->state);
        scan->version = group->version;
        scan->topics_version = state_totals(c->state)->topics_version;
    }
    /* A stale scan is dropped in this iteration, so that joins get in before the next scan. */
    bool is_current = scan->version == group->version;
    if (is_current && scan->locks_epoch && deadline_is_set(&runtime->consumer->resume)) {
        scan->is_awaited = true; /* continue on the timer, not on each request */
        return NULL;
    }
    if (is_current && !scan->is_awaited && scan->subscriptions->cursor != NULL) {
        int64_t left = LIMIT_SCAN_BATCH - c->runtime.named;
        c->runtime.named +=
            job_subscriptions_continue(scan->subscriptions, c->state, group, max(left, NAMES_MIN));
        /* With very many topics, the caller processes the result in the next iteration. */
        scan->is_awaited = scan->subscriptions->cursor != NULL ||
                           scan->subscriptions->topics_count > LIMIT_SCAN_BATCH;
        if (scan->subscriptions->has_missed) {
            c->counters.topics_missed++;
        }
    }
    if (is_current && !scan->is_awaited) {
        runtime->consumer->topics_filter = 0;
        for (int32_t i = 0; i < scan->subscriptions->topics_count; i++) {
            runtime->consumer->topics_filter |= state_topic_bit(scan->subscriptions->topics[i]);
        }
        return scan->subscriptions;
    }
    deadline_set(&c->deadlines, &runtime->consumer->resume, c->now_ms + 1);
    return NULL;
}

void subscription_scan_keep(struct coordinator *c, struct group_runtime *runtime)
{
    runtime->consumer->scan.is_awaited = true;
    deadline_set(&c->deadlines, &runtime->consumer->resume, c->now_ms + 1);
}

void subscription_scan_release(struct coordinator *c, struct group_runtime *runtime)
{
    struct subscription_scan *scan = &runtime->consumer->scan;
    if (scan->is_awaited) {
        scan->is_awaited = false;
        scan->locks_epoch = true;
        return;
    }
    if (scan->locks_epoch && runtime->consumer->target_job == 0) {
        wait_wake_all(c, runtime);
    }
    job_subscriptions_free(scan->subscriptions);
    *scan = (struct subscription_scan){.since_ms = scan->since_ms, .until_ms = scan->until_ms};
}
