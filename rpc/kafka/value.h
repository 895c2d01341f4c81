/* Reads and writes the members of a decoded struct by their descriptors. kafka/codec_decode.c,
 * kafka/codec_encode.c and other code that walks schemas use this. [in] and [out] are the struct.
 */
#ifndef RPC_KAFKA_VALUE_H
#define RPC_KAFKA_VALUE_H

#include "rpc/kafka/schema.h"

/* The size of the member in bytes. Scalars without varints, and uuids, take as many on the wire.
 * Returns 0 for kinds that a list cannot have. */
static inline size_t value_size(enum kafka_kind kind)
{
    static const uint8_t sizes[KIND_optional + 1] = {
        [KIND_bool] = sizeof(bool),
        [KIND_i8] = 1,
        [KIND_i16] = 2,
        [KIND_u16] = 2,
        [KIND_i32] = 4,
        [KIND_i64] = 8,
        [KIND_f64] = 8,
        [KIND_uvarint] = 8,
        [KIND_varint] = 8,
        [KIND_uuid] = sizeof(struct uuid),
        [KIND_string] = sizeof(struct span),
        [KIND_bytes] = sizeof(struct span),
        [KIND_records] = sizeof(struct span),
    };
    return sizes[kind];
}

static inline bool value_is_span(enum kafka_kind kind)
{
    return kind == KIND_string || kind == KIND_bytes || kind == KIND_records;
}

static inline bool value_is_varint(enum kafka_kind kind)
{
    return kind == KIND_uvarint || kind == KIND_varint;
}

static inline bool value_is_on_wire(const struct kafka_field *field, int version)
{
    return version >= field->since && version <= field->until;
}

/* Whether the struct has only unsigned varints in this version, one behind the other in memory.
 * Records have arrays of 100,000 such structs, which are read and written in a plain loop. */
static inline bool value_is_numbers(const struct kafka_schema *schema, int version)
{
    for (unsigned i = 0; i < schema->field_count; i++) {
        const struct kafka_field *field = &schema->fields[i];
        if (field->kind != KIND_uvarint || field->tag >= 0) {
            return false;
        }
        if (!value_is_on_wire(field, version) || field->offset != i * sizeof(uint64_t)) {
            return false;
        }
    }
    return schema->size == schema->field_count * sizeof(uint64_t);
}

/* The count of an array or list; -1 means null. */
static inline int32_t *value_count(const struct kafka_field *field, uint8_t *out)
{
    return (int32_t *)(void *)(out + field->count_offset);
}

static inline int32_t value_get_count(const struct kafka_field *field, const uint8_t *in)
{
    return *(const int32_t *)(const void *)(in + field->count_offset);
}

/* The pointer of an array, list or optional struct. */
static inline const uint8_t *value_pointer(const struct kafka_field *field, const uint8_t *in)
{
    return *(const uint8_t *const *)(const void *)(in + field->offset);
}

/* Write and read the scalar at [at], which is the member itself. A double is its 64 bits. */
void value_store(enum kafka_kind kind, uint8_t *at, int64_t value);
int64_t value_load(enum kafka_kind kind, const uint8_t *at);

/* Sets the member to its default, or compares it with that. */
void value_set_default(const struct kafka_field *field, uint8_t *out);
bool value_is_default(const struct kafka_field *field, const uint8_t *in);

#endif
