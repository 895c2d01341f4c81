/* Recognizes the Kafka groups that are ledgers (server/gateway/offsets/ledger.h). */
#ifndef SERVER_CORE_STATE_LEDGER_PREFIX_H
#define SERVER_CORE_STATE_LEDGER_PREFIX_H

#include "rpc/base/span.h"

/* Java's String.hashCode() of this prefix is 0, so a ledger has the hash of its group. Kafka then
 * keeps both in the same partition of __consumer_offsets, which the client has added to its
 * transaction. [replicated] */
#define LEDGER_PREFIX SPAN_LITERAL("__roster-ledger-azpasza.")

/* Such a group is not listed, and must not be imported: the mirror would write to a ledger. */
static inline bool ledger_is_name(struct span name)
{
    return name.len >= LEDGER_PREFIX.len &&
           span_equal(span_of(name.data, LEDGER_PREFIX.len), LEDGER_PREFIX);
}

#endif
