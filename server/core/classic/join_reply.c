#include "rpc/errors.h"
#include "server/core/call/reply.h"
#include "server/core/classic/join.h"
#include "server/core/live/backlog.h"
#include "server/core/live/seat_view.h"
#include "server/core/store/key.h"

static void list_members(struct call *call,
                         struct join_group_response *response,
                         const struct join_answer *answer)
{
    uint64_t key = key_hash(answer->protocol_name);
    response->members_count = answer->members_count;
    response->members =
        reply_elements(call, join_group_response_member_schema(), answer->members_count);
    for (int32_t i = 0; i < answer->members_count; i++) {
        const struct seat_view *view = &answer->members[i];
        response->members[i].member_id = seat_view_id(view, call->arena);
        response->members[i].group_instance_id = view->instance_id;
        response->members[i].metadata = seat_view_protocol(view, key).metadata;
    }
}

void join_answer(struct coordinator *c, struct call *call, const struct join_answer *answer)
{
    struct join_group_response *response = reply_new(call, join_group_response_schema());
    response->generation_id = answer->generation;
    response->protocol_type = answer->protocol_type;
    response->protocol_name = answer->protocol_name;
    response->leader = arena_copy(call->arena, answer->leader);
    response->skip_assignment = answer->skip_assignment;
    response->member_id = arena_copy(call->arena, answer->member_id);
    if (answer->members != NULL) {
        list_members(call, response, answer);
    }
    reply_send(c, call, response);
}

void join_answer_current(struct coordinator *c,
                         const struct group_slot *slot,
                         const struct member *member,
                         struct call *call)
{
    const struct group *group = slot->facts;
    const struct member *leader = group_member_by_id(group, group_annex(group)->leader);
    struct join_answer answer = {
        .generation = group->generation,
        .protocol_type = group_protocol_type(group),
        .protocol_name = group_protocol_name(group),
        .leader = leader == NULL ? SPAN_EMPTY : MEMBER_ID(leader),
        .member_id = MEMBER_ID(member),
    };
    if (member == leader) {
        answer.members = seat_views(c, slot->live, &answer.members_count);
    }
    join_answer(c, call, &answer);
}

static void answer_follower(struct coordinator *c,
                            const struct group_slot *slot,
                            const struct member *member,
                            struct span leader,
                            struct call *call)
{
    struct join_answer answer = {
        .generation = slot->facts->generation,
        .protocol_type = group_protocol_type(slot->facts),
        .protocol_name = group_protocol_name(slot->facts),
        .leader = leader,
        .member_id = MEMBER_ID(member),
    };
    join_answer(c, call, &answer);
}

void join_answer_later(struct coordinator *c,
                       const struct group *group,
                       const struct member *member,
                       struct span leader,
                       struct call *call)
{
    backlog_add(c, group, member, leader, call, answer_follower);
}

/* Finds the group, which may have changed during a pause. NULL: it has lost a member, or the
 * generation is over. */
static const struct group *find_unchanged(const struct coordinator *c,
                                          uint64_t id,
                                          int32_t generation)
{
    const struct group_slot *slot = state_group_by_id(c->state, id);
    const struct group *group = slot == NULL ? NULL : slot->facts;
    bool is_unchanged = group != NULL && group->generation == generation && !group->is_changed &&
                        group->consumer == NULL && group_annex(group)->leader != 0;
    return is_unchanged ? group : NULL;
}

/* What the leader's call has waited for. */
struct awaited {
    uint64_t group;
    int32_t generation;
};

static const void *make_for_leader(struct coordinator *c, struct call *call)
{
    const struct awaited *awaited = call->response;
    struct join_group_response *response = reply_new(call, join_group_response_schema());
    const struct group *group = find_unchanged(c, awaited->group, awaited->generation);
    if (group != NULL) {
        response->generation_id = group->generation;
        response->protocol_type = arena_copy(call->arena, group_protocol_type(group));
        response->protocol_name = arena_copy(call->arena, group_protocol_name(group));
        response->leader =
            member_id_copy(group_member_by_id(group, group_annex(group)->leader), call->arena);
        response->member_id = response->leader;
        response->members_count = group->members_count;
        response->members =
            reply_elements(call, join_group_response_member_schema(), group->members_count);
        group = find_unchanged(c, awaited->group, awaited->generation);
    }
    for (int32_t i = 0; group != NULL && i < group->members_count; i++) {
        const struct member *member = group->members[i];
        struct join_group_response_member *listed = &response->members[i];
        listed->member_id = member_id_copy(member, call->arena);
        listed->group_instance_id = arena_copy(call->arena, member_instance_id(member));
        listed->metadata = arena_copy(call->arena, group_member_metadata(group, member));
        if (pace_step(call->pace, member_bytes(member))) {
            group = find_unchanged(c, awaited->group, awaited->generation);
        }
    }
    return group != NULL ? response : call->kind->error(call, KAFKA_REBALANCE_IN_PROGRESS);
}

void join_answer_in_slices(struct coordinator *c, const struct group *group, struct call *call)
{
    struct awaited *awaited = arena_alloc(call->arena, sizeof *awaited);
    *awaited = (struct awaited){group->id, group->generation};
    call->response = awaited;
    reply_make(c, call, make_for_leader);
}

void join_refuse(struct coordinator *c, struct call *call, int16_t error, struct span member_id)
{
    struct join_group_response *response = reply_new(call, join_group_response_schema());
    response->error_code = error;
    response->member_id = member_id;
    reply_send(c, call, response);
}
