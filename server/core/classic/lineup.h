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

/* A lineup that goes to the log chunk by chunk, over several inputs: R8 (large decisions). It
 * points to seats and their JoinGroups, so live_forget_lineup() ends it when one of them goes. */
struct lineup_writer {
    int32_t generation;
    int32_t leader; /* an index of [seats] */
    int32_t written;
    int32_t count;
    struct span protocol_name; /* its bytes stand behind the seats */
    struct seat *seats[];
};

/* The lineup must have a leader. The caller frees the result with free(). */
struct lineup_writer *lineup_writer_new(const struct lineup *lineup,
                                        int32_t generation,
                                        struct span protocol_name);
/* Returns the next members for a record, as many as fit into a chunk. They are valid during this
 * input. */
struct record_member *lineup_write(struct coordinator *c,
                                   struct lineup_writer *writer,
                                   int32_t *count);

#endif
