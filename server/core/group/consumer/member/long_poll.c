#include "server/core/group/consumer/member/long_poll.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/consumer/subscription/deleted_topic.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/consumer/consumer_owners.h"

/* Cost of checking a group, where skipping one costs 1. */
enum { CHECK_COST = 10 };

struct long_polls {
    size_t count;
    uint64_t topics_version; /* when the last pass over the groups began */
    uint64_t at;             /* cursor of that pass; 0: finished */
    struct deadline resume;
};

struct request *long_poll_end(struct coordinator *c, struct long_poll *long_poll)
{
    struct request *req = long_poll->req;
    request_list_remove(long_poll->list, req);
    deadline_clear(&c->deadlines, &long_poll->due);
    long_poll->session->consumer->worker->long_poll = NULL;
    long_poll->session = NULL;
    c->long_polls->count--;
    /* Timeouts and attempts count from here. */
    req->arrived_ms = c->now_ms;
    req->deadline_ms = INT64_MAX;
    req->attempts = 0;
    return req;
}

static void due(void *ctx, struct deadline *deadline)
{
    struct request *req = long_poll_end(ctx, container_of(deadline, struct long_poll, due));
    request_dispatch(ctx, req);
}

void long_poll_index_target(struct group_runtime *runtime, const struct member *member)
{
    struct consumer_runtime *cg = runtime->consumer;
    struct ranges target = consumer_target_of(member);
    if (cg->targets == NULL) {
        cg->targets = consumer_owners_new();
    }
    for (int32_t i = 0; i < target.count; i++) {
        if (!consumer_owners_is_unowned(cg->targets, target.at[i])) {
            return;
        }
        struct assigned_range range = {
            .topic = target.at[i].topic, .first = target.at[i].first, .count = target.at[i].count};
        consumer_owners_move(cg->targets, &range, 0, member->id);
    }
}

void long_poll_begin(struct coordinator *c,
                     struct member_session *session,
                     struct long_poll *long_poll,
                     int64_t due_ms)
{
    if (c->is_stopping) {
        response_send_error(c, long_poll->req, KAFKA_NOT_COORDINATOR);
        return;
    }

    const struct member *member = session_member(session);
    ensure(session->consumer->worker->long_poll == NULL);
    session->consumer->worker->long_poll = long_poll;
    long_poll->session = session;
    long_poll->list = &session->runtime->consumer->polling;
    long_poll->version = member->consumer->worker->version;
    deadline_init(&long_poll->due, due);
    deadline_set(&c->deadlines, &long_poll->due, due_ms);
    request_list_push(long_poll->list, long_poll->req);
    c->long_polls->count++;
}

void long_poll_queue(struct long_poll *long_poll)
{
    struct request_list *queue = &long_poll->session->runtime->consumer->for_step;
    if (long_poll->list != queue) {
        request_list_remove(long_poll->list, long_poll->req);
        request_list_push(queue, long_poll->req);
        long_poll->list = queue;
    }
}

void long_poll_wake(struct coordinator *c, struct member_session *session)
{
    struct worker_session *worker = session->consumer->worker;
    if (worker != NULL && worker->long_poll != NULL) {
        struct request *req = long_poll_end(c, worker->long_poll);
        wait_wake(c, session->runtime, req);
    }
}

/* Returns NULL if no heartbeat of the group is waiting. */
static struct long_poll *first_of(const struct consumer_runtime *cg)
{
    const struct request *req = cg->for_step.count > 0 ? cg->for_step.first : cg->polling.first;
    return req == NULL ? NULL : req->heartbeat.long_poll;
}

void long_poll_wake_all(struct coordinator *c, struct group_runtime *runtime)
{
    for (struct long_poll *first; (first = first_of(runtime->consumer)) != NULL;) {
        long_poll_wake(c, first->session);
    }
}

void long_poll_redirect(struct coordinator *c, struct group_runtime *runtime)
{
    for (struct long_poll *first; (first = first_of(runtime->consumer)) != NULL;) {
        struct request *req = long_poll_end(c, first);
        ready_redirect(c, req);
    }
}

void long_poll_expedite(struct coordinator *c, struct request *req)
{
    req->heartbeat.skips_long_poll = true;
    if (req->heartbeat.long_poll == NULL) {
        return;
    }
    if (req->heartbeat.long_poll->session != NULL) {
        long_poll_end(c, req->heartbeat.long_poll);
        request_dispatch(c, req);
    } else {
        read_barrier_end_linger(c); /* it may be waiting for its offsets */
    }
}

