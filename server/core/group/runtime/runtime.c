#include "server/core/group/runtime/runtime.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/runtime/pending_leaves.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/runtime/runtime_kind.h"
#include "server/core/request/response.h"
#include "server/core/state/restore_fence.h"

static const struct runtime_kind *kind_of(const struct coordinator *c,
                                          const struct group_runtime *runtime)
{
    return runtime->slot->committed->consumer != NULL ? &c->kinds->server_assigned
                                                      : &c->kinds->classic;
}

/* ---- Lifecycle ---- */

static void retry_due(void *ctx, struct deadline *deadline)
{
    runtime_mark_dirty(ctx, container_of(deadline, struct group_runtime, retry));
}

static void grace_due(void *ctx, struct deadline *deadline)
{
    runtime_mark_dirty(ctx, container_of(deadline, struct group_runtime, grace));
}

static struct group_runtime *add_runtime(struct coordinator *c, struct group_slot *slot)
{
    struct group_runtime *runtime = memory_new(sizeof *runtime);
    runtime->slot = slot;
    TAILQ_INIT(&runtime->sessions);
    runtime->removals_last = &runtime->removals;
    request_list_init(&runtime->waiting);
    pending_leaves_init(&runtime->leaves);
    deadline_init(&runtime->join_due, NULL);
    deadline_init(&runtime->late_due, NULL);
    deadline_init(&runtime->sync_due, NULL);
    deadline_init(&runtime->waiting_due, pending_write_expire_waiting);
    deadline_init(&runtime->retry, retry_due);
    deadline_init(&runtime->pause, NULL);
    deadline_init(&runtime->grace, grace_due);
    LIST_INSERT_HEAD(&c->runtime.all, runtime, link);
    slot->runtime = runtime;
    return runtime;
}

struct group_runtime *runtime_of(struct coordinator *c, struct group_slot *slot)
{
    if (slot->runtime != NULL) {
        return slot->runtime;
    }
    struct group_runtime *runtime = add_runtime(c, slot);
    /* Heartbeats are not replicated, so a new leader cannot know when a member was last heard. Each
     * gets a full session timeout, so that a failover removes nobody (guarantee 5). */
    for (int32_t i = 0; i < slot->committed->members_count; i++) {
        const struct member *member = slot->committed->members[i];
        struct member_session *session = session_add(runtime, member->member_id, SESSION_MEMBER);
        session->member = member->id;
        kind_of(c, runtime)->arm_member(c, session, member);
    }
    kind_of(c, runtime)->arm(c, runtime);
    runtime_mark_dirty(c, runtime); /* the group may need a rebalance: R1 (state implies action) */
    return runtime;
}

static void unmark(struct coordinator *c, struct group_runtime *runtime)
{
    struct group_runtime **link = &c->runtime.dirty;
    while (*link != runtime) {
        ensure(*link != NULL);
        link = &(*link)->next_dirty;
    }
    *link = runtime->next_dirty;
    if (*link == NULL) {
        c->runtime.dirty_last = link;
    }
    runtime->is_dirty = false;
}

static void runtime_free(struct coordinator *c, struct group_runtime *runtime)
{
    ensure(runtime->waiting.count == 0 && pending_leaves_is_empty(&runtime->leaves));
    while (!TAILQ_EMPTY(&runtime->sessions)) {
        session_free(c, TAILQ_FIRST(&runtime->sessions));
    }

    if (runtime->is_dirty) {
        unmark(c, runtime);
    }
    LIST_REMOVE(runtime, link);
    runtime->slot->runtime = NULL;
    if (runtime->consumer != NULL) {
        c->kinds->server_assigned.free(c, runtime);
    }
    /* This follows the sessions, because freeing one may create the limiter. */
    rebalance_limiter_free(c, runtime);

    deadline_clear(&c->deadlines, &runtime->join_due);
    deadline_clear(&c->deadlines, &runtime->late_due);
    deadline_clear(&c->deadlines, &runtime->sync_due);
    deadline_clear(&c->deadlines, &runtime->waiting_due);
    deadline_clear(&c->deadlines, &runtime->retry);
    deadline_clear(&c->deadlines, &runtime->pause);
    deadline_clear(&c->deadlines, &runtime->grace);

    table_close(&runtime->by_id);
    table_close(&runtime->by_instance);
    free(runtime->common);
    buf_close(&runtime->candidates_type);
    buf_close(&runtime->vote);
    buf_close(&runtime->cause_member);
    buf_close(&runtime->cause_client);
    buf_close(&runtime->cause_reason);
    free(runtime);
}

static bool is_idle(const struct coordinator *c, const struct group_runtime *runtime)
{
    bool has_clients = !TAILQ_EMPTY(&runtime->sessions) || runtime->waiting.count > 0;
    bool has_proposals = runtime->pending_writes > 0 || runtime->pending_proposed > 0;
    if (has_clients || has_proposals) {
        return false;
    }
    return kind_of(c, runtime)->is_idle(runtime);
}

