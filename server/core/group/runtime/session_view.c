#include "server/core/group/runtime/session_view.h"

#include "server/core/containers/cow.h"
#include "server/core/containers/key_hash.h"

struct session_view session_view_of_join(struct request *join)
{
    const struct join_group_request *request = join->body;
    if (join->join.protocol_hashes == NULL) {
        join->join.protocol_hashes =
            arena_alloc(join->arena, (size_t)request->protocols_count * sizeof(uint64_t));
        for (int32_t i = 0; i < request->protocols_count; i++) {
            join->join.protocol_hashes[i] = key_hash(request->protocols[i].name);
        }
    }
    return (struct session_view){.request = request, .keys = join->join.protocol_hashes};
}

struct session_view session_view(struct member_session *session, const struct member *member)
{
    struct session_view view = {.instance_id = SPAN_NULL};
    if (session != NULL && session->join != NULL) {
        view = session_view_of_join(session->join);
        view.instance_id = view.request->group_instance_id;
    }
    if (member != NULL) {
        view.instance_id = member->instance_id; /* also if its JoinGroup names none */
    }
    view.member = member;
    view.session = session;
    return view;
}

bool session_walk_next(const struct group_runtime *runtime,
                       struct session_walk *walk,
                       struct session_view *view)
{
    const struct group *group = runtime->slot->committed;
    if (walk->passed < group->members_count) {
        const struct member *member = group->members[walk->passed++];
        walk->session = session_of(runtime, member);
        *view = session_view(walk->session, member);
        return true;
    }

    int32_t candidates = walk->passed - group->members_count;
    if (candidates == runtime->candidates_joined) {
        return false;
    }
    struct member_session *session =
        candidates == 0 ? TAILQ_FIRST(&runtime->sessions) : TAILQ_NEXT(walk->session, link);
    /* The count above shows that another candidate has joined, so this finds one. */
    while (session->kind != SESSION_CANDIDATE || session->join == NULL) {
        session = TAILQ_NEXT(session, link);
    }
    walk->passed++;
    walk->session = session;
    *view = session_view(session, NULL);
    return true;
}

struct session_view *session_views(struct coordinator *c,
                                   const struct group_runtime *runtime,
                                   int32_t *count)
{
    struct session_walk walk = {0};
    *count = runtime->slot->committed->members_count + runtime->candidates_joined;
    struct session_view *views = arena_alloc_raw(&c->effects.arena, (size_t)*count * sizeof *views);
    for (int32_t i = 0; i < *count; i++) {
        session_walk_next(runtime, &walk, &views[i]);
    }
    return views;
}

/* ---- Protocols ---- */

int32_t session_view_protocols(const struct session_view *view)
{
    if (view->request != NULL) {
        return view->request->protocols_count;
    }
    return view->member->protocols->count;
}

const uint64_t *session_view_keys(const struct session_view *view)
{
    if (view->request != NULL) {
        return view->keys;
    }
    return member_protocols_keys(view->member->protocols);
}

struct record_member_protocol session_view_protocol(const struct session_view *view, uint64_t key)
{
    const uint64_t *keys = session_view_keys(view);
    for (int32_t i = 0, count = session_view_protocols(view); i < count; i++) {
        if (keys[i] != key) {
            continue;
        }
        if (view->request == NULL) {
            return view->member->protocols->at[i];
        }
        const struct join_group_request_protocol *asked = &view->request->protocols[i];
        return (struct record_member_protocol){asked->name, asked->metadata};
    }
    return (struct record_member_protocol){SPAN_EMPTY, SPAN_EMPTY};
}
