/* Reports which members a pause or a drain still waits for. */
#include "rpc/base/minmax.h"
#include "server/core/group/consumer/placement/placement.h"
#include "server/core/group/policy/policy_request.h"
#include "server/core/group/worker/shard_id.h"
#include "server/core/request/authorize.h"
#include "server/core/state/consumer/consumer_owners.h"
#include "server/core/state/group/group_pause.h"

enum { LISTED_SHARDS_MAX = 100 };

struct progress {
    struct coordinator *c;
    struct request *req;
    const struct group *group;
    struct group_policy_response *response;
};

static struct group_policy_response_member *add(struct progress *p, const struct member *member)
{
    struct group_policy_response_member *row = &p->response->members[p->response->members_count++];
    row->member = arena_copy(
        p->req->arena, span_is_null(member->instance_id) ? member->member_id : member->instance_id);
    return row;
}

/* [partition] -1 is the whole topic. */
static void add_holders(struct progress *p, uint64_t id, int32_t partition)
{
    const struct topic *topic = state_topic_by_id(p->c->state, id);
    struct consumer_owners_cursor cursor = {0};
    int32_t end = topic == NULL ? 0 : partition < 0 ? topic->partitions_count : partition + 1;
    for (int32_t at = max(partition, 0);
         at < end && p->response->members_count < LISTED_SHARDS_MAX;) {
        struct consumer_owners_interval held =
            consumer_owners_from(p->group->consumer->owners, id, at, &cursor);
        if (held.member == 0) {
            at = held.end;
            continue;
        }
        p->response->is_done = false;
        if (!authorize_allows(p->c, p->req, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
            return;
        }
        add(p, group_member_by_id(p->group, held.member))->shard =
            shard_id_write(p->req->arena, (struct shard_id){topic, at++});
    }
}

static void add_pause(struct progress *p, const struct policy_rule *pause)
{
    /* Having no owner is not enough. Until a target omits the shard, it can still be granted. */
    if (!group_pause_is_in_target(p->group,
                                  group_policy_pause(p->group, pause->subject, pause->partition))) {
        p->response->is_done = false;
    }
    if (pause->subject != 0) {
        add_holders(p, pause->subject, pause->partition);
        return;
    }
    for (uint64_t id = 0; p->response->members_count < LISTED_SHARDS_MAX &&
                          (id = consumer_owners_next_topic(p->group->consumer->owners, id)) != 0;) {
        add_holders(p, id, -1);
    }
}

static void add_drain(struct progress *p, const struct member *member)
{
    const struct current_assignment *current = member->consumer->current;
    add(p, member)->shards = current == NULL ? 0 : current->partitions;
    p->response->is_done = p->response->is_done && placement_is_drained(p->group, member);
}

struct group_policy_response *policy_progress(struct coordinator *c,
                                              struct request *req,
                                              const struct group *group,
                                              struct policy_rules selected)
{
    const struct group_policy_request *request = req->body;
    struct progress p = {c, req, group, response_new(req, group_policy_response_schema())};
    p.response->is_done = true;
    p.response->members =
        response_elements(req, group_policy_response_member_schema(),
                          request->kind == POLICY_PAUSE ? LISTED_SHARDS_MAX : selected.count);
    for (int32_t i = 0; i < selected.count && !request->removes; i++) {
        if (request->kind == POLICY_DRAIN) {
            add_drain(&p, group_member_by_id(group, selected.at[i].subject));
        } else if (request->kind == POLICY_PAUSE) {
            add_pause(&p, &selected.at[i]);
        }
    }
    return p.response;
}
