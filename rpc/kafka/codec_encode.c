/* Encodes messages. This program has made the structs, so a wrong value is a bug and aborts. */
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/limits.h"
#include "rpc/kafka/value.h"

enum { COPY_BYTES = 64 << 10 }; /* copy_again() may yield after this many bytes */

/* The last array that was written, if all its elements took the same number of bytes. */
struct written {
    const uint8_t *items; /* NULL: there is none */
    const struct kafka_schema *element;
    int32_t count;
    size_t at; /* where its first element is in the buffer */
    size_t element_bytes;
};

struct encoder {
    struct buf *buf;
    struct yield *yield;
    int version;
    bool is_flexible;
    int16_t error;
    struct written last;
};

static void encode_fields(struct encoder *e, const struct kafka_schema *schema, const uint8_t *in);

/* Writes the count or length of a value of [kind]. [n] is -1 for null. */
static void put_length(struct encoder *e,
                       const struct kafka_field *f,
                       enum kafka_kind kind,
                       int64_t n)
{
    if (n < 0 && e->version < f->nullable_since) {
        n = 0;
    }
    if (e->is_flexible) {
        buf_put_uvarint(e->buf, (uint64_t)(n + 1));
    } else if (kind == KIND_string) {
        buf_put_be16(e->buf, (uint16_t)n);
    } else {
        buf_put_be32(e->buf, (uint32_t)n);
    }
}

static void encode_span(struct encoder *e,
                        const struct kafka_field *f,
                        enum kafka_kind kind,
                        const struct span *in)
{
    ensure(in->len <= (kind == KIND_string ? RPC_STRING_BYTES_MAX : INT32_MAX));
    put_length(e, f, kind, span_is_null(*in) ? -1 : (int64_t)in->len);
    buf_append(e->buf, in->data, in->len);
    yield_step(e->yield, in->len);
}

static void record_first_error(struct encoder *e, const struct kafka_field *f, int16_t value)
{
    if (value == 0 || e->error != 0) {
        return;
    }
    if (f->kind == KIND_i16 && strcmp(f->name, "error_code") == 0) {
        e->error = value;
    }
}

static void encode_simple(struct encoder *e,
                          const struct kafka_field *f,
                          enum kafka_kind kind,
                          const uint8_t *in)
{
    const void *at = in;
    switch (kind) {
        case KIND_bool:
            buf_put_u8(e->buf, *(const bool *)at ? 1 : 0);
            break;
        case KIND_i8:
            buf_put_u8(e->buf, *in);
            break;
        case KIND_i16:
        case KIND_u16:
            buf_put_be16(e->buf, *(const uint16_t *)at);
            record_first_error(e, f, *(const int16_t *)at);
            break;
        case KIND_i32:
            buf_put_be32(e->buf, *(const uint32_t *)at);
            break;
        case KIND_f64:
            buf_put_be64(e->buf, (uint64_t)value_load(KIND_f64, at));
            break;
        case KIND_i64:
            buf_put_be64(e->buf, *(const uint64_t *)at);
            break;
        case KIND_uvarint:
            buf_put_uvarint(e->buf, *(const uint64_t *)at);
            break;
        case KIND_varint:
            buf_put_varint(e->buf, *(const int64_t *)at);
            break;
        case KIND_uuid:
            buf_append(e->buf, in, sizeof(struct uuid));
            break;
        case KIND_string:
        case KIND_bytes:
        case KIND_records:
            encode_span(e, f, kind, at);
            break;
        default:
            ensure(value_size(kind) > 0); /* otherwise a table has a wrong kind in a list */
            break;
    }
}

/* Writes the count and returns it, or 0 for null. */
static int32_t encode_count(struct encoder *e, const struct kafka_field *f, const uint8_t *in)
{
    int32_t n = value_get_count(f, in);
    ensure(n >= -1);
    ensure(n <= 0 || value_pointer(f, in) != NULL);
    put_length(e, f, KIND_array, n);
    return max(n, 0);
}

/* Copies the elements if they are the first ones of the array that was written last. All topics of
 * a Metadata response share their partitions, of which there may be a million. */
