#include "server/core/group/consumer/placement/standbys.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/member/long_poll.h"
#include "server/core/group/consumer/placement/placement_steps.h"
#include "server/core/state/group/group_policy.h"

constexpr int32_t REFRESH_DEFAULT_MS = 600'000;
constexpr int32_t SETTLE_MS = 200;
constexpr int32_t REPORT_MS = 2000; /* in which a worker that runs has reported its copies */

int32_t standbys_wanted(const struct group *group)
{
    return group_policy_setting(group, GROUP_SETTING_STANDBYS, 0);
}

int32_t standbys_refresh_ms(const struct group *group)
{
    return group_policy_setting(group, GROUP_SETTING_STANDBY_REFRESH_MS, REFRESH_DEFAULT_MS);
}

/* NULL unless the worker has announced itself to this leader. */
static struct standby_session *standby_of(const struct member_session *session)
{
    const struct worker_session *worker = session->consumer->worker;
    return worker == nullptr ? nullptr : worker->standby;
}

/* ---- A worker's list ---- */

/* Replaces a set on the heap. */
static void store(struct range_set *stored, struct range_set set)
{
    struct range *copy = memory_copy_array(set.ranges, set.count, sizeof *set.ranges);
    free(stored->ranges);
    *stored = (struct range_set){.ranges = copy, .count = set.count};
}

/* Each leader has an entry of its own before it sends a version, so its versions are above those of
 * earlier ones. That entry may be the barrier of the present heartbeat. */
static void raise_version(const struct coordinator *c, struct standby_session *standby)
{
    constexpr int64_t VERSIONS_PER_ENTRY = 1024;
    bool awaits_first_entry = c->applied_entry == 0;
    uint64_t index = state_totals(c->state)->index + (awaits_first_entry ? 1 : 0);
    int64_t lowest = (int64_t)index * VERSIONS_PER_ENTRY;
    standby->version = max(max(standby->version, STANDBYS_FIRST_VERSION) + 1, lowest);
}

/* Makes the worker's list follow standby->shards. Returns whether it has changed.
 *
 * A shard that the worker is about to own stays listed, or the worker would discard its copy first.
 * A shard that has left the list returns only when the worker has seen that. It would otherwise
 * keep a copy from before a seek. */
static bool relist(struct coordinator *c, struct standby_session *standby, struct range_set coming)
{
    struct arena *arena = &c->effects.arena;
    struct range_set listed = range_set_and(arena, &standby->listed, &coming);
    if (range_set_partitions(&listed) > LIMIT_STANDBY_SHARDS) {
        listed.count = 0; /* the worker takes no shards, and its list must not grow without bound */
    }
    listed = range_set_or(arena, &listed, &standby->shards);
    listed = range_set_minus(arena, &listed, &standby->dropped);

    struct range_set dropped = range_set_minus(arena, &standby->listed, &listed);
    if (dropped.count == 0 && range_set_is_subset(&listed, &standby->listed)) {
        return false;
    }
    store(&standby->dropped, range_set_or(arena, &standby->dropped, &dropped));
    store(&standby->ready, range_set_and(arena, &standby->ready, &listed));
    store(&standby->listed, listed);
    raise_version(c, standby);
    return true;
}

static struct range_set target_of(const struct member *member)
{
    struct ranges target = consumer_target_of(member);
    return (struct range_set){(struct range *)(uintptr_t)target.at, target.count, target.count};
}

/* The shards that the member is to own, and does not hold yet. */
static struct range_set coming_of(struct arena *arena,
                                  const struct member *member,
                                  struct range_set planned)
{
    struct range_set target = target_of(member);
    struct range_set held = consumer_held(member, arena);
    struct range_set all = range_set_or(arena, &target, &planned);
    return range_set_minus(arena, &all, &held);
}

/* A copy is used up when its shard starts. */
static void store_ready(struct arena *arena,
                        struct standby_session *standby,
                        const struct member *member,
                        struct range_set ready)
{
    struct range_set target = target_of(member);
    store(&standby->ready, range_set_minus(arena, &ready, &target));
}

/* ---- Jobs ---- */

/* Whether the member may be a standby, and has not told this leader its copies yet. */
static bool is_unreported(const struct member_session *session, const struct member *member)
{
    if (consumer_worker_of(member)->prepare_ms == 0 || member->consumer->is_away) {
        return false;
    }
    const struct standby_session *standby = standby_of(session);
    return standby == nullptr || !standby->is_known;
}

