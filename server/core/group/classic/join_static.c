/* Replacement of static members (KIP-345; docs/reference/protocol.md, Static members).
 *
 * A restarted client sends its instance id without a member id. It replaces the member with that
 * instance id under a new member id, and the old id is fenced. A stable group does not rebalance
 * unless the selected protocol changes, or the old member was revoking partitions. */

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/classic/rebalance.h"
#include "server/core/group/runtime/join_request.h"
#include "server/core/group/runtime/member_id.h"
#include "server/core/group/runtime/member_principal.h"
#include "server/core/group/runtime/pending_write.h"
#include "server/core/group/runtime/protocol_vote.h"
#include "server/core/group/runtime/rebalance_limiter.h"
#include "server/core/group/runtime/session_view.h"
#include "server/core/request/response.h"

/* The first version of JoinGroup with SkipAssignment (KIP-814). */
enum { SKIP_ASSIGNMENT_SINCE = 9 };

/* A replacement whose record is in flight. It is on the heap, since the request may time out
 * first. */
struct replacement {
    bool has_same_names; /* of protocols, in the same order, so that no vote changes */
    size_t old_id_len;
    size_t new_id_len;
    uint8_t ids[]; /* the old member id, then the new one */
};

/* Frees the session of the old member id, and adds one for the new id. */
static struct member_session *replace_session(struct coordinator *c,
                                              struct group_slot *slot,
                                              struct span old_id,
                                              const struct member *member,
                                              bool has_same_names)
{
    struct group_runtime *runtime = runtime_of(c, slot);
    struct member_session *old = session_find(runtime, old_id);
    /* The successor inherits an outstanding SyncGroup, so restarting does not evade sync_due(). */
    bool has_synced = true;
    if (old != NULL) {
        has_synced = old->has_synced;
        session_fail_requests(c, old, KAFKA_FENCED_INSTANCE_ID);
        /* session_free() drops the cached common protocols, but the same names keep them valid. */
        bool common_is_known = runtime->common_is_known && has_same_names;
        session_free(c, old);
        runtime->common_is_known = common_is_known;
    }

    struct member_session *session = session_of(runtime, member);
    if (session == NULL) { /* else runtime_of() has just created it */
        session = session_add(runtime, member->member_id, SESSION_MEMBER);
        session->has_synced = has_synced;
        rebalance_limiter_record_join(c, session, member->client_host);
    }
    session->member = member->id;
    session_touch(c, session, member->session_timeout_ms);
    return session;
}

/* The group leader must not compute a new assignment. From v9 on the response sets SkipAssignment
 * (KIP-814). An older client gets its old member id as the leader, so it acts as a follower. */
static void respond_in_stable(struct coordinator *c,
                              struct group_slot *slot,
                              const struct member *member,
                              struct span old_id,
                              struct request *req)
{
    const struct group *group = slot->committed;
    const struct member *leader = group_member_by_id(group, group_ext(group)->leader);
    struct join_result result = {
        .generation = group->generation,
        .protocol_type = group_protocol_type(group),
        .protocol_name = group_protocol_name(group),
        .leader = leader == NULL ? SPAN_EMPTY : leader->member_id,
        .member_id = member->member_id,
    };
    if (member == leader && req->api_version >= SKIP_ASSIGNMENT_SINCE) {
        result.skip_assignment = true;
        result.members = session_views(c, slot->runtime, &result.members_count);
    } else if (member == leader) {
        result.leader = old_id;
    }
    join_response(c, req, &result);
}

/* Whether the members would still select the group's protocol. The vote is cached, since many
 * members may restart at once. */
static bool is_protocol_kept(struct coordinator *c, struct group_runtime *runtime)
{
    const struct group_slot *slot = runtime->slot;
    if (runtime_phase(slot) != GROUP_STABLE) {
        return false;
    }
    if (!runtime->vote_is_known) {
        int32_t count;
        struct session_view *views = session_views(c, runtime, &count);
        struct span vote = protocol_vote(views, count);
        if (span_is_null(vote)) {
            return false;
        }
        runtime->vote.len = 0;
        buf_append(&runtime->vote, vote.data, vote.len);
        runtime->vote_is_known = true;
    }
    return span_compare(buf_span(&runtime->vote), group_protocol_name(slot->committed)) == 0;
}