static bool copy_again(struct encoder *e, const struct written *array)
{
    const struct written *last = &e->last;
    if (array->count == 0 || array->count > last->count) {
        return false;
    }
    if (array->items != last->items || array->element != last->element) {
        return false;
    }

    size_t bytes = (size_t)array->count * last->element_bytes;
    for (size_t at = 0; at < bytes; at += COPY_BYTES) {
        size_t part = min(bytes - at, COPY_BYTES);
        uint8_t *to = buf_reserve(e->buf, part);
        memcpy(to, e->buf->data + last->at + at, part);
        e->buf->len += part;
        yield_step(e->yield, part);
    }
    return true;
}

/* Writes structs for which value_is_numbers() holds. Not inlined, to keep the common path short. */
__attribute__((noinline)) static void encode_numbers(struct encoder *e,
                                                     const void *items,
                                                     unsigned fields,
                                                     int32_t count)
{
    const uint64_t *number = items;
    for (int32_t i = 0; i < count; i++) {
        uint8_t *begin = buf_reserve(e->buf, fields * BUF_VARINT_BYTES + 1);
        uint8_t *at = begin;
        for (const uint64_t *end = number + fields; number < end; number++) {
            at = buf_set_uvarint(at, *number);
        }
        if (e->is_flexible) {
            *at++ = 0; /* no tagged fields */
        }
        e->buf->len += (size_t)(at - begin);
        yield_step(e->yield, 0);
    }
}

static void encode_array(struct encoder *e, const struct kafka_field *f, const uint8_t *in)
{
    const struct kafka_schema *element = f->element();
    const uint8_t *items = value_pointer(f, in);
    int32_t count = encode_count(e, f, in);
    struct written array = {.items = items, .element = element, .count = count};
    if (copy_again(e, &array)) {
        return;
    }
    if (array.count > 1 && value_is_numbers(element, e->version)) {
        encode_numbers(e, items, element->field_count, array.count);
        return;
    }

    /* Record the elements' position and size for copy_again(). */
    array.at = e->buf->len;
    for (int32_t i = 0; i < array.count; i++) {
        size_t before = e->buf->len;
        encode_fields(e, element, items + (size_t)i * element->size);
        size_t bytes = e->buf->len - before;
        if (i > 0 && bytes != array.element_bytes) {
            array.items = NULL; /* it could not tell where the first n elements end */
        }
        array.element_bytes = bytes;
        yield_step(e->yield, 0);
    }
    if (array.count > 0) {
        e->last = array;
    }
}

/* Fast path for long lists of compact strings, such as subscriptions. */
static void encode_names(struct encoder *e, const struct span *name, int32_t count)
{
    for (const struct span *end = name + count; name < end; name++) {
        ensure(name->len <= RPC_STRING_BYTES_MAX);
        uint8_t *begin = buf_reserve(e->buf, BUF_VARINT_BYTES + name->len);
        uint8_t *at = buf_set_uvarint(begin, name->len + 1);
        span_copy(at, *name);
        e->buf->len += (size_t)(at - begin) + name->len;
        yield_step(e->yield, name->len);
    }
}

static void encode_list(struct encoder *e, const struct kafka_field *f, const uint8_t *in)
{
    static const struct kafka_field item_field = {.nullable_since = INT8_MAX};
    enum kafka_kind kind = f->item_kind;
    const uint8_t *item = value_pointer(f, in);
    int32_t count = encode_count(e, f, in);
    bool has_compact_strings = kind == KIND_string && e->is_flexible;
    if (count > 0 && has_compact_strings) {
        encode_names(e, (const void *)item, count);
        return;
    }
    for (int32_t n = count; n > 0; n--) {
        encode_simple(e, &item_field, kind, item);
        item += value_size(kind);
        yield_step(e->yield, 0);
    }
}

static void encode_optional(struct encoder *e, const struct kafka_field *f, const uint8_t *in)
{
    const uint8_t *part = value_pointer(f, in);
    ensure(part != NULL || e->version >= f->nullable_since);
    buf_put_u8(e->buf, (uint8_t)(part == NULL ? -1 : 1));
    if (part != NULL) {
        encode_fields(e, f->element(), part);
    }
}