/* Whether such a member may still report. A new worker does so at once, if ever, and may replace
 * one whose standbys it should get. One that this leader has inherited, and not heard, has its
 * session timeout for that. */
static bool awaits_copies(const struct coordinator *c, const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        const struct member_session *session = session_of(runtime, member);
        const struct worker_session *worker = session->consumer->worker;
        bool may_have_copies =
            session->consumer->is_inherited && (worker == nullptr || worker->standby != nullptr);
        int64_t patience_ms = may_have_copies ? member->session_timeout_ms : REPORT_MS;
        if (is_unreported(session, member) &&
            c->now_ms < session->consumer->began_ms + patience_ms) {
            return true;
        }
    }
    return false;
}

bool standbys_delay_target(const struct coordinator *c, const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    for (int32_t i = 0; i < group->members_count && standbys_wanted(group) > 0; i++) {
        const struct member_session *session = session_of(runtime, group->members[i]);
        bool is_expected =
            session->consumer->is_inherited && c->now_ms < session->consumer->began_ms + REPORT_MS;
        if (is_expected && is_unreported(session, group->members[i])) {
            return true;
        }
    }
    return false;
}

static void settled(void *ctx, struct deadline *deadline)
{
    struct consumer_runtime *cg = container_of(deadline, struct consumer_runtime, standbys.settled);
    if (awaits_copies(ctx, cg->runtime)) {
        standbys_request(ctx, cg->runtime); /* a trial could change nothing yet */
        return;
    }
    cg->standbys.is_trial_due = true;
    runtime_mark_dirty(ctx, cg->runtime);
}

void standbys_init(struct standbys *standbys)
{
    deadline_init(&standbys->settled, settled);
}

void standbys_close(struct coordinator *c, struct standbys *standbys)
{
    deadline_clear(&c->deadlines, &standbys->settled);
}

void standbys_request(struct coordinator *c, struct group_runtime *runtime)
{
    struct deadline *due = &runtime->consumer->standbys.settled;
    if (standbys_wanted(runtime->slot->committed) > 0 && !deadline_is_set(due)) {
        deadline_set(&c->deadlines, due, c->now_ms + SETTLE_MS);
    }
}

bool standbys_want_trial(const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    /* The target comes first, and the trial needs its result. */
    bool is_target_due = group->consumer->assignment_epoch < group->generation;
    return runtime->consumer->standbys.is_trial_due && !is_target_due && standbys_wanted(group) > 0;
}

static struct range_set copy_set(struct arena *arena, const struct range_set *set)
{
    return range_set_or(arena, set, &(struct range_set){0});
}

void standbys_prepare(const struct coordinator *c, struct group_runtime *runtime, struct job *job)
{
    const struct group *group = runtime->slot->committed;
    struct placement_plan *plan = job->plan;
    job->placement->standbys = standbys_wanted(group);
    if (job->placement->standbys == 0) {
        return;
    }
    if (job->is_for_standbys) {
        runtime->consumer->standbys.is_trial_due = false;
    }
    job->placement->awaits_copies = awaits_copies(c, runtime);

    plan->standbys =
        arena_alloc(&plan->arena, (size_t)plan->members_count * sizeof *plan->standbys);
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct standby_session *standby = standby_of(session_of(runtime, group->members[i]));
        if (standby != nullptr && standby->is_known) {
            plan->standbys[i].is_known = true;
            plan->standbys[i].before = copy_set(&plan->arena, &standby->shards);
            plan->standbys[i].ready = copy_set(&plan->arena, &standby->ready);
        }
    }
}

/* Returns whether the worker's list has changed. */
static bool install(struct coordinator *c,
                    struct standby_session *standby,
                    const struct member *member,
                    const struct placement_plan *plan)
{
    struct range_set shards = {0};
    struct range_set planned_shards = {0};
    if (plan != nullptr && plan->standbys != nullptr) {
        struct plan_member key = plan_identify(member);
        const struct plan_member *planned = plan_find(plan, &key);
        if (planned == nullptr || !plan->standbys[planned - plan->members].is_known) {
            return false; /* it has reported its copies since, and a trial follows */
        }
        shards = plan->standbys[planned - plan->members].after;
        planned_shards = planned->shards;
    }

    struct arena *arena = &c->effects.arena;
    store(&standby->shards, shards);
    store_ready(arena, standby, member, standby->ready);
    return relist(c, standby, coming_of(arena, member, planned_shards));
}

