/* The gateway's requests from a follower to the leader. Kafka clients alter a group's settings and
 * delete topics at any broker, and do not follow a redirect. Notices can also go to a follower.
 *
 * Such requests are rare, so each has its own channel (raftlog/channel.h), with at most one message
 * in each direction. A request is sent once, and never forwarded again. */
#ifndef SERVER_DRIVER_LEADER_CALL_H
#define SERVER_DRIVER_LEADER_CALL_H

#include "raftlog/channel.h"
#include "rpc/base/reader.h"
#include "server/driver/driver.h"

/* The first byte of every request. It differs from every type in http/forward/envelope.h. */
enum { LEADER_CALL_TYPE = 0x80 };

/* Like driver_request() on any node, for a GroupPolicy request that this node has authorized. [req]
 * has a principal. Its responded() gets NULL if the leader has not responded in time; the outcome
 * is then unknown. */
void leader_call_policy(struct driver *driver, struct request *req);

enum notice_kind { NOTICE_TOPICS_DELETED, NOTICE_ACTIVITY_QUERY, NOTICE_ACTIVITY_RESULT };
/* Sends [bytes] to the notice() of [node_id], if that is another node. Best effort. */
void leader_call_notice(const struct driver *driver,
                        uint64_t node_id,
                        enum notice_kind kind,
                        struct span bytes);

/* ---- On the receiver ---- */

struct leader_call_targets {
    struct driver *driver;
    void (*notice)(void *ctx, enum notice_kind kind, struct span bytes);
    void *ctx;
};

struct served_call;

/* Runs the request in [message], and responds on [channel]. Returns NULL if it is malformed or has
 * no response; the caller then closes the channel. */
struct served_call *leader_call_serve(const struct leader_call_targets *targets,
                                      struct raftlog_channel *channel,
                                      struct span message);
/* Call when the channel has closed. Accepts NULL. */
void leader_call_release(struct served_call *served);

#endif