void runtime_on_group_deleted(struct coordinator *c, struct group_slot *slot)
{
    struct group_runtime *runtime = slot->runtime;
    if (runtime == NULL) {
        return;
    }

    /* The limiter goes first, since it moves its requests to the wait queue. */
    rebalance_limiter_release(c, runtime);
    struct request *req;
    while ((req = request_list_pop(&runtime->waiting)) != NULL) {
        request_list_push(&c->orphans, req);
    }
    pending_leaves_complete_scheduled(c, &runtime->leaves, KAFKA_UNKNOWN_MEMBER_ID);
    pending_leaves_complete_proposed(c, &runtime->leaves, KAFKA_UNKNOWN_MEMBER_ID);
    kind_of(c, runtime)->orphan(c, runtime);
    runtime_free(c, runtime);
}

void runtime_redirect(struct coordinator *c, struct group_runtime *runtime)
{
    rebalance_limiter_release(c, runtime);
    ready_redirect_all(c, &runtime->waiting);
    pending_leaves_complete_scheduled(c, &runtime->leaves, KAFKA_NOT_COORDINATOR);
    kind_of(c, runtime)->redirect(c, runtime);
}

void runtime_drop_all(struct coordinator *c)
{
    while (c->runtime.dirty != NULL) {
        unmark(c, c->runtime.dirty); /* avoids a list search in each runtime_free() */
    }
    while (!LIST_EMPTY(&c->runtime.all)) {
        struct group_runtime *runtime = LIST_FIRST(&c->runtime.all);
        runtime->pending_writes = 0; /* its proposals have been dropped */
        pending_leaves_complete_proposed(c, &runtime->leaves, KAFKA_NOT_COORDINATOR);
        runtime_redirect(c, runtime);
        runtime_free(c, runtime);
    }
}

/* ---- Dirty groups ---- */

void runtime_mark_dirty(struct coordinator *c, struct group_runtime *runtime)
{
    if (runtime->is_dirty) {
        return;
    }
    runtime->is_dirty = true;
    runtime->next_dirty = NULL;
    *c->runtime.dirty_last = runtime;
    c->runtime.dirty_last = &runtime->next_dirty;
}

void runtime_process_dirty(struct coordinator *c)
{
    if (c->role != ROLE_LEADING) {
        return; /* the groups stay dirty until this node serves again */
    }
    c->runtime.looked = 0;
    while (c->runtime.dirty != NULL) {
        struct group_runtime *runtime = c->runtime.dirty;
        unmark(c, runtime);
        kind_of(c, runtime)->advance(c, runtime);
        /* An empty group has no members to protect from rebalances. */
        if (runtime->slot->committed->members_count == 0) {
            rebalance_limiter_release(c, runtime);
        }
        if (is_idle(c, runtime)) {
            runtime_free(c, runtime);
        }
    }
    c->runtime.named = 0;
}

/* ---- Helpers for handlers ---- */

int32_t runtime_next_generation(const struct group_runtime *runtime)
{
    int32_t last = runtime->slot->committed->generation;
    /* The group may have existed before a restore even though the backup lacks it. */
    int32_t fence = fence_restores(runtime->slot->committed->version) * FENCE_GENERATIONS;
    last = max(last, fence);
    ensure(last < INT32_MAX);
    return last + 1;
}

enum group_phase runtime_phase(const struct group_slot *slot)
{
    const struct group_runtime *runtime = slot->runtime;
    /* The start of a rebalance is not replicated, so only the runtime knows of it. */
    if (runtime != NULL && runtime->stage != REBALANCE_IDLE) {
        return GROUP_PREPARING;
    }
    return group_phase(slot->committed);
}

/* The id of a member, or else of a client that is joining; empty if there is neither. */
static struct span any_member_id(const struct group_slot *slot)
{
    const struct group *group = slot->committed;
    if (group->members_count > 0) {
        return group->members[0]->member_id;
    }
    if (slot->runtime != NULL && !TAILQ_EMPTY(&slot->runtime->sessions)) {
        return session_id(TAILQ_FIRST(&slot->runtime->sessions));
    }
    if (group->pending_count > 0) {
        return group_ext(group)->pending[0].member_id;
    }
    return SPAN_EMPTY;
}

void runtime_log_in_use(struct coordinator *c,
                        const struct group_slot *slot,
                        const struct request *req)
{
    const struct group *group = slot->committed;
    struct span user = any_member_id(slot);
    struct span host = group->members_count > 0 ? group->members[0]->client_host : SPAN_EMPTY;
    effects_log(
        &c->effects, EFFECT_WARN,
        "delete_rejected group=%s members=%d used_by=%s used_at=%s by=%s host=%s advice=\"stop the "
        "members, or wait until their sessions expire\"",
        effect_text(&c->effects, group->name), group->members_count, effect_text(&c->effects, user),
        effect_host(&c->effects, host), effect_text(&c->effects, req->client_id),
        effect_host(&c->effects, req->client_host));
}

bool runtime_waits_for_removal(struct coordinator *c,
                               struct group_slot *slot,
                               const struct member *member,
                               struct request *req)
{
    struct group_runtime *runtime = runtime_of(c, slot);
    const struct member_session *session = session_of(runtime, member);
    ensure(session != NULL);
    enum rebalance_cause removal = session->removal;
    if (removal == CAUSE_NONE) {
        return false;
    }
    pending_write_wait(c, runtime, req);
    return true;
}

void runtime_renew_session(struct coordinator *c,
                           struct group_slot *slot,
                           const struct member *member)
{
    struct member_session *session = session_of(runtime_of(c, slot), member);
    ensure(session != NULL && session->kind == SESSION_MEMBER);
    session_renew(c, session, member->session_timeout_ms);
}
