/* Kafka's messages as tables. The rows of kafka/messages/<api>.def are used twice: this header
 * makes C structs of them (kafka/schema_structs.h), and kafka/schema.c makes the descriptors by
 * which kafka/codec.h decodes and encodes (kafka/schema_tables.h). So structs and descriptors
 * always fit together. A row means in the C struct:
 *
 *   MESSAGE(name)                        struct name; kafka/api.def has its versions
 *   STRUCT(name)                         struct name, an element or a part of a message
 *   FIELD(kind, name, ...)               a scalar, struct span or struct uuid
 *   ARRAY(type, name, ...)               struct type *name; int32_t name_count  (-1: null)
 *   LIST(kind, name, ...)                the same with scalars, spans or uuids as elements
 *   NESTED(type, name, ...)              struct type name
 *   OPTIONAL(type, name, ...)            struct type *name, NULL: null
 *   TAGGED_FIELD, _ARRAY, _NESTED        a tagged field; its number follows the name. Tagged fields
 *                                        come last in their struct, by ascending number.
 *
 * The columns after the name are: the first and the last version that has the field, the first
 * version in which it may be null (or NEVER), and its default value. */
#ifndef RPC_KAFKA_SCHEMA_H
#define RPC_KAFKA_SCHEMA_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"
#include "rpc/kafka/uuid.h"

enum kafka_kind {
    KIND_bool,
    KIND_i8,
    KIND_i16,
    KIND_u16,
    KIND_i32,
    KIND_i64,
    KIND_f64,     /* IEEE 754 */
    KIND_uvarint, /* LEB128, at most 64 bits; only in our own records */
    KIND_varint,  /* the same in zig-zag form */
    KIND_uuid,
    KIND_string,  /* any bytes: Roster does not check that they are UTF-8 */
    KIND_bytes,   /* opaque, 32-bit length */
    KIND_records, /* encoded like bytes */
    KIND_array,   /* of structs */
    KIND_list,    /* of one of the kinds above */
    KIND_nested,
    KIND_optional,
};

struct kafka_schema;

struct kafka_field {
    uint8_t kind;      /* enum kafka_kind */
    uint8_t item_kind; /* KIND_list: the kind of its elements */
    int8_t since;      /* the first version that has the field */
    int8_t until;      /* the last one */
    int8_t nullable_since;
    int8_t tag;            /* number of a tagged field; -1 for others */
    uint16_t offset;       /* of the member in its struct */
    uint16_t count_offset; /* of the member that has the count of an array or list */
    int64_t initial;       /* the default; for spans and arrays -1 if that is null */
    const struct kafka_schema *(*element)(void); /* the struct of an array, nested or optional */
    const char *name;
};

struct kafka_schema {
    const char *name;
    const struct kafka_field *fields; /* tagged fields come last */
    size_t size;                      /* of the struct */
    uint8_t field_count;
    int8_t min_version; /* a message's versions; other structs have 0 and 127 */
    int8_t max_version;
    int8_t flexible_since;
};

/* The C type of each kind. */
#define KIND_TYPE_bool bool
#define KIND_TYPE_i8 int8_t
#define KIND_TYPE_i16 int16_t
#define KIND_TYPE_u16 uint16_t
#define KIND_TYPE_i32 int32_t
#define KIND_TYPE_i64 int64_t
#define KIND_TYPE_f64 double
#define KIND_TYPE_uvarint uint64_t
#define KIND_TYPE_varint int64_t
#define KIND_TYPE_uuid struct uuid
#define KIND_TYPE_string struct span
#define KIND_TYPE_bytes struct span
#define KIND_TYPE_records struct span

#define SCHEMA_ROWS "rpc/kafka/messages/all.def"
#include "rpc/kafka/schema_structs.h"

#endif
