#include "server/core/live/rest.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/live/bearer.h"
#include "server/core/live/brake.h"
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
    uint16_t count;           /* of members; the group may be gone when the rest is dropped */
    bool has_bearers;         /* they stand behind the members, in the same order */
    uint32_t members_changes; /* the group's, which must stay as it is */
    _Alignas(struct principal *) struct rest_member members[]; /* by member.place */
};

_Static_assert(LIMIT_SLICE_MEMBERS <= UINT16_MAX, "rest.count has room for all members");

static struct rest *rest_of(const struct coordinator *c, const struct group_slot *slot)
{
    return c->live.rests[slot->rest - 1];
}

/* ---- Bearers ---- */

static struct principal **bearers_of(struct rest *rest)
{
    return (struct principal **)(void *)(rest->members + rest->count);
}

struct principal **rest_bearer(const struct coordinator *c,
                               const struct group_slot *slot,
                               const struct member *member)
{
    struct rest *rest = rest_of(c, slot);
    return rest->has_bearers ? &bearers_of(rest)[member->place] : NULL;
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

void rest_touch(struct coordinator *c, const struct group_slot *slot, const struct member *member)
{
    struct rest *rest = rest_of(c, slot);
    int64_t end_ms = c->now_ms + member->session_timeout_ms;
    ensure(rest->members_changes == slot->facts->members_changes);
    rest->members[member->place].end_ms = since(base_of(c, rest), end_ms);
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
    if (watch(c, rest)) {
        return;
    }
    if (c->live.seated >= LIMIT_SLICE_MEMBERS) {
        deadline_set(&c->deadlines, deadline, c->now_ms + 1);
    } else {
        live_of(c, rest->slot); /* the seat's session ends within this tick */
    }
}

/* ---- The beginning ---- */

/* Whether the group is of the kind that rests. One above LIMIT_SLICE_MEMBERS would take too long to
 * get its seats back. The members' places must have no gaps, since they index rest.members. */
static bool is_stable(const struct live_group *live)
{
    const struct group *group = live->slot->facts;
    int32_t count = group->members_count;
    return group->consumer == NULL && live_phase(live->slot) == GROUP_STABLE &&
           count <= LIMIT_SLICE_MEMBERS && group->members[count - 1]->place == (uint32_t)count - 1;
}

static bool is_calm(const struct coordinator *c, const struct seat *seat)
{
    return seat->kind == SEAT_MEMBER && seat->join == NULL && seat->sync == NULL &&
           seat->has_synced && !seat->is_unheard && !seat->is_replaced && seat->share == NULL &&
           seat->removal == CAUSE_NONE && deadline_at_ms(&c->deadlines, &seat->session) > c->now_ms;
}

/* Whether the live group knows nothing that a rest would lose. */
static bool may_rest(const struct coordinator *c, const struct live_group *live)
{
    bool may = live_is_quiet(live) && !live->is_dirty && !deadline_is_set(&live->retry) &&
               live->brake == NULL && live->cause == CAUSE_NONE && live->leavers == NULL &&
               !c->is_stopping;
    for (const struct seat *seat = live->seats; may && seat != NULL; seat = seat->next) {
        may = is_calm(c, seat);
    }
    return may;
}

static void begin(struct coordinator *c, struct live_group *live)
{
    struct group_slot *slot = live->slot;
    size_t count = (size_t)slot->facts->members_count;
    bool has_bearers = access_is_on(&c->access);
    size_t each = sizeof(struct rest_member) + (has_bearers ? sizeof(struct principal *) : 0);
    struct rest *rest = memory_new(sizeof *rest + count * each);
    rest->has_bearers = has_bearers;
    rest->count = (uint16_t)count;
    rest->slot = slot;
    rest->base_ms = c->now_ms - c->deadlines.shifted_ms;
    rest->changer = live->changer;
    rest->is_second_round = live->is_second_round;
    rest->members_changes = slot->facts->members_changes;
    for (struct seat *seat = live->seats; seat != NULL; seat = seat->next) {
        uint32_t place = seat_member(seat)->place;
        if (has_bearers) {
            bearers_of(rest)[place] = seat->bearer;
            seat->bearer = NULL;
        }
        int64_t end_ms = deadline_at_ms(&c->deadlines, &seat->session);
        rest->members[place] = (struct rest_member){since(c->now_ms, end_ms), seat->joined_s};
        seat->joined_from = 0; /* the member is not leaving, so the brake must not count it */
    }
    live_free(c, live);
    c->live.rests = memory_grow(c->live.rests, c->live.rests_count, sizeof *c->live.rests);
    c->live.rests[c->live.rests_count++] = rest;
    slot->rest = (uint32_t)c->live.rests_count;
    c->live.seated += (int64_t)count;
    deadline_init(&rest->look, look_due);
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
    struct seat *seat = live->seats;
    for (int32_t i = 0; i < group->members_count; i++, seat = seat->next) {
        const struct rest_member *member = &rest->members[i];
        seat->is_unheard = false;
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
        ensure(group->consumer == NULL && group_phase(group) == GROUP_STABLE);
        ensure(group->pending_count == 0 && group->members_changes == rest->members_changes);
        ensure(deadline_is_set(&rest->look));
    }
}
