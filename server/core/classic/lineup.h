/* Who is in the next generation of a classic group, in its order, who leads it, and which protocol
 * it has. The lineup goes to the log chunk by chunk, over several inputs: R8 (large decisions).
 * Each input looks only at the clients of its chunk.
 *
 * A lineup points to seats and their JoinGroups, so live_forget_lineup() ends it when one of them
 * goes. */
#ifndef SERVER_CORE_LINEUP_H
#define SERVER_CORE_LINEUP_H

#include "server/core/live/live.h"
#include "server/core/live/vote.h"

/* The first client of the highest rank leads the generation. */
enum lineup_rank { LINEUP_ABSENT, LINEUP_DISTRUSTED, LINEUP_JOINED, LINEUP_LAST_LEADER };

struct lineup {
    int32_t generation;
    bool is_large;
    bool is_complete;      /* all who stay are written */
    struct seat_walk walk; /* up to the last one that is written */
    struct seat *leader;   /* among those so far */
    enum lineup_rank rank; /* its rank */
    struct vote vote;
    uint8_t ballots[];
};

/* Whether a client stays: it has joined, or it is a static member (KIP-345), which may be away. */
bool lineup_keeps(const struct seat_view *view);

/* At least one client must have joined. The caller frees the result with free(). */
struct lineup *lineup_new(const struct live_group *live);
/* Returns the next members of live->lineup for a record, as many as fit into a chunk. They are
 * valid during this input. */
struct record_member *lineup_write(struct coordinator *c, struct live_group *live, int32_t *count);
/* The lineup must be complete. The name borrows from the leader's JoinGroup. */
struct span lineup_protocol(const struct lineup *lineup);

#endif
