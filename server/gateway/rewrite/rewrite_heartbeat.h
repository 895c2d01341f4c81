/* ConsumerGroupHeartbeat (KIP-848) of Kafka's groups, at an endpoint: R32 (moves).
 *
 * While a group is leaving Kafka, its heartbeats still renew the sessions there, but each response
 * gets an empty assignment. The client revokes its partitions, commits, and reports that it owns
 * none. From then on its heartbeats reach Kafka with the client id HEARTBEAT_RELEASED_CLIENT_ID.
 * Whichever node leads can see that in Kafka's description of the group, and removes the members
 * once all have this id, except those to which Kafka has assigned nothing.
 *
 * Kafka knows nothing of the revocation, so after a cancelled move it does not resend the
 * assignment by itself. It does so in response to a full heartbeat, one with all fields, which a
 * client sends after any error. The endpoint therefore returns one retriable error. It does the
 * same on a new connection that does not begin with a full heartbeat, since the member's previous
 * connection may have revoked its partitions.
 *
 * Only groups that are leaving or have had a move cancelled get that error
 * (group_routes_was_leaving_kafka()). While its
 * assignment callback runs, a client lists the partitions from before, and Kafka would take those
 * that it already uses for released. */
#ifndef SERVER_GATEWAY_REWRITE_REWRITE_HEARTBEAT_H
#define SERVER_GATEWAY_REWRITE_REWRITE_HEARTBEAT_H

#include <stdint.h>

#include "rpc/base/span.h"

#define HEARTBEAT_RELEASED_CLIENT_ID SPAN_LITERAL("released-for-roster-move")

/* What the client last reported to own. It omits the list while that is unchanged. */
enum heartbeat_report {
    HEARTBEAT_REPORT_UNKNOWN,
    HEARTBEAT_REPORT_REQUESTED, /* unknown, and the endpoint has asked for a full heartbeat */
    HEARTBEAT_REPORT_SOME,
    /* Nothing, before the move. It may be taking partitions that Kafka has assigned since. */
    HEARTBEAT_REPORT_NONE,
    HEARTBEAT_REPORT_RELEASED, /* nothing, during the move */
};

/* What an endpoint remembers of the member on one client connection. Zero it for a new one. */
struct heartbeat_state {
    uint64_t member_key; /* a hash of the group id and the member id */
    enum heartbeat_report report;
    bool follows_kafka; /* the client has Kafka's assignment, or is about to request it */
};

#endif
