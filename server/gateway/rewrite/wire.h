/* A cursor that reads and writes Kafka protocol primitives, for messages that are too large to
 * decode or have no schema in rpc/. Malformed input puts the reader in its failed state. */
#ifndef SERVER_GATEWAY_REWRITE_WIRE_H
#define SERVER_GATEWAY_REWRITE_WIRE_H

#include "rpc/base/buf.h"
#include "rpc/base/reader.h"
#include "rpc/base/yield.h"

struct wire {
    struct reader reader;
    int16_t version;
    bool is_flexible;
    struct yield *yield;
};

/* Reads the length of a non-null array. Fails above [limit] or the number of remaining bytes. */
int32_t wire_read_count(struct wire *wire, int32_t limit);
void wire_write_count(const struct wire *wire, int32_t count, struct buf *out);
struct span wire_read_string(struct wire *wire);
void wire_write_string(const struct wire *wire, struct span text, struct buf *out);

/* Copies what was read since [from]. With [out] NULL it does nothing. */
void wire_copy_since(const struct wire *wire, const uint8_t *from, struct buf *out);
/* The same, then skips the struct's tagged fields and writes an empty set. */
void wire_end_struct(struct wire *wire, const uint8_t *from, struct buf *out);
/* Skips the tagged fields that end a struct in flexible versions. */
void wire_read_end(struct wire *wire);
/* Writes an empty set of tagged fields in flexible versions. */
void wire_write_end(const struct wire *wire, struct buf *out);

#endif
