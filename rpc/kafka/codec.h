/* Decodes and encodes messages by walking their tables (kafka/schema.h).
 *
 * The tables limit the depth of nesting. The bytes that have arrived, kafka/limits.h and the arena
 * limit the sizes. Decoding and encoding a heartbeat allocates no heap memory, once the buffer has
 * grown to its size. */
#ifndef RPC_KAFKA_CODEC_H
#define RPC_KAFKA_CODEC_H

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/base/reader.h"
#include "rpc/kafka/limits.h"
#include "rpc/kafka/schema.h"

/* After any error the caller closes the connection, as Kafka does, since there is no general error
 * response. The only exception is ApiVersions in a version that is not served (kafka/frame.h). */
enum codec_error {
    CODEC_OK,
    CODEC_UNKNOWN_API,
    CODEC_UNSUPPORTED_VERSION,
    CODEC_MALFORMED, /* the message is cut off or has an invalid value */
    CODEC_LIMIT,     /* the message is larger than kafka/limits.h or the arena allows */
};

/* The error's name for the log; never NULL. */
const char *codec_error_name(enum codec_error error);

/* Reads one message into [out], a struct of schema->size bytes. Strings and bytes borrow from the
 * reader's bytes; arrays live in the arena. A field that the version does not have gets its
 * default. Bytes behind the message stay in the reader; Kafka ignores them. After an error [out]
 * must not be used. */
enum codec_error codec_decode(const struct kafka_schema *schema,
                              int version,
                              struct reader *reader,
                              struct arena *arena,
                              void *out);

/* Does the same without the limits on the number of elements, for records and snapshots. A node
 * must be able to read whatever a leader has written. */
enum codec_error codec_decode_trusted(const struct kafka_schema *schema,
                                      int version,
                                      struct reader *reader,
                                      struct arena *arena,
                                      void *out);

/* Appends one message. The schema must have this version. Fields that the version does not have are
 * left out. If the version does not allow null, an empty value is written instead. Strings must not
 * be longer than RPC_STRING_BYTES_MAX. */
void codec_encode(const struct kafka_schema *schema, int version, const void *in, struct buf *buf);

/* Sets every field of [out] to its default. A new response starts like this. Elements of arrays are
 * structs with schemas of their own: <type>_schema(). */
void codec_set_defaults(const struct kafka_schema *schema, void *out);

/* Makes an array of [count] structs in [arena]; all fields have their defaults. */
void *codec_new(struct arena *arena, const struct kafka_schema *schema, int32_t count);

/* ---- Variants for large messages, which may yield (base/yield.h) ---- */

enum codec_error codec_decode_yielding(const struct kafka_schema *schema,
                                       int version,
                                       struct reader *reader,
                                       struct arena *arena,
                                       void *out,
                                       struct yield *yield);
/* For responses of a configured upstream broker: only the arena limits the element count. */
enum codec_error codec_decode_large(const struct kafka_schema *schema,
                                    int version,
                                    struct reader *reader,
                                    struct arena *arena,
                                    void *out,
                                    struct yield *yield);
/* Returns the first nonzero error_code in the message, at any depth, or 0. */
int16_t codec_encode_yielding(const struct kafka_schema *schema,
                              int version,
                              const void *in,
                              struct buf *buf,
                              struct yield *yield);
void *codec_new_yielding(struct arena *arena,
                         const struct kafka_schema *schema,
                         int32_t count,
                         struct yield *yield);

#endif
