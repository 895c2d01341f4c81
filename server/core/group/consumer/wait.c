#include "server/core/group/consumer/wait.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/response.h"
#include "server/core/state/group/group_policy.h"

bool wait_is_allowed(struct coordinator *c, struct request *req, int32_t timeout_ms)
{
    return c->now_ms + timeout_ms <= req->arrived_ms + LIMIT_WAITS_MS;
}

static void delay(struct coordinator *c,
                  struct request_list *list,
                  struct request *req,
                  int32_t wait_ms)
{
    req->deadline_ms = c->now_ms + wait_ms;
    request_list_push(list, req);
}

/* Appends to a list covered by delayed_due. All requests have the same timeout, so the list stays
 * sorted by deadline. */
static void delay_with_timeout(struct coordinator *c,
                               struct consumer_runtime *cg,
                               struct request_list *list,
                               struct request *req)
{
    if (!wait_is_allowed(c, req, LIMIT_PROPOSAL_TIMEOUT_MS)) {
        ready_timed_out(c, req);
        return;
    }
    delay(c, list, req, LIMIT_PROPOSAL_TIMEOUT_MS);
    if (!deadline_is_set(&cg->delayed_due)) {
        deadline_set(&c->deadlines, &cg->delayed_due, req->deadline_ms);
    }
}

/* ---- Delaying and waking ---- */

void wait_for_epoch(struct coordinator *c, struct group_runtime *runtime, struct request *req)
{
    struct consumer_runtime *cg = runtime->consumer;
    if (!batch_is_open(runtime)) {
        pending_write_wait(c, runtime, req);
    } else if (cg->for_epoch.count >= LIMIT_WAITING_REQUESTS) {
        c->counters.limit_waiting_requests++;
        response_send_error(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE);
    } else {
        delay_with_timeout(c, cg, &cg->for_epoch, req);
    }
}

/* librdkafka times out a heartbeat and disconnects after one heartbeat interval. Its next join
 * would wait just as long, so respond before that. */
static int32_t first_target_ms(const struct coordinator *c, const struct group *group)
{
    int32_t interval_ms = group_policy_setting(group, GROUP_SETTING_HEARTBEAT_INTERVAL_MS,
                                               c->limits.consumer_heartbeat_interval_ms);
    int32_t client_timeout_ms = interval_ms / 4 * 3;
    return min(client_timeout_ms, LIMIT_FIRST_TARGET_MS);
}

void wait_for_target(struct coordinator *c, struct group_runtime *runtime, struct request *req)
{
    struct consumer_runtime *cg = runtime->consumer;
    if (cg->for_target.count >= LIMIT_WAITING_REQUESTS) {
        c->counters.limit_waiting_requests++;
        response_send_error(c, req, KAFKA_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    if (!wait_is_allowed(c, req, first_target_ms(c, runtime->slot->committed))) {
        req->done |= STEP_AWAITED;
        wait_wake(c, runtime, req);
        return;
    }

    delay(c, &cg->for_target, req, first_target_ms(c, runtime->slot->committed));
    if (!deadline_is_set(&cg->for_target_due)) {
        deadline_set(&c->deadlines, &cg->for_target_due, req->deadline_ms);
    }
}

void wait_for_removal(struct coordinator *c, struct group_runtime *runtime, struct request *req)
{
    delay_with_timeout(c, runtime->consumer, &runtime->consumer->for_removal, req);
}

void wait_wake(struct coordinator *c, struct group_runtime *runtime, struct request *req)
{
    delay_with_timeout(c, runtime->consumer, &runtime->consumer->ready, req);
    runtime_mark_dirty(c, runtime);
}

void wait_wake_all(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    /* Otherwise consecutive scans could keep the epoch locked while shards keep changing. */
    if (cg->for_epoch.count > 0 || runtime->removals != NULL) {
        cg->yields = true;
    }
    for (struct request *req; (req = request_list_pop(&cg->for_target)) != NULL;) {
        delay_with_timeout(c, cg, &cg->ready, req);
    }
    for (struct request *req; (req = request_list_pop(&cg->for_epoch)) != NULL;) {
        delay_with_timeout(c, cg, &cg->ready, req);
    }
    runtime_mark_dirty(c, runtime);
}

/* ---- Deadlines ---- */

static void for_target_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct consumer_runtime *cg = container_of(deadline, struct consumer_runtime, for_target_due);
    while (cg->for_target.first != NULL && cg->for_target.first->deadline_ms <= c->now_ms) {
        struct request *req = request_list_pop(&cg->for_target);
        req->done |= STEP_AWAITED;
        delay_with_timeout(c, cg, &cg->ready, req);
    }
    if (cg->for_target.first != NULL) {
        deadline_set(&c->deadlines, deadline, cg->for_target.first->deadline_ms);
    }
    runtime_mark_dirty(c, cg->runtime);
}

/* Fails the expired requests. Returns the next deadline. */
static int64_t expire(struct coordinator *c, struct request_list *list)
{
    while (list->first != NULL && list->first->deadline_ms <= c->now_ms) {
        struct request *req = request_list_pop(list);
        ready_timed_out(c, req);
    }
    return list->first != NULL ? list->first->deadline_ms : INT64_MAX;
}

static void delayed_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct consumer_runtime *cg = container_of(deadline, struct consumer_runtime, delayed_due);
    struct request_list *lists[] = {&cg->for_epoch, &cg->ready, &cg->for_removal};
    int64_t next_ms = INT64_MAX;
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        int64_t at_ms = expire(c, lists[i]);
        next_ms = min(next_ms, at_ms);
    }
    if (next_ms != INT64_MAX) {
        deadline_set(&c->deadlines, deadline, next_ms);
    }
}

void wait_init(struct consumer_runtime *cg)
{
    request_list_init(&cg->in_batch);
    request_list_init(&cg->for_target);
    request_list_init(&cg->for_epoch);
    request_list_init(&cg->for_removal);
    request_list_init(&cg->ready);
    request_list_init(&cg->polling);
    request_list_init(&cg->for_step);
    deadline_init(&cg->for_target_due, for_target_due);
    deadline_init(&cg->delayed_due, delayed_due);
}
