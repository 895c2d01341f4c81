#include "server/core/live/rest.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/live/bearer.h"
#include "server/core/live/brake.h"
#include "server/core/live/kind.h"
#include "server/core/live/throttle.h"
#include "server/core/store/editions.h"

/* How long a group that is Stable, but cannot rest yet, waits for the next look. */
enum { AGAIN_MS = 1000 };

struct rest_member {
    uint32_t end_ms;   /* of its session, counted from the base */
    uint32_t joined_s; /* seat.joined_s; 0: it joined under another leader */
};

struct rest {
    struct group_slot *slot;
    struct deadline look; /* no session ends before this */
    int64_t base_ms;      /* the last look, without the time that the node has stood still */
    uint64_t changer;     /* these two are the live group's */
    bool is_second_round;
    bool is_over : 1;         /* rest_end_soon() */
    bool has_bearers : 1;     /* they stand behind the members, in the same order */
    uint16_t count;           /* of members; the group may be gone when the rest is dropped */
    uint32_t members_changes; /* the group's, which must stay as it is */
    /* A server-assigned group has its struct rest_assigned behind these and the bearers. */
    _Alignas(struct principal *) struct rest_member members[]; /* by group_position() */
};

_Static_assert(LIMIT_SLICE_MEMBERS <= UINT16_MAX, "rest.count has room for all members");

static struct rest *rest_of(const struct coordinator *c, const struct group_slot *slot)
{
    return c->live.rests[slot->rest - 1];
}

/* ---- What stands behind the members ---- */

static int32_t position_of(const struct group *group, const struct member *member)
{
    return group->consumer == NULL ? (int32_t)member->place : group_position(group, member);
}

static struct principal **bearers_of(struct rest *rest)
{
    return (struct principal **)(void *)(rest->members + rest->count);
}

struct principal **rest_bearer(const struct coordinator *c,
                               const struct group_slot *slot,
                               const struct member *member)
{
    struct rest *rest = rest_of(c, slot);
    return rest->has_bearers ? &bearers_of(rest)[position_of(slot->facts, member)] : NULL;
}

struct rest_assigned *rest_assigned(const struct coordinator *c, const struct group_slot *slot)
{
    struct rest *rest = rest_of(c, slot);
    return (struct rest_assigned *)(void *)(bearers_of(rest) +
                                            (rest->has_bearers ? rest->count : 0));
}

/* ---- Sessions ---- */

/* The base moves with all deadlines: R9 (frozen leader). */
static int64_t base_of(const struct coordinator *c, const struct rest *rest)
{
    return rest->base_ms + c->deadlines.shifted_ms;
}

static uint32_t since(int64_t base_ms, int64_t end_ms)
{
    int64_t ms = end_ms - base_ms;
    return ms < 0 ? 0 : ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

void rest_renew(struct coordinator *c,
                const struct group_slot *slot,
                int32_t at,
                int32_t session_ms)
{
    struct rest *rest = rest_of(c, slot);
    int64_t end_ms = c->now_ms + session_ms;
    ensure(rest->members_changes == slot->facts->members_changes);
    rest->members[at].end_ms = since(base_of(c, rest), end_ms);
    if (end_ms < deadline_at_ms(&c->deadlines, &rest->look)) { /* the session was longer before */
        deadline_set(&c->deadlines, &rest->look, end_ms);
    }
}

/* Counts from now on, and plans the next look. Returns false if a session has ended. */
static bool watch(struct coordinator *c, struct rest *rest)
{
    int32_t count = rest->slot->facts->members_count;
    uint32_t passed_ms = since(base_of(c, rest), c->now_ms);
    uint32_t first_ms = UINT32_MAX;
    for (int32_t i = 0; i < count; i++) {
        first_ms = rest->members[i].end_ms < first_ms ? rest->members[i].end_ms : first_ms;
    }
    if (first_ms <= passed_ms) {
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        rest->members[i].end_ms -= passed_ms;
    }
    rest->base_ms += passed_ms;
    deadline_set(&c->deadlines, &rest->look, c->now_ms + (first_ms - passed_ms));
    return true;
}

static void look_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct rest *rest = container_of(deadline, struct rest, look);
    if (!rest->is_over && watch(c, rest)) {
        return;
    }
    int32_t most = rest->slot->facts->consumer != NULL ? LIMIT_SLICE_SEATS : LIMIT_SLICE_MEMBERS;
    if (c->live.seated >= most) {
        deadline_set(&c->deadlines, deadline, c->now_ms + 1);
    } else {
        live_of(c, rest->slot); /* a session that is over ends within this tick */
    }
}

