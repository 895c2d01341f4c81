#include "server/core/group/runtime/protocols.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/protocol_set.h"

enum { BLOCKED_SHOWN = 4 /* protocols listed when a rejected join is logged */ };

/* A candidate counts only while its JoinGroup is delayed, since the request holds its protocols.
 * The request may time out while the generation is in flight: R11 (deadlines). */
struct span protocols_type(const struct group_runtime *runtime)
{
    const struct group *group = runtime->slot->committed;
    if (group->members_count == 0 && runtime->candidates_joined > 0) {
        return buf_span(&runtime->candidates_type);
    }
    return group_protocol_type(group);
}

/* ---- Common protocols ---- */

/* Skips the session lookup while no member has a delayed JoinGroup, as at the start of a
 * rebalance. */
static bool next_view(const struct group_runtime *runtime,
                      struct session_walk *walk,
                      struct session_view *view)
{
    const struct group *group = runtime->slot->committed;
    if (runtime->members_joined > 0 || walk->passed >= group->members_count) {
        return session_walk_next(runtime, walk, view);
    }
    *view = (struct session_view){.member = group->members[walk->passed++]};
    return true;
}

/* Finds the keys that all support, in the order of the first one. */
static void find_common(struct group_runtime *runtime)
{
    struct protocol_set set;
    struct session_walk walk = {0};
    struct session_view view;
    protocol_set_init(&set, NULL, 0);
    if (next_view(runtime, &walk, &view)) {
        protocol_set_init_from(&set, &view);
    }
    while (set.count > 0) {
        if (!next_view(runtime, &walk, &view)) {
            break;
        }
        protocol_set_narrow(&set, &view);
    }

    free(runtime->common);
    runtime->common = memory_alloc((size_t)set.count * sizeof *set.keys + 1);
    memcpy(runtime->common, set.keys, (size_t)set.count * sizeof *set.keys);
    runtime->common_count = set.count;
    runtime->common_is_known = true;
}

/* Finds those of the common keys that the JoinGroup has. */
static void keep_common(const struct group_runtime *runtime,
                        struct request *join,
                        struct protocol_set *set)
{
    struct session_view view = session_view_of_join(join);
    protocol_set_init(set, runtime->common, runtime->common_count);
    protocol_set_narrow(set, &view);
}

bool protocols_accept(const struct group_slot *slot, struct request *req)
{
    const struct join_group_request *request = req->body;
    struct group_runtime *runtime = slot->runtime;
    bool has_candidates = runtime != NULL && runtime->candidates_joined > 0;
    if (slot->committed->members_count == 0 && !has_candidates) {
        /* The first client has nobody to agree with. */
        return request->protocol_type.len > 0 && request->protocols_count > 0;
    }

    ensure(runtime != NULL);
    if (span_compare(request->protocol_type, protocols_type(runtime)) != 0) {
        return false;
    }
    if (!runtime->common_is_known) {
        find_common(runtime);
    }
    struct protocol_set set;
    keep_common(runtime, req, &set);
    return set.count > 0;
}

/* For each protocol of the client the first member that does not support it. */
static void find_blockers(struct coordinator *c,
                          const struct group_runtime *runtime,
                          struct request *req,
                          char blockers[JOIN_REQUEST_BLOCKERS_BYTES])
{
    int32_t count;
    const struct session_view *views = session_views(c, runtime, &count);
    struct protocol_blockers first = {0};
    struct protocol_set set;
    struct session_view own = session_view_of_join(req);
    protocol_set_init_from(&set, &own);
    protocol_set_init(&set, set.keys, min(set.count, BLOCKED_SHOWN));

    for (int32_t i = 0; i < count; i++) {
        bool are_all_blocked = protocol_set_block(&set, &views[i], i, &first);
        if (are_all_blocked) {
            break;
        }
    }
    for (int32_t k = 0; k < set.count; k++) {
        if ((first.found >> k & 1) != 0) {
            join_request_add_blocker(c, blockers, session_view_protocol(&own, set.keys[k]).name,
                                     session_id(views[first.at[k]].session));
        }
    }
}

void protocols_log_mismatch(struct coordinator *c,
                            const struct group_slot *slot,
                            struct request *req)
{
    const struct join_group_request *request = req->body;
    const struct group_runtime *runtime = slot->runtime;
    char blockers[JOIN_REQUEST_BLOCKERS_BYTES] = "";
    if (request->protocol_type.len == 0 || request->protocols_count == 0) {
        join_request_log_invalid(c, req, "The request has no protocols.", "");
    } else if (runtime != NULL &&
               span_compare(request->protocol_type, protocols_type(runtime)) != 0) {
        join_request_log_invalid(c, req, "The group's members use another protocol type.", "");
    } else {
        if (runtime != NULL) {
            find_blockers(c, runtime, req, blockers);
        }
        join_request_log_invalid(
            c, req,
            "No assignor of this client is supported by all members: configure "
            "a common one.",
            blockers);
    }
}

void protocols_changed(struct group_runtime *runtime,
                       const struct member *member,
                       struct request *req,
                       bool had_join)
{
    if (!runtime->common_is_known) {
        return;
    }
    const struct join_group_request *request = req->body;
    bool is_first = runtime->candidates + runtime->slot->committed->members_count == 1;
    /* A new client can only narrow the intersection, which is cheap to update. Replacing a client's
     * protocols can widen it, which takes a pass over all members. */
    bool has_other_names = member != NULL && !join_request_has_same_names(request, member);
    bool replaces_protocols = had_join || has_other_names;
    if (is_first || replaces_protocols) {
        runtime->common_is_known = false;
    } else if (member == NULL) {
        struct protocol_set set;
        keep_common(runtime, req, &set);
        runtime->common_count = set.count;
        memcpy(runtime->common, set.keys, (size_t)set.count * sizeof *set.keys);
    }
}
