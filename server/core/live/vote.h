/* The members of a classic group choose its protocol. Each votes for the first of its protocols
 * that all support; between equal numbers of votes the first member's order decides.
 *
 * What all support is known only at the end. So each member leaves a short ballot with its order,
 * and nobody has to look at it twice. A vote points to no member, so it may take several inputs. */
#ifndef SERVER_CORE_VOTE_H
#define SERVER_CORE_VOTE_H

#include "server/core/live/protocol_set.h"

enum { VOTE_BALLOT_BYTES = LIMIT_PROTOCOLS };

struct vote {
    struct protocol_set set; /* the protocols of the first member */
    uint32_t common;         /* a bit for each place of it that all support so far */
    int32_t count;
    uint8_t *ballots; /* set.count bytes each: places, in the member's order */
};

/* [ballots] is the caller's, and has VOTE_BALLOT_BYTES for each member that may vote. */
void vote_init(struct vote *vote, uint8_t *ballots);
void vote_cast(struct vote *vote, const struct seat_view *view);
/* Returns the name of the chosen protocol, which borrows from the view of any one who has voted.
 * SPAN_NULL: they have none in common. */
struct span vote_result(const struct vote *vote, const struct seat_view *voter);
/* A whole vote at once. */
struct span vote_among(struct coordinator *c, const struct seat_view *views, int32_t count);

#endif
