/* Sends a GroupPolicy request that this node has authorized to the leader. Kafka clients alter a
 * group's settings at any broker, and do not follow a redirect.
 *
 * Such requests are rare, so each has its own channel (raftlog/channel.h), with one message in each
 * direction. A request is sent once, and never forwarded again. */
#ifndef SERVER_DRIVER_POLICY_FORWARD_H
#define SERVER_DRIVER_POLICY_FORWARD_H

#include "raftlog/channel.h"
#include "rpc/base/reader.h"
#include "server/driver/driver.h"

/* The first byte of the request. It differs from every type in http/envelope.h. */
enum { POLICY_FORWARD_TYPE = 0x80 };

/* Like driver_request(), on any node. [req] has a principal. Its answered() gets NULL if the leader
 * has not responded in time; the outcome is then unknown. */
void policy_forward_request(struct driver *driver, struct request *req);

/* ---- On the leader ---- */

struct forwarded_policy;

/* Runs the request in [message], and responds on [channel]. Returns NULL if it is malformed. */
struct forwarded_policy *policy_forward_serve(struct driver *driver,
                                              struct raftlog_channel *channel,
                                              struct span message);
/* Call when the channel has closed. Accepts NULL. */
void policy_forward_release(struct forwarded_policy *served);

#endif
