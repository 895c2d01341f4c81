#include "rpc/kafka/errors.h"
#include "server/core/containers/key_hash.h"
#include "server/core/group/classic/join.h"
#include "server/core/group/runtime/session_view.h"
#include "server/core/request/response.h"

static void list_members(struct coordinator *c,
                         struct request *req,
                         struct join_group_response *response,
                         const struct join_result *result)
{
    size_t bytes = 0;
    uint64_t key = key_hash(result->protocol_name);
    response->members_count = result->members_count;
    response->members =
        response_elements(req, join_group_response_member_schema(), result->members_count);
    for (int32_t i = 0; i < result->members_count; i++) {
        const struct session_view *view = &result->members[i];
        response->members[i].member_id = arena_copy(req->arena, session_id(view->session));
        response->members[i].group_instance_id = view->instance_id;
        response->members[i].metadata = session_view_protocol(view, key).metadata;
        bytes += response->members[i].member_id.len + response->members[i].metadata.len;
    }
    ready_charge(c, result->members_count, bytes);
}

void join_response(struct coordinator *c, struct request *req, const struct join_result *result)
{
    struct join_group_response *response = response_new(req, join_group_response_schema());
    response->generation_id = result->generation;
    response->protocol_type = arena_copy(req->arena, result->protocol_type);
    response->protocol_name = arena_copy(req->arena, result->protocol_name);
    response->leader = arena_copy(req->arena, result->leader);
    response->skip_assignment = result->skip_assignment;
    response->member_id = arena_copy(req->arena, result->member_id);
    if (result->members == NULL) {
        ready_response(c, req, response);
        return;
    }
    /* The list borrows the members' metadata, so this response cannot be queued. */
    list_members(c, req, response, result);
    response_send(c, req, response);
}

void join_respond_current(struct coordinator *c,
                          const struct group_slot *slot,
                          const struct member *member,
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
    if (member == leader) {
        result.members = session_views(c, slot->runtime, &result.members_count);
    }
    join_response(c, req, &result);
}

void join_respond_error(struct coordinator *c,
                        struct request *req,
                        int16_t error,
                        struct span member_id)
{
    struct join_group_response *response = response_new(req, join_group_response_schema());
    response->error_code = error;
    response->member_id = member_id;
    response_send(c, req, response);
}
