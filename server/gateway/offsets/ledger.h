/* A group's ledger is a second group in Kafka that receives a copy of its transactional commits.
 * Nothing else is written to it and nothing is deleted, so it shows each transaction's outcome even
 * if a delayed mirror write overwrites the real group: R30 (transactions).
 *
 * An abort exposes the ledger's previous offset, which may predate a reset or the last import.
 * Each offset's metadata is therefore tagged with its row's series (offset_row_series()), and
 * offsets of another series are ignored. */
#ifndef SERVER_GATEWAY_OFFSETS_LEDGER_H
#define SERVER_GATEWAY_OFFSETS_LEDGER_H

#include "rpc/base/arena.h"
#include "rpc/kafka/limits.h"
#include "server/core/state/ledger_prefix.h"
#include "server/core/state/offsets/offsets.h"
#include "server/core/state/records/record.h"

enum {
    LEDGER_TAG_BYTES = OFFSET_SERIES_BITS / 4,
    /* Tag and metadata must fit in a protocol string; otherwise OFFSET_METADATA_TOO_LARGE. */
    LEDGER_METADATA_BYTES = RPC_STRING_BYTES_MAX - LEDGER_TAG_BYTES
};

struct span ledger_name(struct arena *arena, struct span group);

/* Returns [metadata] prefixed with the tag of [series], allocated in [arena]. */
struct span ledger_tag(struct arena *arena, uint64_t series, struct span metadata);
/* Strips the tag, or sets the offset to -1 if it belongs to another series. */
void ledger_untag(struct record_offset *offset, uint64_t series);

#endif