static void encode_value(struct encoder *e, const struct kafka_field *f, const uint8_t *in)
{
    switch (f->kind) {
        case KIND_array:
            encode_array(e, f, in);
            break;
        case KIND_list:
            encode_list(e, f, in);
            break;
        case KIND_nested:
            encode_fields(e, f->element(), in + f->offset);
            break;
        case KIND_optional:
            encode_optional(e, f, in);
            break;
        default:
            encode_simple(e, f, f->kind, in + f->offset);
            break;
    }
}

/* A tagged field begins with its size, which is known only when the value is written. So the value
 * is moved afterwards. */
static void encode_tagged(struct encoder *e, const struct kafka_field *f, const uint8_t *in)
{
    struct buf *buf = e->buf;
    buf_put_uvarint(buf, (uint64_t)f->tag);
    size_t value_at = buf->len;
    encode_value(e, f, in);
    size_t size_at = buf->len;
    buf_put_uvarint(buf, size_at - value_at);

    uint8_t size[BUF_VARINT_BYTES];
    size_t size_len = buf->len - size_at;
    memcpy(size, buf->data + size_at, size_len);
    memmove(buf->data + value_at + size_len, buf->data + value_at, size_at - value_at);
    memcpy(buf->data + value_at, size, size_len);
    e->last.items = NULL; /* it may have been moved */
}

/* A tagged field is left out if it has its default value. */
static bool is_written(const struct encoder *e, const struct kafka_field *f, const uint8_t *in)
{
    return value_is_on_wire(f, e->version) && !value_is_default(f, in);
}

static void encode_fields(struct encoder *e, const struct kafka_schema *schema, const uint8_t *in)
{
    const struct kafka_field *f = schema->fields;
    const struct kafka_field *end = f + schema->field_count;
    for (; f < end && f->tag < 0; f++) {
        if (value_is_on_wire(f, e->version)) {
            encode_value(e, f, in);
        }
    }
    if (!e->is_flexible) {
        return;
    }

    /* The remaining fields are tagged. Their section begins with the count, so it takes two passes.
     */
    uint64_t count = 0;
    for (const struct kafka_field *tagged = f; tagged < end; tagged++) {
        if (is_written(e, tagged, in)) {
            count++;
        }
    }
    buf_put_uvarint(e->buf, count);
    for (; f < end; f++) {
        if (is_written(e, f, in)) {
            encode_tagged(e, f, in);
        }
    }
}

void codec_encode(const struct kafka_schema *schema, int version, const void *in, struct buf *buf)
{
    codec_encode_yielding(schema, version, in, buf, NULL);
}

int16_t codec_encode_yielding(const struct kafka_schema *schema,
                              int version,
                              const void *in,
                              struct buf *buf,
                              struct yield *yield)
{
    ensure(version >= schema->min_version && version <= schema->max_version);
    struct encoder e = {
        .buf = buf,
        .yield = yield,
        .version = version,
        .is_flexible = version >= schema->flexible_since,
    };
    encode_fields(&e, schema, in);
    return e.error;
}

void codec_set_defaults(const struct kafka_schema *schema, void *out)
{
    for (unsigned i = 0; i < schema->field_count; i++) {
        value_set_default(&schema->fields[i], out);
    }
}

void *codec_new(struct arena *arena, const struct kafka_schema *schema, int32_t count)
{
    return codec_new_yielding(arena, schema, count, NULL);
}

void *codec_new_yielding(struct arena *arena,
                         const struct kafka_schema *schema,
                         int32_t count,
                         struct yield *yield)
{
    ensure(count >= 0);
    yield_step(yield, (size_t)count * schema->size); /* as in arena_alloc_yielding() */
    if (count == 0) {
        return arena_alloc(arena, 0);
    }
    uint8_t *structs = arena_alloc_raw(arena, (size_t)count * schema->size);
    memset(structs, 0, schema->size);
    codec_set_defaults(schema, structs);
    for (int32_t i = 1; i < count; i++) {
        memcpy(structs + (size_t)i * schema->size, structs, schema->size);
        yield_step(yield, schema->size);
    }
    return structs;
}