void standbys_install(struct coordinator *c,
                      struct group_runtime *runtime,
                      const struct placement_plan *plan)
{
    const struct group *group = runtime->slot->committed;
    runtime->consumer->standbys.has_outgoing_copies = plan != nullptr && plan->has_outgoing_copies;
    if (!runtime->consumer->standbys.has_workers && standbys_wanted(group) == 0) {
        return;
    }
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        struct member_session *session = session_of(runtime, member);
        const struct worker_session *worker = session->consumer->worker;
        if (worker == nullptr) {
            continue;
        }
        bool has_news = standbys_invite(group, member, worker) && !worker->sent_invitation;
        if (worker->standby != nullptr && worker->standby->is_known) {
            has_news = install(c, worker->standby, member, plan);
        }
        if (has_news) {
            long_poll_wake(c, session);
        }
    }
}

/* ---- Workers ---- */

struct range_set standbys_ready_of(const struct group_runtime *runtime, const struct member *member)
{
    const struct standby_session *standby = standby_of(session_of(runtime, member));
    return standby == nullptr ? (struct range_set){} : standby->ready;
}

bool standbys_invite(const struct group *group,
                     const struct member *member,
                     const struct worker_session *worker)
{
    bool could_be_standby = worker->standby == nullptr && member->consumer->worker->prepare_ms > 0;
    return could_be_standby && standbys_wanted(group) > 0;
}

/* Takes a worker's complete list, which an earlier leader has sent, for its standbys. */
static void adopt(struct coordinator *c,
                  struct member_session *session,
                  const struct standby_report *report)
{
    struct standby_session *standby = standby_of(session);
    if (standbys_wanted(session->runtime->slot->committed) > 0) {
        store(&standby->shards,
              range_set_or(&c->effects.arena, &report->ready, &report->not_ready));
        store(&standby->listed, standby->shards);
        store(&standby->ready, report->ready);
    }
    standby->is_known = true;
    raise_version(c, standby);
    standbys_request(c, session->runtime);
}

static void update(struct coordinator *c,
                   struct member_session *session,
                   const struct member *member,
                   const struct standby_report *report)
{
    struct standby_session *standby = standby_of(session);
    struct arena *arena = &c->effects.arena;
    if (report->ready.count + report->not_ready.count > 0) {
        struct range_set ready = range_set_and(arena, &report->ready, &standby->listed);
        bool may_replace_copy = session->runtime->consumer->standbys.has_outgoing_copies &&
                                !range_set_is_subset(&ready, &standby->ready);
        if (may_replace_copy) {
            standbys_request(c, session->runtime);
        }
        ready = range_set_or(arena, &ready, &standby->ready);
        store_ready(arena, standby, member, range_set_minus(arena, &ready, &report->not_ready));
    }
    if (standby->dropped.count > 0) {
        store(&standby->dropped, (struct range_set){0});
        relist(c, standby, standby->listed);
    }
}

void standbys_report(struct coordinator *c,
                     struct member_session *session,
                     const struct member *member,
                     const struct standby_report *report)
{
    const struct group *group = session->runtime->slot->committed;
    struct worker_session *worker = session->consumer->worker;
    if (worker->standby == nullptr) {
        session->runtime->consumer->standbys.has_workers = true;
        worker->standby = memory_new(sizeof *worker->standby);
        worker->standby->version = STANDBYS_FIRST_VERSION;
        if (report->version != STANDBYS_FIRST_VERSION) {
            raise_version(c, worker->standby); /* the worker then reports its whole list */
            return;
        }
    }

    struct standby_session *standby = worker->standby;
    if (report->version != standby->version) {
        return; /* it reports again when it has the present list */
    }
    if (standby->is_known) {
        update(c, session, member, report);
    } else {
        adopt(c, session, report);
    }
    if (standby->refresh_ms != standbys_refresh_ms(group)) {
        standby->refresh_ms = standbys_refresh_ms(group);
        raise_version(c, standby);
    }
}
