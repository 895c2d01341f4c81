/* POST /v1/groups/{group}/remove-member, with the body {"member": ID or NAME}. A member that owns
 * shards keeps them until it has stopped or its lease has ended
 * (core/group/consumer/member/fencing.h), unless the body has "force". */
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/admin/handlers.h"
#include "server/core/state/consumer/consumer_group.h"
#include "server/core/state/state.h"
#include "server/http/auth/authz.h"
#include "server/http/exchange.h"
#include "server/http/json/body.h"
#include "server/http/json/json_writer.h"
#include "server/http/reject.h"
#include "server/http/respond.h"

static const struct member *find_member(const struct exchange *exchange, struct span id_or_name)
{
    const struct group_slot *slot = state_group(exchange_state(exchange), exchange->parts[0]);
    if (slot == NULL) {
        return NULL;
    }
    const struct member *member = group_find_member(slot->committed, id_or_name);
    if (member != NULL) {
        return member;
    }
    return group_member_by_instance(slot->committed, id_or_name);
}

/* A fenced member has lost its name, and its live successor may have taken it. A forced removal by
 * that name would give the successor's shards two owners. Returns true if it was rejected. */
static bool reject_ambiguous_name(struct exchange *exchange, struct span id_or_name)
{
    const struct group_slot *slot = state_group(exchange_state(exchange), exchange->parts[0]);
    if (slot == NULL || group_find_member(slot->committed, id_or_name) != NULL) {
        return false;
    }
    for (int32_t i = 0; i < slot->committed->members_count; i++) {
        const struct member *member = slot->committed->members[i];
        if (consumer_is_fenced(member)) {
            respond_error(exchange, 409, KAFKA_OPERATION_NOT_ATTEMPTED,
                          "No member has this id, and a name is not safe to force: member %.*s is "
                          "leaving, and a live successor may have its name. Pass the dead "
                          "member's id from rosterctl group members -o wide.",
                          (int)member->member_id.len, (const char *)member->member_id.data);
            return true;
        }
    }
    return false;
}

static void respond_not_found(struct exchange *exchange)
{
    respond_error(exchange, 404, KAFKA_RESOURCE_NOT_FOUND,
                  "Group or member not found. Pass the public member id or the name, not a "
                  "worker's secret UUID. rosterctl group members -o wide or GET /v1/groups/{group} "
                  "lists the members.");
}

static void respond_member(struct exchange *exchange, unsigned status, struct span id, bool is_done)
{
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_text(out, "member_id", id);
    json_writer_set_bool(out, "done", is_done);
    respond_end_json(exchange, status);
}

/* [member] may be NULL. */
static void submit(struct exchange *exchange, const struct member *member, bool is_forced)
{
    struct arena *arena = &exchange->arena;
    struct leave_group_request *request = arena_alloc(arena, sizeof *request);
    request->group_id = exchange->parts[0];
    request->members_count = 1;
    request->members = arena_alloc(arena, sizeof *request->members);
    /* The coordinator logs unknown ids, and the given one may be a worker's secret. */
    request->members->member_id = SPAN_EMPTY;
    if (member != NULL) {
        request->members->member_id = arena_copy(arena, member->member_id);
    }
    request->members->reason = span_from_cstr(is_forced ? "forced" : "remove-member");

    struct request call = exchange_new_call(exchange, API_LeaveGroup, request);
    call.api_version = 5;
    call.ends_lease = is_forced;
    exchange_submit(exchange, &call);
}

void group_remove_member_begin(struct exchange *exchange)
{
    struct span given;
    bool is_forced;
    bool is_dry_run;
    if (!body_has_only(exchange, exchange->json, "member force dry_run")) {
        return;
    }
    if (!body_text(exchange, exchange->json, "member", &given)) {
        return;
    }
    if (!body_flag(exchange, exchange->json, "force", &is_forced)) {
        return;
    }
    if (!body_flag(exchange, exchange->json, "dry_run", &is_dry_run)) {
        return;
    }
    /* Every member has READ, and none may take shards from another that still works on them. */
    if (is_forced) {
        if (authz_deny(exchange, ACL_ALTER, ACL_GROUP, exchange->parts[0])) {
            return;
        }
        if (reject_ambiguous_name(exchange, given)) {
            return;
        }
    }

    const struct member *member = find_member(exchange, given);
    if (!is_dry_run) {
        submit(exchange, member, is_forced);
    } else if (member == NULL) {
        respond_not_found(exchange);
    } else {
        respond_member(exchange, 200, member->member_id, /*is_done=*/false);
    }
}

void group_remove_member_respond(struct exchange *exchange, const void *response)
{
    const struct leave_group_response *left = response;
    if (left->error_code == KAFKA_INCONSISTENT_GROUP_PROTOCOL) {
        respond_error(exchange, 409, left->error_code,
                      "The member may still be working, and its partitions would move at once. "
                      "The group cannot become server-assigned, as with a custom assignor; the "
                      "leader logs why as removal_rejected. Stop the member's process. If you know "
                      "that it has ended, force the removal.");
    } else if (left->error_code != KAFKA_NONE) {
        reject_with_error(exchange, left->error_code, SPAN_NULL);
    } else if (left->members->error_code != KAFKA_NONE) {
        respond_not_found(exchange);
    } else {
        const struct member *member = find_member(exchange, left->members->member_id);
        bool is_done = member == NULL || !consumer_is_fenced(member);
        respond_member(exchange, is_done ? 200 : 202, left->members->member_id, is_done);
    }
}
