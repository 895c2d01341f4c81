/* A group's ledger: a second group at Kafka, which gets the offsets of its transactions as well.
 * Nothing else is ever written there, and nothing is deleted. So however late a write of the mirror
 * arrives, the ledger still says how each transaction has ended: R30 (transactions).
 *
 * An abort brings back the ledger's last offset, which may be older than a reset in Roster, or from
 * an earlier stay of the group. So the metadata of each offset begins with the series of its row
 * (facts/offsets.h), and an offset of another series counts as none. */
#ifndef SERVER_GATEWAY_OFFSETS_LEDGER_H
#define SERVER_GATEWAY_OFFSETS_LEDGER_H

#include "rpc/arena.h"
#include "rpc/limits.h"
#include "server/core/facts/offsets.h"
#include "server/core/records/record.h"

enum {
    LEDGER_SEAL_BYTES = OFFSET_SERIES_BITS / 4,
    /* With its seal, a client's metadata must still be a string: OFFSET_METADATA_TOO_LARGE. */
    LEDGER_METADATA_BYTES = RPC_STRING_BYTES_MAX - LEDGER_SEAL_BYTES
};

struct span ledger_name(struct arena *arena, struct span group);
/* No group with such a name may move in, since the mirror would write to a ledger. */
bool ledger_is_name(struct span name);

/* The metadata as the ledger gets it. */
struct span ledger_seal(struct arena *arena, uint64_t series, struct span metadata);
/* Makes a ledger's offset what the client has committed, or -1 if it is not of [series]. */
void ledger_unseal(struct record_offset *offset, uint64_t series);

#endif
