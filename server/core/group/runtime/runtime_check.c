/* For tests: checks each group runtime's counters against its sessions. */
#include "rpc/base/ensure.h"
#include "server/core/group/runtime/runtime.h"

static void check_members(const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member_session *session = session_of(runtime, group->members[i]);
        ensure(session != NULL && session->kind == SESSION_MEMBER);
        ensure(session->member == group->members[i]->id);
        ensure(deadline_is_set(&session->expiry) || session->removal != CAUSE_NONE);
    }
}

static void check_session(const struct member_session *session)
{
    ensure(session->join == NULL || session->join->session == session);
    ensure(session->sync == NULL || session->sync->session == session);
    if (session->kind == SESSION_PENDING) {
        ensure(session->join == NULL && session->sync == NULL);
    }
    if (session->kind == SESSION_CANDIDATE) {
        ensure(session->sync == NULL && session->removal == CAUSE_NONE);
        /* It outlives its JoinGroup only while its generation is in flight. */
        ensure(session->join != NULL || session->runtime->pending_writes > 0);
    }
}

static void check_group(const struct group_runtime *runtime)
{
    int32_t joined = 0, unconfirmed = 0, candidates = 0, candidates_joined = 0, pending = 0;
    int32_t syncs = 0;
    int64_t bytes = 0;
    size_t sessions = 0;
    const struct member_session *session;
    TAILQ_FOREACH (session, &runtime->sessions, link) {
        check_session(session);
        sessions++;
        bytes += session->bytes;
        if (session->kind == SESSION_MEMBER && session->join != NULL) {
            joined++;
        }
        if (session->kind == SESSION_CANDIDATE) {
            candidates++;
        }
        if (session->kind == SESSION_CANDIDATE && session->join != NULL) {
            candidates_joined++;
        }
        if (session->kind == SESSION_PENDING) {
            pending++;
        }
        if (session->sync != NULL) {
            syncs++;
        }
        if (session->is_unconfirmed) {
            unconfirmed++;
        }
    }

    ensure(sessions == runtime->by_id.count && bytes == runtime->bytes);
    ensure(joined == runtime->members_joined && unconfirmed == runtime->members_unconfirmed);
    ensure(candidates == runtime->candidates && pending == runtime->pending);
    ensure(candidates_joined == runtime->candidates_joined && syncs == runtime->syncs);
    ensure(runtime->slot->runtime == runtime);
    ensure(runtime->leaves.proposed.count == 0 || runtime->pending_writes > 0);
    check_members(runtime);
}

void runtime_check(const struct coordinator *c)
{
    ensure(c->role != ROLE_FOLLOWING || LIST_EMPTY(&c->runtime.all));
    const struct group_runtime *runtime;
    LIST_FOREACH (runtime, &c->runtime.all, link) {
        check_group(runtime);
    }
}
