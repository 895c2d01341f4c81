#include "server/core/group/consumer/consumer_runtime.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/member/consumer_session.h"
#include "server/core/group/consumer/member/long_poll.h"
#include "server/core/group/consumer/target/consumer_compute.h"
#include "server/core/group/consumer/target/job.h"
#include "server/core/group/consumer/target/target.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group_seek.h"

static void resume_due(void *ctx, struct deadline *deadline)
{
    runtime_mark_dirty(ctx, container_of(deadline, struct consumer_runtime, resume)->runtime);
}

static void target_due(void *ctx, struct deadline *deadline)
{
    runtime_mark_dirty(ctx, container_of(deadline, struct consumer_runtime, target_due)->runtime);
}

static void patterns_due(void *ctx, struct deadline *deadline)
{
    runtime_mark_dirty(ctx, container_of(deadline, struct consumer_runtime, patterns_due)->runtime);
}

void consumer_runtime_count_epoch(struct coordinator *c,
                                  struct group_runtime *runtime,
                                  enum rebalance_cause cause)
{
    int32_t epoch = runtime->slot->committed->generation;
    if (epoch != runtime->consumer->counted_epoch) {
        c->counters.consumer_rebalances[cause]++;
        target_on_epoch_bumped(c, runtime, cause);
    }
    runtime->consumer->counted_epoch = epoch;
}

/* ---- Lifecycle ---- */

void consumer_runtime_arm(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = memory_new(sizeof *cg);
    wait_init(cg);
    deadline_init(&cg->resume, resume_due);
    deadline_init(&cg->target_due, target_due);
    deadline_init(&cg->patterns_due, patterns_due);
    deadline_init(&cg->seek.due, NULL);
    deadline_init(&cg->shards.retry, NULL);
    cg->runtime = runtime;
    cg->batch.number = 1;
    cg->counted_epoch = runtime->slot->committed->generation;
    cg->topics_filter = UINT64_MAX;
    cg->target_ms = INT64_MIN;
    cg->patterns_ms = INT64_MIN;
    runtime->consumer = cg;
    placement_init(c, runtime);
    standbys_init(&cg->standbys);
    balance_init(c, runtime);
    failures_init(&cg->failures);
    strikes_init(&cg->strikes);
    int8_t pending = runtime->slot->committed->consumer->pending_cause;
    /* Spares cannot always be recognized from the target. No timer would then end their wait. */
    bool is_delay_lost = pending == CAUSE_DELAY && !deadline_is_set(&cg->placement.due);
    /* The target was provisional, and the back-offs or warm-ups that would have ended it were known
     * only to the previous leader. */
    bool is_provisional = pending == CAUSE_BACKOFF || pending == CAUSE_WARMUP;
    if (is_provisional || is_delay_lost) {
        cg->requested = (enum rebalance_cause)pending; /* R1 (state implies action) */
    }
}

void consumer_runtime_arm_member(struct coordinator *c,
                                 struct member_session *session,
                                 const struct member *member)
{
    session->has_synced = true;
    consumer_session_arm(c, session, member);
    session->consumer->is_inherited = true;
}

void consumer_runtime_begin(struct coordinator *c, struct group_runtime *runtime)
{
    for (struct member_session *session = TAILQ_FIRST(&runtime->sessions), *next; session != NULL;
         session = next) {
        next = TAILQ_NEXT(session, link);
        if (session->kind != SESSION_MEMBER) {
            session_free(c, session);
        } else {
            session_add_consumer(session);
        }
    }
    if (runtime->consumer == NULL) {
        consumer_runtime_arm(c, runtime);
    }
}

static size_t count_requests(const struct consumer_runtime *cg)
{
    return cg->in_batch.count + cg->for_target.count + cg->for_epoch.count + cg->ready.count +
           cg->for_removal.count + cg->polling.count + cg->for_step.count;
}

