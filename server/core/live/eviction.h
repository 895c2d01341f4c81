/* A node that leads no more, or is about to end, sends the calls that wait to the next leader.
 * There may be 100,000 of them, or as many live groups, so each turn does a slice.
 *
 * A pass over the live groups moves their calls to c->evicted, and c->live.evicting is where it
 * goes on. The calls of dropped proposals go there, too, and anybody may add others. Ticks answer
 * them in order, by reply_deposed(). A node that still leads spares the calls that a decision in
 * flight is about. */
#ifndef SERVER_CORE_EVICTION_H
#define SERVER_CORE_EVICTION_H

#include "server/core/live/live.h"

/* Whether eviction_slice() has something to do. */
bool eviction_is_due(const struct coordinator *c);
/* Answers up to LIMIT_SLICE_EVICTED calls. A follower also goes on with its backlog.h. */
void eviction_slice(struct coordinator *c);

/* For the turn of a group, while the node ends: evicts its calls, now or by the pass. */
void eviction_of_group(struct coordinator *c, struct live_group *live);
/* A void group cannot wait for the pass: evicts all its calls now. */
void eviction_before_free(struct coordinator *c, struct live_group *live);

#endif
