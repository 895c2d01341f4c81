#include "server/core/classic/classic_live.h"

#include "rpc/errors.h"
#include "server/core/classic/rebalance.h"

void classic_live_arm_member(struct coordinator *c, struct seat *seat, const struct member *member)
{
    struct live_group *live = seat->live;
    int64_t session_ms = member->session_timeout_ms;
    seat->has_synced = group_phase(live->slot->facts) != GROUP_COMPLETING;
    seat->is_unheard = member->profile->joined_without_id;
    live->members_unheard += seat->is_unheard;
    deadline_set(&c->deadlines, &seat->session, c->now_ms + session_ms);
}

void classic_live_arm(struct coordinator *c, struct live_group *live)
{
    const struct group *group = live->slot->facts;
    for (int32_t i = 0; i < group->pending_count; i++) {
        struct seat *seat = seat_add(live, group_annex(group)->pending[i].member_id, SEAT_PENDING);
        seat->is_inherited = true;
        deadline_set(&c->deadlines, &seat->session,
                     c->now_ms + group_annex(group)->pending[i].session_timeout_ms);
    }
    if (group_phase(group) == GROUP_COMPLETING) {
        rebalance_arm_sync(c, live);
    }
    if (live->members_unheard > 0) {
        deadline_set(&c->deadlines, &live->grace, c->now_ms + LIMIT_UNHEARD_MS);
    }
}

void classic_live_orphan(struct coordinator *c, struct live_group *live)
{
    for (struct seat *seat = live->seats; seat != NULL; seat = seat->next) {
        struct call *join = seat->kind == SEAT_CANDIDATE ? seat_take_join(seat) : NULL;
        if (join != NULL) {
            call_list_push(&c->orphans, join);
        }
        seat_answer(c, seat, KAFKA_UNKNOWN_MEMBER_ID);
    }
}

static void evict(struct coordinator *c, struct call *call)
{
    if (call != NULL) {
        call_list_push(&c->evicted, call);
    }
}

/* Most groups have none, and to go over 9,000 seats takes 2 ms. */
static bool has_evictees(const struct coordinator *c, const struct live_group *live)
{
    int32_t candidates = c->live.is_void ? live->candidates_joined : live->candidates;
    return live->members_joined + candidates + live->syncs > 0;
}

bool classic_live_evict(struct coordinator *c, struct live_group *live, size_t most)
{
    if (live->gates > 0) {
        return true; /* parked joins and syncs may be part of the decision in flight */
    }
    for (struct seat *seat = live->seats, *next; has_evictees(c, live); seat = next) {
        next = seat->next;
        if (c->evicted.count >= most) {
            return false;
        }
        evict(c, seat_take_join(seat));
        evict(c, seat_take_sync(seat));
        if (seat->kind == SEAT_CANDIDATE && !c->live.is_void) {
            seat_reject(c, seat, KAFKA_NOT_COORDINATOR, CAUSE_NONE);
        }
    }
    return true;
}

bool classic_live_is_idle(const struct live_group *live)
{
    return live->stage == REBALANCE_IDLE;
}