void consumer_runtime_free(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    ensure(count_requests(cg) == 0);
    deadline_clear(&c->deadlines, &cg->for_target_due);
    deadline_clear(&c->deadlines, &cg->delayed_due);
    deadline_clear(&c->deadlines, &cg->resume);
    deadline_clear(&c->deadlines, &cg->target_due);
    deadline_clear(&c->deadlines, &cg->patterns_due);
    deadline_clear(&c->deadlines, &cg->seek.due);
    costly_writes_remove(c, &cg->seek.end);
    deadline_clear(&c->deadlines, &cg->shards.retry);
    placement_reset(c, &cg->placement);
    standbys_close(c, &cg->standbys);
    balance_close(c, &cg->balance);
    failures_close(c, &cg->failures);
    strikes_close(c, &cg->strikes);
    batch_close(&cg->batch);
    buf_close(&cg->batch.records);
    job_subscriptions_free(cg->scan.subscriptions);
    job_free(cg->building);
    job_free(cg->target);
    job_free(cg->patterns);
    consumer_shards_close(&cg->shards);
    consumer_owners_free(cg->targets);
    free(cg);
    runtime->consumer = NULL;
}

bool consumer_runtime_is_idle(const struct group_runtime *runtime)
{
    const struct consumer_runtime *cg = runtime->consumer;
    bool has_work = count_requests(cg) > 0 || cg->batch.records.len > 0;
    return !has_work && !group_seek_is_waiting(runtime->slot->committed);
}

/* ---- Delayed requests ---- */

enum { LISTS = 5 };

/* [in_batch] comes first, so that consumer_runtime_redirect() can skip it. */
static void each_list(struct consumer_runtime *cg, struct request_list *lists[LISTS])
{
    lists[0] = &cg->in_batch;
    lists[1] = &cg->ready;
    lists[2] = &cg->for_epoch;
    lists[3] = &cg->for_target;
    lists[4] = &cg->for_removal;
}

void consumer_runtime_redirect(struct coordinator *c, struct group_runtime *runtime)
{
    struct request_list *lists[LISTS];
    each_list(runtime->consumer, lists);
    /* Requests whose batch is in flight can still get its result. */
    int first = runtime->pending_writes > 0 ? 1 : 0;
    for (int i = first; i < LISTS; i++) {
        ready_redirect_all(c, lists[i]);
    }
    long_poll_redirect(c, runtime);
}

void consumer_runtime_orphan(struct coordinator *c, struct group_runtime *runtime)
{
    struct request_list *lists[LISTS];
    long_poll_wake_all(c, runtime);
    each_list(runtime->consumer, lists);
    for (int i = 0; i < LISTS; i++) {
        for (struct request *req; (req = request_list_pop(lists[i])) != NULL;) {
            /* Their completed steps were deleted with the group, so they start over. */
            req->done = 0;
            req->attempts = 0;
            request_list_push(&c->orphans, req);
        }
    }
}

/* ---- Processing ---- */

void consumer_runtime_shards_changed(struct coordinator *c, struct group_runtime *runtime)
{
    runtime->consumer->topics_version = 0;
    runtime->consumer->scan.topics_version = 0;
    runtime->consumer->polled_epoch = -1;
    runtime_mark_dirty(c, runtime);
}

static bool is_topic_check_blocked(const struct group_runtime *runtime)
{
    const struct consumer_runtime *cg = runtime->consumer;
    if (runtime->pending_writes != 0 || deadline_is_set(&runtime->retry)) {
        return true;
    }
    bool has_target_job = cg->target_job != 0 || cg->target != NULL;
    if (has_target_job || cg->patterns_job != 0) {
        return true;
    }
    return cg->scan.locks_epoch || consumer_shards_are_pending(runtime);
}

void consumer_runtime_check_topics(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    if (cg->topics_version == state_totals(c->state)->topics_version) {
        return;
    }
    /* If the check is blocked, whatever blocks it reschedules the group. Rescheduling here would
     * make a delayed request spin: each iteration would handle it again. */
    if (is_topic_check_blocked(runtime)) {
        return;
    }
    if (state_topics_changed_since(c->state, cg->topics_version, cg->topics_filter)) {
        runtime_mark_dirty(c, runtime);
    } else {
        cg->topics_version = state_totals(c->state)->topics_version;
    }
}

