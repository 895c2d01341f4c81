/* Decodes untrusted messages. Every count and length is checked against the remaining bytes before
 * it is used for an allocation or a loop. */
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/limits.h"
#include "rpc/kafka/value.h"

/* For what runs once per field: a call would cost more than reading the field. */
#define PER_FIELD static inline __attribute__((always_inline))

struct decoder {
    struct reader *reader;
    struct arena *arena;
    struct yield *yield;
    int version;
    bool is_flexible;
    size_t elements_left;
    size_t structs_left;
    enum codec_error error;
};

static void decode_fields(struct decoder *d, const struct kafka_schema *schema, uint8_t *out);
static void decode_tagged_section(struct decoder *d,
                                  const struct kafka_field *f,
                                  const struct kafka_field *end,
                                  uint8_t *out);

const char *codec_error_name(enum codec_error error)
{
    switch (error) {
        case CODEC_OK:
            return "ok";
        case CODEC_UNKNOWN_API:
            return "unknown-api";
        case CODEC_UNSUPPORTED_VERSION:
            return "unsupported-version";
        case CODEC_MALFORMED:
            return "malformed";
        case CODEC_LIMIT:
            return "limit";
    }
    return "?";
}

static void fail(struct decoder *d, enum codec_error error)
{
    if (d->error == CODEC_OK) {
        d->error = error;
    }
    reader_fail(d->reader);
}

/* fail() makes the reader fail, too. */
static bool is_failed(const struct decoder *d)
{
    return reader_is_failed(d->reader);
}

/* Reads the count or length of a value of [kind]. -1 means null, which the version must allow. */
PER_FIELD int64_t read_length(struct decoder *d, const struct kafka_field *f, enum kafka_kind kind)
{
    int64_t n;
    if (d->is_flexible) {
        n = (int64_t)reader_uvarint32(d->reader) - 1;
    } else if (kind == KIND_string) {
        n = (int16_t)reader_be16(d->reader);
    } else {
        n = (int32_t)reader_be32(d->reader);
    }
    if (n >= 0) {
        return n;
    }
    if (n != -1 || d->version < f->nullable_since) {
        fail(d, CODEC_MALFORMED);
        return 0;
    }
    return n;
}

PER_FIELD void decode_span(struct decoder *d,
                           const struct kafka_field *f,
                           enum kafka_kind kind,
                           struct span *out)
{
    int64_t n = read_length(d, f, kind);
    if (n > RPC_STRING_BYTES_MAX && kind == KIND_string) {
        fail(d, CODEC_LIMIT);
        return;
    }
    if (n >= 0) {
        const uint8_t *bytes = reader_take(d->reader, (size_t)n);
        *out = bytes == NULL ? SPAN_NULL : span_of(bytes, (size_t)n);
    } else {
        *out = SPAN_NULL;
    }
}

static void decode_uuid(struct decoder *d, uint8_t *out)
{
    const uint8_t *bytes = reader_take(d->reader, sizeof(struct uuid));
    if (bytes != NULL) {
        memcpy(out, bytes, sizeof(struct uuid));
    }
}

/* Reads a value of a kind that a list can have. */
PER_FIELD void decode_simple(struct decoder *d,
                             const struct kafka_field *f,
                             enum kafka_kind kind,
                             uint8_t *out)
{
    void *at = out;
    switch (kind) {
        case KIND_bool:
            *(bool *)at = reader_u8(d->reader) != 0;
            break;
        case KIND_i8:
            *(int8_t *)at = (int8_t)reader_u8(d->reader);
            break;
        case KIND_i16:
        case KIND_u16:
            *(uint16_t *)at = reader_be16(d->reader);
            break;
        case KIND_i32:
            *(uint32_t *)at = reader_be32(d->reader);
            break;
        case KIND_i64:
            *(uint64_t *)at = reader_be64(d->reader);
            break;
        case KIND_f64:
            value_store(KIND_f64, at, (int64_t)reader_be64(d->reader));
            break;
        case KIND_uvarint:
            *(uint64_t *)at = reader_uvarint(d->reader);
            break;
        case KIND_varint:
            *(int64_t *)at = reader_varint(d->reader);
            break;
        case KIND_uuid:
            decode_uuid(d, out);
            break;
        case KIND_string:
        case KIND_bytes:
        case KIND_records:
            decode_span(d, f, kind, at);
            break;
        default:
            ensure(false); /* a table has a wrong kind in a list */
            break;
    }
}