/* ---- Assignment changes ---- */

static bool may_have_update(const struct member_session *session, const struct long_poll *long_poll)
{
    const struct member *member = session_member(session);
    if (member == NULL) {
        return true; /* the worker must learn of its removal */
    }
    return !consumer_is_reconciled(session->runtime->slot->committed, member) ||
           consumer_worker_of(member)->version != long_poll->version;
}

void long_poll_check_member(struct coordinator *c, struct member_session *session)
{
    const struct worker_session *worker = session->consumer->worker;
    if (worker == NULL || worker->long_poll == NULL) {
        return;
    }
    if (may_have_update(session, worker->long_poll)) {
        long_poll_queue(worker->long_poll);
        runtime_mark_dirty(c, session->runtime);
    }
}

void long_poll_check_ranges(struct coordinator *c,
                            struct group_runtime *runtime,
                            const struct range *ranges,
                            size_t count)
{
    struct consumer_runtime *cg = runtime->consumer;
    if (cg->targets == NULL) {
        return;
    }
    if (count == 0) {
        cg->polled_epoch = -1;
        runtime_mark_dirty(c, runtime);
    }

    struct consumer_owners_cursor cursor = {0};
    for (size_t i = 0; i < count; i++) {
        for (int32_t at = ranges[i].first; at < ranges[i].first + ranges[i].count;) {
            struct consumer_owners_interval next =
                consumer_owners_from(cg->targets, ranges[i].topic, at, &cursor);
            const struct member *member = group_member_by_id(runtime->slot->committed, next.member);
            if (member != NULL) {
                long_poll_check_member(c, session_of(runtime, member));
            }
            at = next.end;
        }
    }
}

void long_poll_check_group(struct coordinator *c, struct group_runtime *runtime)
{
    struct consumer_runtime *cg = runtime->consumer;
    const struct group *group = runtime->slot->committed;
    uint64_t deleted_topic = deleted_topic_of_group(c->state, runtime);
    bool is_changed = cg->polled_epoch != group->consumer->assignment_epoch ||
                      cg->polled_deleted_topic != deleted_topic;
    /* After a change, all reconciling workers are handled again, which rebuilds the index. */
    if (is_changed || consumer_phase(group) == CONSUMER_RECONCILED) {
        consumer_owners_free(cg->targets);
        cg->targets = NULL;
    }
    if (!is_changed) {
        return;
    }

    cg->polled_epoch = group->consumer->assignment_epoch;
    cg->polled_deleted_topic = deleted_topic;
    for (struct request *req = cg->polling.first, *next; req != NULL; req = next) {
        next = req->next;
        long_poll_check_member(c, req->heartbeat.long_poll->session);
    }
}

/* ---- Topic changes ---- */

static bool has_long_polls(const struct group_slot *slot)
{
    if (slot->runtime == NULL || slot->runtime->consumer == NULL) {
        return false;
    }
    return first_of(slot->runtime->consumer) != NULL;
}

void long_poll_check_topics(struct coordinator *c)
{
    struct long_polls *long_polls = c->long_polls;
    if (long_polls->count == 0 || deadline_is_set(&long_polls->resume)) {
        return;
    }

    uint64_t version = state_totals(c->state)->topics_version;
    /* Finish the running pass over the groups. If topics have changed since it began, start
     * another. */
    for (int32_t cost = 0; long_polls->at != 0 || long_polls->topics_version != version; cost++) {
        if (cost >= LIMIT_SCAN_BATCH) {
            deadline_set(&c->deadlines, &long_polls->resume, c->now_ms + 1);
            return;
        }
        if (long_polls->at == 0) {
            long_polls->topics_version = version;
        }
        const struct group_slot *slot = state_next_group(c->state, &long_polls->at);
        if (slot == NULL) {
            long_polls->at = 0;
        } else if (has_long_polls(slot)) {
            consumer_runtime_check_topics(c, slot->runtime);
            cost += CHECK_COST;
        }
    }
}

static void resume_due(void *ctx, struct deadline *deadline)
{
    (void)deadline;
    long_poll_check_topics(ctx);
}

void long_poll_init(struct coordinator *c)
{
    c->long_polls = memory_new(sizeof *c->long_polls);
    deadline_init(&c->long_polls->resume, resume_due);
}

void long_poll_close(struct coordinator *c)
{
    deadline_clear(&c->deadlines, &c->long_polls->resume);
    free(c->long_polls);
}
