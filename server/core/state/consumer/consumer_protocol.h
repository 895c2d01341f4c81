/* Encodes and decodes the subscriptions and assignments that classic members of protocol type
 * "consumer" exchange in JoinGroup and SyncGroup; see "Embedded consumer protocol" in protocol.md.
 * Each is a version followed by a struct of rpc/kafka/messages/consumer_protocol.def. */
#ifndef SERVER_CORE_STATE_CONSUMER_CONSUMER_PROTOCOL_H
#define SERVER_CORE_STATE_CONSUMER_CONSUMER_PROTOCOL_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "rpc/kafka/api.h"

/* Falls back to version 0, because some clients omit the fields of the version they announce.
 * Returns false if that fails too. The result borrows from [bytes]; arrays are in [arena]. */
bool consumer_protocol_read_subscription(struct span bytes,
                                         struct arena *arena,
                                         struct consumer_protocol_subscription *subscription);
/* The same, but it may yield (rpc/base/yield.h), so [bytes] must not point into the state. */
bool consumer_protocol_read_subscription_yielding(
    struct span bytes,
    struct arena *arena,
    struct consumer_protocol_subscription *subscription,
    struct yield *yield);

/* The version of a subscription or an assignment; 0 if there are no bytes. */
int16_t consumer_protocol_version(struct span bytes);

/* Returns false if [bytes] is malformed. Empty or null bytes are an empty assignment. */
bool consumer_protocol_read_assignment(struct span bytes,
                                       struct arena *arena,
                                       struct consumer_protocol_assignment *assignment);

void consumer_protocol_write_assignment(struct buf *out,
                                        int16_t version,
                                        const struct consumer_protocol_assignment *assignment);

/* Whether a protocol name is a client library's built-in assignor, which the server can replace.
 * The user data in its assignments only serves stickiness, and may be dropped. Apply depends on the
 * names, so another one needs a feature level. */
bool consumer_protocol_is_builtin(struct span name);

#endif