/* Sets the count and returns memory for the items. Returns NULL if there are none, or on
 * failure. An item takes at least [bytes_min] on the wire, and [item_size] in memory. */
PER_FIELD uint8_t *decode_count(struct decoder *d,
                                const struct kafka_field *f,
                                uint8_t *out,
                                size_t bytes_min,
                                size_t item_size)
{
    int64_t n = read_length(d, f, KIND_array);
    *value_count(f, out) = n < 0 ? -1 : 0;
    if (n <= 0) {
        return NULL;
    }
    if ((uint64_t)n > reader_left(d->reader) / bytes_min) {
        fail(d, CODEC_MALFORMED);
        return NULL;
    }

    /* Structs and strings cost more to process than numbers, so they have a lower limit. */
    bool is_expensive = f->kind == KIND_array || value_is_span(f->item_kind);
    size_t structs = is_expensive ? (size_t)n : 0;
    uint8_t *items = NULL;
    if ((uint64_t)n <= d->elements_left && structs <= d->structs_left) {
        items = arena_try_alloc(d->arena, (size_t)n * item_size, d->yield);
    }
    if (items == NULL) {
        fail(d, CODEC_LIMIT);
        return NULL;
    }
    d->elements_left -= (size_t)n;
    d->structs_left -= structs;
    *value_count(f, out) = (int32_t)n;
    *(void **)(void *)(out + f->offset) = items;
    return items;
}

/* Array values are mostly either one byte long or large ids. */
PER_FIELD uint64_t decode_number(struct reader *reader)
{
    if (reader_left(reader) > 0 && *reader->at < 0x80) {
        return *reader->at++;
    }
    return reader_large_uvarint(reader);
}

/* Reads the tagged section that ends a struct in flexible versions. It is usually empty. */
PER_FIELD void decode_end(struct decoder *d,
                          const struct kafka_field *tagged,
                          const struct kafka_field *end,
                          uint8_t *out)
{
    if (!d->is_flexible) {
        return;
    }
    struct reader *reader = d->reader;
    if (reader_left(reader) > 0 && *reader->at == 0) {
        reader->at++;
    } else {
        decode_tagged_section(d, tagged, end, out);
    }
}

/* Reads a struct that value_is_numbers(). */
PER_FIELD void decode_numbers(struct decoder *d, const struct kafka_schema *schema, uint8_t *out)
{
    struct reader *reader = d->reader;
    for (uint64_t *at = (void *)out, *end = at + schema->field_count; at < end; at++) {
        *at = decode_number(reader);
    }
    decode_end(d, schema->fields, schema->fields, out);
}

static void decode_array(struct decoder *d, const struct kafka_field *f, uint8_t *out)
{
    const struct kafka_schema *element = f->element();
    uint8_t *item = decode_count(d, f, out, 1, element->size);
    if (item == NULL) {
        return;
    }
    int32_t count = *value_count(f, out);
    bool is_numbers = count > 1 && value_is_numbers(element, d->version);
    for (int32_t left = count; left > 0 && !is_failed(d); left--) {
        if (is_numbers) {
            decode_numbers(d, element, item);
        } else {
            decode_fields(d, element, item);
        }
        item += element->size;
        yield_steps(d->yield, 1);
    }
}

/* Fast path for long partition lists. decode_count() has checked the bounds. */
static void decode_i32s(struct decoder *d, uint8_t *out, size_t count)
{
    enum { PIECE = 256 };
    const uint8_t *in = reader_take(d->reader, count * sizeof(uint32_t));
    for (size_t i = 0; i < count;) {
        size_t piece = min(count - i, PIECE);
        for (size_t end = i + piece; i < end; i++, in += sizeof(uint32_t)) {
            ((uint32_t *)(void *)out)[i] =
                (uint32_t)in[0] << 24 | (uint32_t)in[1] << 16 | (uint32_t)in[2] << 8 | in[3];
        }
        yield_steps(d->yield, (int64_t)piece);
    }
}