static void complete_replacement(struct coordinator *c,
                                 struct group_slot *slot,
                                 const struct replacement *replacement,
                                 struct request *req)
{
    struct span old_id = span_of(replacement->ids, replacement->old_id_len);
    struct span new_id =
        span_of(replacement->ids + replacement->old_id_len, replacement->new_id_len);
    const struct member *member = group_find_member(slot->committed, new_id);
    ensure(member != NULL);
    effects_log(&c->effects, EFFECT_INFO,
                "member_replaced group=%s instance=%s member=%s old=%s client_id=%s",
                effect_text(&c->effects, slot->committed->name),
                effect_text(&c->effects, member->instance_id), effect_text(&c->effects, new_id),
                effect_text(&c->effects, old_id), effect_text(&c->effects, member->client_id));
    c->counters.static_replacements++;

    struct member_session *session =
        replace_session(c, slot, old_id, member, replacement->has_same_names);
    struct group_runtime *runtime = session->runtime;
    runtime->vote_is_known = runtime->vote_is_known && replacement->has_same_names;
    runtime_mark_dirty(c, runtime);

    /* The request has timed out. The client's retry will replace this member in turn. */
    if (req == NULL) {
        return;
    }
    member_principal_set(c, session, req->principal);
    if (is_protocol_kept(c, runtime)) {
        respond_in_stable(c, slot, member, old_id, req);
    } else {
        rebalance_join(c, session, req, CAUSE_CHANGE);
    }
}

static void replace_done(struct coordinator *c,
                         struct group_runtime *runtime,
                         const struct write_result *outcome)
{
    if (outcome->error == KAFKA_NONE) {
        complete_replacement(c, runtime->slot, outcome->data, outcome->req);
    } else if (outcome->req != NULL) {
        response_send_error(c, outcome->req, KAFKA_UNKNOWN_MEMBER_ID);
    }
}

static void replace_failed(struct coordinator *c,
                           struct group_runtime *runtime,
                           const struct write_result *outcome)
{
    (void)c;
    const struct replacement *replacement = outcome->data;
    struct member_session *old =
        session_find(runtime, span_of(replacement->ids, replacement->old_id_len));
    if (outcome->is_rejected && old != NULL) {
        old->is_replaced = false;
    }
}

static struct replacement *replacement_new(struct span old_id,
                                           struct span new_id,
                                           bool has_same_names)
{
    struct replacement *replacement = memory_new(sizeof *replacement + old_id.len + new_id.len);
    replacement->has_same_names = has_same_names;
    replacement->old_id_len = old_id.len;
    replacement->new_id_len = new_id.len;
    memcpy(replacement->ids, old_id.data, old_id.len);
    memcpy(replacement->ids + old_id.len, new_id.data, new_id.len);
    return replacement;
}

void join_replace(struct coordinator *c,
                  struct group_slot *slot,
                  const struct member *old,
                  struct request *req)
{
    const struct join_group_request *request = req->body;
    struct group_runtime *runtime = runtime_of(c, slot);
    struct member_session *session = session_of(runtime, old);
    ensure(session != NULL);
    /* The record names the old member, so apply would reject it behind a removal or another
     * replacement of the same instance. */
    if (session->removal != CAUSE_NONE || session->is_replaced) {
        pending_write_wait(c, runtime, req);
        return;
    }

    struct span new_id = member_id_make(req, request->group_instance_id);
    struct record_member member = join_request_record(req, new_id, 0);
    struct record_member_replaced record = {
        .group = slot->committed->id,
        .old = old->id,
        .members = &member,
        .members_count = 1,
    };
    struct buf records = BUF_EMPTY;
    record_append(&records, RECORD_MEMBER_REPLACED, &record);

    /* Whether all writes in flight are replacements. Read it now: proposing clears the flag. */
    bool is_shared = runtime->pending_writes == 0 || runtime->is_shared;
    struct proposal *proposal =
        pending_write_propose(c, runtime, &records, replace_done, replace_failed);
    proposal->req = req;
    proposal->data =
        replacement_new(old->member_id, new_id, join_request_has_same_names(request, old));
    proposal->drop = free;
    /* Outside a stable group the request goes on to join a rebalance, so it is not independent of
     * other joins. */
    runtime->is_shared = is_shared && runtime_phase(slot) == GROUP_STABLE;
    session->is_replaced = true;
}

/* A candidate is not in the state, so replacing it needs no record. */
void join_replace_candidate(struct coordinator *c, struct member_session *old, struct request *req)
{
    struct group_runtime *runtime = old->runtime;
    const struct join_group_request *request = req->body;
    session_fail_requests(c, old, KAFKA_FENCED_INSTANCE_ID);
    session_free(c, old);
    c->counters.static_replacements++;
    struct member_session *session =
        session_add(runtime, member_id_make(req, request->group_instance_id), SESSION_CANDIDATE);
    rebalance_join(c, session, req, CAUSE_JOIN);
}