void consumer_runtime_charge(struct coordinator *c, const struct member *member)
{
    if (member != NULL) {
        ready_charge(c, consumer_partitions_of(member), member_bytes(member));
    }
}

/* Handles up to [max] requests. Returns false if [left] or the budget has run out first. */
static bool decide_some(struct coordinator *c,
                        struct group_runtime *runtime,
                        struct request_list *list,
                        size_t max,
                        int32_t *left)
{
    for (size_t n = min(max, list->count); n > 0; n--) {
        if (list->count == 0 || !batch_is_open(runtime)) {
            break;
        }
        if (*left == 0 || !ready_has_budget(c)) {
            return false;
        }
        struct request *req;
        if (list == &runtime->consumer->for_step) {
            req = long_poll_end(c, list->first->heartbeat.long_poll);
        } else {
            req = request_list_pop(list);
        }
        (*left)--;
        ready_charge_request(c, req);
        request_dispatch(c, req);
    }
    return true;
}

/* Like decide_some(), for all lists in the order of their priority. */
static bool decide_delayed(struct coordinator *c, struct group_runtime *runtime, int32_t *left)
{
    struct consumer_runtime *cg = runtime->consumer;
    if (!decide_some(c, runtime, &cg->ready, cg->ready.count, left)) {
        return false;
    }

    /* Requests that waited for a pending write, such as offsets, cannot complete without a batch.
     * So they precede the queued long polls, except for a quarter that keeps those
     * from starving. */
    if (!decide_some(c, runtime, &cg->for_step, (size_t)*left / 4, left)) {
        return false;
    }
    if (!decide_some(c, runtime, &runtime->waiting, runtime->waiting.count, left)) {
        return false;
    }
    return decide_some(c, runtime, &cg->for_step, cg->for_step.count, left);
}

/* Handles delayed requests within the budget, and schedules the rest. */
static void admit(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    int32_t left = LIMIT_BATCH_REQUESTS;
    bool is_done = decide_delayed(c, runtime, &left);
    if (is_done || deadline_is_set(&cg->resume)) {
        return;
    }

    /* A group that has spent the budget resumes after the groups that found none left. */
    bool has_spent_budget = left < LIMIT_BATCH_REQUESTS && !ready_has_budget(c);
    int64_t delay_ms = has_spent_budget ? 1 : 0;
    deadline_set(&c->deadlines, &cg->resume, c->now_ms + delay_ms);
}

/* The result of a dry run is as large as the group's topics. Its request may have timed out. */
static void drop_unclaimed_plan(struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    size_t waiting = cg->ready.count + cg->for_epoch.count + runtime->waiting.count;
    if (cg->balance.plan != NULL && waiting == 0) {
        job_free(cg->balance.plan);
        cg->balance.plan = NULL;
    }
}

bool consumer_runtime_process(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    if (c->is_stopping) {
        if (runtime->pending_writes == 0) {
            runtime_redirect(c, runtime);
        }
        return false;
    }

    long_poll_check_group(c, runtime);
    /* The group's own writes come first, because they need an empty batch, which admit() fills. */
    bool may_propose = !deadline_is_set(&runtime->retry);
    if (may_propose) {
        seek_end_if_due(c, runtime);
        consumer_compute_process(c, runtime);
    }
    if (runtime->pending_writes == 0) {
        admit(c, runtime);
    }
    drop_unclaimed_plan(runtime);
    if (runtime->pending_writes > 0 || !may_propose) {
        return false;
    }

    /* Removals ignore the batch limit, since workers' offsets may fill every batch. */
    if (runtime->removals != NULL && !batch_is_epoch_locked(runtime)) {
        consumer_session_remove(c, runtime);
    }
    if (cg->batch.records.len == 0) {
        return true;
    }
    batch_propose(c, runtime);
    return false;
}
