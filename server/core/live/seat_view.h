/* A view shows the protocols and timeouts that count for a seat: those of its parked JoinGroup, or
 * those in the facts if no JoinGroup is parked. Views borrow from both. */
#ifndef SERVER_CORE_SEAT_VIEW_H
#define SERVER_CORE_SEAT_VIEW_H

#include "server/core/live/live.h"

struct seat_view {
    struct span instance_id;
    const struct join_group_request *request; /* of the parked JoinGroup; NULL: none */
    const struct member *member;              /* the facts; NULL: it is no member yet */
    struct seat *seat;                        /* may be NULL for a member */
};

/* [seat] or [member] may be NULL. */
struct seat_view seat_view(struct seat *seat, const struct member *member);
/* The member id. It borrows from the seat, or is in the arena. */
struct span seat_view_id(const struct seat_view *view, struct arena *arena);
/* Views of all members in their order, then of the candidates in the order of their joins. They
 * live until the end of this input. */
struct seat_view *seat_views(struct coordinator *c, const struct live_group *live, int32_t *count);
/* The longest rebalance timeout among them. */
int32_t seat_views_timeout_ms(const struct seat_view *views, int32_t count);

/* For a loop that is at views[at]: asks the processor for the protocols of the next ones. */
void seat_views_expect(const struct seat_view *views, int32_t count, int32_t at);
/* The protocols, in the order of preference. */
int32_t seat_view_protocols(const struct seat_view *view);
struct span seat_view_name(const struct seat_view *view, int32_t i);
struct span seat_view_metadata(const struct seat_view *view, int32_t i);
/* The metadata of the protocol of this name; empty where the client does not support it. */
struct span seat_view_metadata_of(const struct seat_view *view, struct span name);

#endif