/* ---- The beginning ---- */

static bool is_settled(const struct group *group)
{
    const struct consumer_group *consumer = group->consumer;
    return consumer->workers_count == 0 && consumer->classic_count == 0 &&
           consumer->patterns_count == 0 && consumer->staged_epoch == 0 &&
           consumer_phase(group) == CONSUMER_SETTLED;
}

/* Whether the group is of the kind that rests. A larger one would take too long to get its seats
 * back. The places of classic members must have no gaps, since they serve as their positions. */
static bool is_stable(const struct live_group *live)
{
    const struct group *group = live->slot->facts;
    int32_t count = group->members_count;
    if (group->consumer != NULL) {
        return is_settled(group) && count <= LIMIT_SLICE_SEATS;
    }
    return live_phase(live->slot) == GROUP_STABLE && count <= LIMIT_SLICE_MEMBERS &&
           group->members[count - 1]->place == (uint32_t)count - 1;
}

/* Each heartbeat of a costly member would end the rest, since it may have to wait for its turn. */
static bool has_calm_share(const struct seat *seat)
{
    const struct group *group = seat->live->slot->facts;
    const struct share_report *share = seat->share;
    if (group->consumer == NULL) {
        return share == NULL;
    }
    return !share->is_unanswered && share->doubted_epoch == 0 && share->principal == NULL &&
           !deadline_is_set(&share->revoke_due) &&
           throttle_steps_of_member(group, seat_member(seat)) <= LIMIT_CHEAP_STEPS;
}

static bool is_calm(const struct coordinator *c, const struct seat *seat)
{
    return seat->kind == SEAT_MEMBER && seat->join == NULL && seat->sync == NULL &&
           seat->has_synced && !seat->is_unheard && !seat->is_replaced &&
           seat->removal == CAUSE_NONE && has_calm_share(seat) &&
           deadline_at_ms(&c->deadlines, &seat->session) > c->now_ms;
}

/* Whether the live group knows nothing that a rest would lose. */
static bool may_rest(const struct coordinator *c, const struct live_group *live)
{
    bool may = live_is_quiet(live) && !live->is_dirty && !deadline_is_set(&live->retry) &&
               live->brake == NULL && live->cause == CAUSE_NONE && live->leavers == NULL &&
               !c->is_stopping &&
               (live->slot->facts->consumer == NULL || c->kinds->server_assigned.is_calm(live));
    for (const struct seat *seat = live->seats; may && seat != NULL; seat = seat->next) {
        may = is_calm(c, seat);
    }
    return may;
}

/* The rest knows nothing of the members yet. */
static struct rest *add_rest(struct coordinator *c, const struct live_group *live)
{
    struct group_slot *slot = live->slot;
    size_t count = (size_t)slot->facts->members_count;
    bool has_bearers = access_is_on(&c->access);
    size_t each = sizeof(struct rest_member) + (has_bearers ? sizeof(struct principal *) : 0);
    size_t more = slot->facts->consumer == NULL
                      ? 0
                      : sizeof(struct rest_assigned) + count * sizeof(struct client_notes);
    struct rest *rest = memory_new(sizeof *rest + count * each + more);
    rest->has_bearers = has_bearers;
    rest->count = (uint16_t)count;
    rest->slot = slot;
    rest->base_ms = c->now_ms - c->deadlines.shifted_ms;
    rest->changer = live->changer;
    rest->is_second_round = live->is_second_round;
    rest->members_changes = slot->facts->members_changes;
    deadline_init(&rest->look, look_due);
    c->live.rests = memory_grow(c->live.rests, c->live.rests_count, sizeof *c->live.rests);
    c->live.rests[c->live.rests_count++] = rest;
    slot->rest = (uint32_t)c->live.rests_count;
    return rest;
}