/* Fast path for long subscriptions: reads compact strings while their length prefix is one byte.
 * Returns the number read. */
static int32_t decode_short_strings(struct reader *r, struct span *out, int32_t max_count)
{
    const uint8_t *at = r->at;
    const uint8_t *end = r->end;
    int32_t n = 0;
    while (n < max_count && at < end) {
        /* The prefix is the length plus one, which equals the size of the prefix and the string. */
        size_t size = *at;
        bool is_short = size > 0 && size < 0x80;
        if (!is_short || size > (size_t)(end - at)) {
            break;
        }
        out[n++] = span_of(at + 1, size - 1);
        at += size;
    }
    r->at = at;
    return n;
}

/* A lower bound for the size of a list's item on the wire. */
static size_t item_bytes_min(const struct decoder *d, enum kafka_kind kind)
{
    if (value_is_varint(kind)) {
        return 1;
    }
    if (value_is_span(kind)) {
        return d->is_flexible ? 1 : 2; /* the length prefix */
    }
    return value_size(kind);
}

static void decode_list(struct decoder *d, const struct kafka_field *f, uint8_t *out)
{
    /* The list may be null, but its items never are. */
    static const struct kafka_field item_field = {.nullable_since = INT8_MAX};
    enum kafka_kind kind = f->item_kind;
    size_t size = value_size(kind);
    uint8_t *item = decode_count(d, f, out, item_bytes_min(d, kind), size);
    if (item == NULL) {
        return;
    }
    if (kind == KIND_i32) {
        decode_i32s(d, item, (size_t)*value_count(f, out));
        return;
    }

    int32_t n = *value_count(f, out);
    /* The fast path counts no steps, so a task that has to yield cannot use it. */
    bool has_compact_strings = kind == KIND_string && d->is_flexible;
    if (has_compact_strings && d->yield == NULL) {
        int32_t done = decode_short_strings(d->reader, (void *)item, n);
        item += (size_t)done * size;
        n -= done;
    }
    for (; n > 0 && !is_failed(d); n--) {
        if (kind == KIND_string) { /* lists of names and of ids may be long */
            decode_span(d, &item_field, KIND_string, (void *)item);
        } else if (kind == KIND_uvarint) {
            *(uint64_t *)(void *)item = decode_number(d->reader);
        } else {
            decode_simple(d, &item_field, kind, item);
        }
        item += size;
        yield_steps(d->yield, 1);
    }
}

/* An optional struct begins with a byte that is negative for null. */
static void decode_optional(struct decoder *d, const struct kafka_field *f, uint8_t *out)
{
    void **at = (void **)(void *)(out + f->offset);
    *at = NULL;
    int8_t marker = (int8_t)reader_u8(d->reader);
    if (marker < 0) {
        if (d->version < f->nullable_since) {
            fail(d, CODEC_MALFORMED);
        }
        return;
    }
    const struct kafka_schema *element = f->element();
    uint8_t *part = arena_try_alloc(d->arena, element->size, NULL);
    if (part == NULL) {
        fail(d, CODEC_LIMIT);
        return;
    }
    decode_fields(d, element, part);
    *at = part;
}

PER_FIELD void decode_value(struct decoder *d, const struct kafka_field *f, uint8_t *out)
{
    switch (f->kind) {
        case KIND_array:
            decode_array(d, f, out);
            break;
        case KIND_list:
            decode_list(d, f, out);
            break;
        case KIND_nested:
            decode_fields(d, f->element(), out + f->offset);
            break;
        case KIND_optional:
            decode_optional(d, f, out);
            break;
        default:
            decode_simple(d, f, f->kind, out + f->offset);
            break;
    }
}

/* Reads one tagged field. The value must take exactly the field's bytes. */
static void decode_tagged(struct decoder *d,
                          const struct kafka_field *f,
                          struct span bytes,
                          uint8_t *out)
{
    struct reader *whole = d->reader;
    struct reader part = reader_of(bytes);
    d->reader = &part;
    decode_value(d, f, out);
    d->reader = whole;
    if (reader_is_failed(&part) || reader_left(&part) > 0) {
        fail(d, CODEC_MALFORMED);
    }
}

