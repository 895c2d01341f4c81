/* Stores the time and text of a worker's offset as Kafka offset metadata: "ts=TIME TEXT", or the
 * text alone. Kafka clients can read it, and the admin API computes a time lag from it. */
#ifndef SERVER_CORE_STATE_OFFSETS_OFFSET_METADATA_H
#define SERVER_CORE_STATE_OFFSETS_OFFSET_METADATA_H

#include "rpc/base/arena.h"
#include "rpc/base/span.h"

/* Precedes a text that has no time, but itself begins with "ts=TIME" or with this prefix.
 * [replicated] */
#define OFFSET_METADATA_NO_TIME "ts=- "

struct offset_metadata {
    int64_t time_ms; /* Unix time; -1: none */
    struct span text;
};

/* The result is in [arena], or borrows from [text]. */
struct span offset_metadata_encode(struct arena *arena, int64_t time_ms, struct span text);
/* The text borrows from [metadata]. */
struct offset_metadata offset_metadata_decode(struct span metadata);

#endif