static void begin(struct coordinator *c, struct live_group *live)
{
    const struct group *group = live->slot->facts;
    struct rest *rest = add_rest(c, live);
    struct rest_assigned *kept = group->consumer == NULL ? NULL : rest_assigned(c, live->slot);
    if (kept != NULL) {
        c->kinds->server_assigned.begin_rest(live, kept);
    }
    for (struct seat *seat = live->seats; seat != NULL; seat = seat->next) {
        int32_t at = position_of(group, seat_member(seat));
        if (rest->has_bearers) {
            bearers_of(rest)[at] = seat->bearer;
            seat->bearer = NULL;
        }
        if (kept != NULL) {
            kept->notes[at] = seat->share->notes;
        }
        int64_t end_ms = deadline_at_ms(&c->deadlines, &seat->session);
        rest->members[at] = (struct rest_member){since(c->now_ms, end_ms), seat->joined_s};
        seat->joined_from = 0; /* the member is not leaving, so the brake must not count it */
    }
    live_free(c, live);
    c->live.seated += rest->count;
    ensure(watch(c, rest));
}

static void rest_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct live_group *live = container_of(deadline, struct live_group, rest_due);
    if (!is_stable(live)) {
        return;
    }
    if (c->live.seated < LIMIT_SLICE_MEMBERS && may_rest(c, live)) {
        begin(c, live);
    } else {
        deadline_set(&c->deadlines, deadline, c->now_ms + AGAIN_MS);
    }
}

/* To begin and to end a rest takes time for each member. So the group first waits a millisecond for
 * each, and a client that wakes it again and again costs the node little. */
void rest_consider(struct coordinator *c, struct live_group *live)
{
    if (!deadline_is_set(&live->rest_due) && is_stable(live)) {
        live->rest_due.fire = rest_due;
        deadline_set(&c->deadlines, &live->rest_due, c->now_ms + live->slot->facts->members_count);
    }
}

/* ---- The end ---- */

void rest_end_soon(struct coordinator *c, const struct group_slot *slot)
{
    struct rest *rest = rest_of(c, slot);
    if (!rest->is_over) {
        rest->is_over = true;
        deadline_set(&c->deadlines, &rest->look, c->now_ms);
    }
}

void rest_drop(struct coordinator *c, struct group_slot *slot)
{
    struct rest *rest = rest_of(c, slot);
    struct rest *last = c->live.rests[--c->live.rests_count];
    c->live.rests[slot->rest - 1] = last;
    last->slot->rest = slot->rest;
    slot->rest = 0;
    deadline_clear(&c->deadlines, &rest->look);
    for (int32_t i = 0; rest->has_bearers && i < rest->count; i++) {
        principal_release(bearers_of(rest)[i]);
    }
    free(rest);
}

void rest_end(struct coordinator *c, struct live_group *live)
{
    const struct group *group = live->slot->facts;
    struct rest *rest = rest_of(c, live->slot);
    ensure(rest->members_changes == group->members_changes);
    const struct rest_assigned *kept =
        group->consumer == NULL ? NULL : rest_assigned(c, live->slot);
    if (kept != NULL) {
        c->kinds->server_assigned.end_rest(live, kept);
    }
    struct seat *seat = live->seats;
    for (int32_t i = 0; i < group->members_count; i++, seat = seat->next) {
        const struct rest_member *member = &rest->members[i];
        seat->is_unheard = false;
        if (kept != NULL) {
            seat->share->notes = kept->notes[i];
        }
        bearer_set(c, seat, rest->has_bearers ? bearers_of(rest)[i] : NULL);
        deadline_set(&c->deadlines, &seat->session, base_of(c, rest) + member->end_ms);
        if (member->joined_s != 0) {
            brake_note_join(c, seat, member_client_host(group->members[i]));
            seat->joined_s = member->joined_s;
        }
    }
    live->members_unheard = 0;
    deadline_clear(&c->deadlines, &live->grace);
    live->changer = rest->changer;
    live->is_second_round = rest->is_second_round;
    c->live.seated += group->members_count;
    rest_drop(c, live->slot);
}

struct group_slot *rest_last(const struct coordinator *c)
{
    return c->live.rests[c->live.rests_count - 1]->slot;
}

void rest_check(const struct coordinator *c)
{
    for (int32_t i = 0; i < c->live.rests_count; i++) {
        const struct rest *rest = c->live.rests[i];
        const struct group *group = rest->slot->facts;
        ensure(rest->slot->rest == (uint32_t)i + 1 && rest->slot->live == NULL);
        ensure(group_phase(group) == GROUP_STABLE);
        ensure(group->consumer == NULL || group->consumer->settled_count == group->members_count);
        ensure(group->pending_count == 0 && group->members_changes == rest->members_changes);
        ensure(deadline_is_set(&rest->look));
    }
}
