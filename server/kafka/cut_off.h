/* Sends Kafka's clients away from a node that is cut off from its peers: R20 (follower responses).
 *
 * Most clients ask for the leader on a connection that they already have, and stay there for as
 * long as they get responses, even errors. They would never learn that the others have a leader.
 *
 * A node counts as cut off if it has had no leader for longer than an election takes, and a member
 * does not respond to it. It cannot tell this from a lost majority, where leaving helps no client.
 * Both measures below must therefore be cheap to repeat for hours. */
#ifndef SERVER_KAFKA_CUT_OFF_H
#define SERVER_KAFKA_CUT_OFF_H

#include <stdint.h>

#include "server/driver/driver.h"

/* Returns the node that FindCoordinator names, or 0 unless this node is cut off. If there is a
 * leader, it is among the members that do not respond. These take turns, and a wrong one makes the
 * client ask again.
 *
 * Closing the connection would not do. Some clients always return to their first address, and at a
 * gateway the connection also carries records. */
uint64_t cut_off_possible_leader(const struct driver *driver);

/* Whether to close a connection instead of responding with stale metadata, so that the client picks
 * a node anew. [accepted_ms] is when it was accepted, by the loop's clock.
 *
 * A new connection is kept for a quarter of the time without a leader, and at most ten seconds. So
 * a client that comes back gets its response, and an outage causes no storm of connections. */
bool cut_off_closes_connection(const struct driver *driver, int64_t accepted_ms);

#endif
