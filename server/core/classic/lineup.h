/* Who is in the next generation of a classic group, in its order. */
#ifndef SERVER_CORE_LINEUP_H
#define SERVER_CORE_LINEUP_H

#include "server/core/live/live.h"
#include "server/core/live/seat_view.h"

struct lineup {
    struct seat_view *views;
    int32_t count;
    int32_t leader; /* an index of [views]; -1: nobody has joined who could lead */
};

/* Whether a client stays: it has joined, or it is a static member (KIP-345), which may be away. */
bool lineup_keeps(const struct seat_view *view);
/* Lists the clients that stay. The group keeps its leader if that member has joined again.
 * Otherwise the first client in the list that has joined becomes the leader. */
struct lineup lineup_make(struct coordinator *c, const struct live_group *live);

/* Writes the members into the record of their generation. What does not fit into one log entry is
 * proposed ahead of it, in chunks (R8, large decisions). */
void lineup_write(struct coordinator *c,
                  struct live_group *live,
                  const struct lineup *lineup,
                  struct record_generation *record);

#endif