/* Reads the tagged fields of a struct. Their numbers must ascend (KIP-482), so each occurs once.
 * Unknown ones are skipped. [f] to [end] are the descriptors of the tagged fields. */
static void decode_tagged_section(struct decoder *d,
                                  const struct kafka_field *f,
                                  const struct kafka_field *end,
                                  uint8_t *out)
{
    uint32_t count = reader_uvarint32(d->reader);
    if (count > RPC_TAGGED_FIELDS_MAX) {
        fail(d, CODEC_LIMIT);
        return;
    }
    int64_t last = -1;
    for (; count > 0 && !is_failed(d); count--) {
        uint32_t tag = reader_uvarint32(d->reader);
        uint32_t size = reader_uvarint32(d->reader);
        const uint8_t *bytes = reader_take(d->reader, size);
        if (bytes == NULL || tag <= last) {
            fail(d, CODEC_MALFORMED);
            return;
        }
        last = tag;
        yield_steps(d->yield, 1);

        /* The descriptors ascend too, so the search continues where it stopped. */
        while (f < end && f->tag < last) {
            f++;
        }
        bool is_known = f < end && f->tag == last;
        if (is_known && value_is_on_wire(f, d->version)) {
            decode_tagged(d, f, span_of(bytes, size), out);
        }
    }
}

static void decode_fields(struct decoder *d, const struct kafka_schema *schema, uint8_t *out)
{
    const struct kafka_field *f = schema->fields;
    const struct kafka_field *end = f + schema->field_count;
    int version = d->version;
    for (; f < end && f->tag < 0; f++) {
        if (value_is_on_wire(f, version)) {
            decode_value(d, f, out);
        } else {
            value_set_default(f, out);
        }
        if (is_failed(d)) {
            return;
        }
    }

    /* The remaining fields are tagged. A sender omits those that have their default value. */
    for (const struct kafka_field *tagged = f; tagged < end; tagged++) {
        if (value_is_varint(tagged->kind)) { /* a fast path: each row of a snapshot has some */
            *(int64_t *)(void *)(out + tagged->offset) = tagged->initial;
        } else {
            value_set_default(tagged, out);
        }
    }
    decode_end(d, f, end, out);
}

static enum codec_error decode(struct decoder *d, const struct kafka_schema *schema, void *out)
{
    if (d->version < schema->min_version || d->version > schema->max_version) {
        return CODEC_UNSUPPORTED_VERSION;
    }
    d->is_flexible = d->version >= schema->flexible_since;
    decode_fields(d, schema, out);
    /* The reader fails by itself at the end of its bytes, and at an invalid varint. */
    if (is_failed(d) && d->error == CODEC_OK) {
        return CODEC_MALFORMED;
    }
    return d->error;
}

enum codec_error codec_decode_yielding(const struct kafka_schema *schema,
                                       int version,
                                       struct reader *reader,
                                       struct arena *arena,
                                       void *out,
                                       struct yield *yield)
{
    struct decoder d = {
        .reader = reader,
        .arena = arena,
        .yield = yield,
        .version = version,
        .elements_left = RPC_ELEMENTS_MAX,
        .structs_left = RPC_STRUCTS_MAX,
    };
    return decode(&d, schema, out);
}

enum codec_error codec_decode(const struct kafka_schema *schema,
                              int version,
                              struct reader *reader,
                              struct arena *arena,
                              void *out)
{
    return codec_decode_yielding(schema, version, reader, arena, out, NULL);
}

enum codec_error codec_decode_trusted(const struct kafka_schema *schema,
                                      int version,
                                      struct reader *reader,
                                      struct arena *arena,
                                      void *out)
{
    struct decoder d = {
        .reader = reader,
        .arena = arena,
        .version = version,
        .elements_left = INT32_MAX,
        .structs_left = INT32_MAX,
    };
    return decode(&d, schema, out);
}

enum codec_error codec_decode_large(const struct kafka_schema *schema,
                                    int version,
                                    struct reader *reader,
                                    struct arena *arena,
                                    void *out,
                                    struct yield *yield)
{
    struct decoder d = {
        .reader = reader,
        .arena = arena,
        .yield = yield,
        .version = version,
        .elements_left = INT32_MAX,
        .structs_left = INT32_MAX,
    };
    return decode(&d, schema, out);
}
