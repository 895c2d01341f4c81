#include "server/core/live/seating.h"

bool seating_is_large(const struct group *group)
{
    return group->members_count > LIMIT_SLICE_MEMBERS;
}

/* Of several groups, one gets its slice in a tick. */
static void slice_due(void *ctx, struct deadline *deadline)
{
    struct coordinator *c = ctx;
    struct live_group *live = container_of(deadline, struct live_group, pause);
    deadline_set(&c->deadlines, deadline, c->now_ms + 1);
    if (c->live.seated >= LIMIT_SLICE_SEATS) {
        return;
    }
    c->live.seated += LIMIT_SLICE_SEATS;
    if (live_add_seats(c, live, LIMIT_SLICE_SEATS)) {
        live_of(c, live->slot);
    }
}

struct live_group *seating_begin(struct coordinator *c, struct group_slot *slot)
{
    struct live_group *live = live_begin(c, slot);
    if (!deadline_is_set(&live->pause)) {
        live->pause.fire = slice_due;
        deadline_set(&c->deadlines, &live->pause, c->now_ms);
    }
    return live;
}

void seating_clear(struct coordinator *c, int32_t most)
{
    for (int32_t i = 0; c->live.left != NULL && i < most; i++) {
        struct live_group *live = c->live.left;
        c->live.left = live->next;
        *live->seats_last = c->live.seats_left;
        c->live.seats_left = live->seats;
        live_discard(c, live);
    }
    for (int32_t i = 0; c->live.seats_left != NULL && i < most; i++) {
        struct seat *seat = c->live.seats_left;
        c->live.seats_left = seat->next;
        seat_discard(c, seat);
    }
}
