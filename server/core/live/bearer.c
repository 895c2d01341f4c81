#include "server/core/live/bearer.h"

#include "rpc/api.h"
#include "server/core/call/permit.h"

void bearer_set(const struct coordinator *c, struct seat *seat, struct principal *principal)
{
    if (access_is_on(&c->access) && principal != NULL && principal != seat->bearer) {
        principal_release(seat->bearer);
        seat->bearer = principal_hold(principal);
    }
}

static void hear(struct coordinator *c,
                 const struct call *call,
                 struct span group_id,
                 struct span member_id)
{
    const struct group_slot *slot = state_group(c->state, group_id);
    struct seat *seat =
        slot == NULL || slot->live == NULL ? NULL : seat_find(slot->live, member_id);
    if (seat != NULL && seat->bearer != call->principal && permit_row_is_given(c, call)) {
        const struct member *member = seat_member(seat);
        if (member == NULL || member->consumer == NULL || !consumer_is_worker(member)) {
            bearer_set(c, seat, call->principal);
        }
    }
}

void bearer_hear(struct coordinator *c, const struct call *call)
{
    const struct join_group_request *join = call->request;
    const struct sync_group_request *sync = call->request;
    const struct heartbeat_request *classic = call->request;
    const struct consumer_group_heartbeat_request *consumer = call->request;
    switch (call->api_key) {
        case API_JoinGroup:
            hear(c, call, join->group_id, join->member_id);
            break;
        case API_SyncGroup:
            hear(c, call, sync->group_id, sync->member_id);
            break;
        case API_Heartbeat:
            hear(c, call, classic->group_id, classic->member_id);
            break;
        case API_ConsumerGroupHeartbeat:
            hear(c, call, consumer->group_id, consumer->member_id);
            break;
        default:
            break;
    }
}

struct seat *bearer_find_barred(const struct coordinator *c,
                                const struct group_slot *slot,
                                const struct member *member,
                                const struct topic *topic,
                                int64_t *steps)
{
    if (!access_is_on(&c->access) || slot->live == NULL) {
        return NULL;
    }
    struct seat *seat = seat_find(slot->live, member->member_id);
    *steps += ACCESS_STEPS;
    return seat == NULL || access_allows(&c->access, seat->bearer, ACL_READ, ACL_TOPIC, topic->name)
               ? NULL
               : seat;
}

bool bearer_subscribes(const struct coordinator *c,
                       const struct group_slot *slot,
                       const struct member *member,
                       const struct topic *topic,
                       int64_t *steps)
{
    /* The names of a server-assigned member are searched, and those of a classic one are read. */
    *steps += 1 + (member->consumer != NULL ? 0 : member->bytes / PACE_STEP_BYTES);
    return group_member_subscribes(slot->facts, member, topic) &&
           bearer_find_barred(c, slot, member, topic, steps) == NULL;
}

enum lineage_hold bearer_hold_of(const struct coordinator *c,
                                 const struct group_slot *slot,
                                 const struct topic *topic,
                                 int32_t partition,
                                 int64_t *steps)
{
    const struct group *group = slot->facts;
    const struct member *owner =
        group->consumer == NULL ? NULL : consumer_owner(group, topic->id, partition);
    bool is_owned = owner != NULL && bearer_find_barred(c, slot, owner, topic, steps) == NULL;
    ++*steps;
    return lineage_hold_of(group, topic, partition, is_owned);
}
