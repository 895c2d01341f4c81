#include "tests/compatibility/releases/record_json.h"

#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/value.h"
#include "server/core/state/records/record.h"

static struct span read_bytes(const json_t *value, struct arena *arena)
{
    struct buf bytes = BUF_EMPTY;
    if (json_is_object(value)) {
        record_json_append(&bytes, value);
    } else {
        ensure(json_is_array(value));
        for (size_t i = 0; i < json_array_size(value); i++) {
            buf_put_u8(&bytes, (uint8_t)json_integer_value(json_array_get(value, i)));
        }
    }
    struct span copy = arena_copy(arena, buf_span(&bytes));
    buf_close(&bytes);
    return copy;
}

static void read_scalar(const json_t *value, enum kafka_kind kind, void *out, struct arena *arena)
{
    switch (kind) {
        case KIND_bool:
            *(bool *)out = json_is_true(value);
            break;
        case KIND_f64:
            *(double *)out = json_number_value(value);
            break;
        case KIND_string:
            *(struct span *)out = span_from_cstr(json_string_value(value));
            break;
        case KIND_bytes:
            *(struct span *)out = read_bytes(value, arena);
            break;
        case KIND_uuid:
            ensure(json_array_size(value) == sizeof(struct uuid));
            memcpy(out, read_bytes(value, arena).data, sizeof(struct uuid));
            break;
        default:
            ensure(json_is_integer(value));
            value_store(kind, out, json_integer_value(value));
            break;
    }
}

static void read_struct(const json_t *object,
                        const struct kafka_schema *schema,
                        uint8_t *out,
                        struct arena *arena);

/* [out] is the struct that has the field. */
static void read_items(const json_t *array,
                       const struct kafka_field *field,
                       uint8_t *out,
                       struct arena *arena)
{
    bool has_structs = field->kind == KIND_array;
    size_t size = has_structs ? field->element()->size : value_size(field->item_kind);
    size_t count = json_array_size(array);
    uint8_t *items = arena_alloc(arena, count * size);
    for (size_t i = 0; i < count; i++) {
        if (has_structs) {
            read_struct(json_array_get(array, i), field->element(), items + i * size, arena);
        } else {
            read_scalar(json_array_get(array, i), field->item_kind, items + i * size, arena);
        }
    }
    memcpy(out + field->offset, &items, sizeof items);
    *value_count(field, out) = (int32_t)count;
}

static void read_struct(const json_t *object,
                        const struct kafka_schema *schema,
                        uint8_t *out,
                        struct arena *arena)
{
    size_t known_fields = 0;
    codec_set_defaults(schema, out);
    for (unsigned i = 0; i < schema->field_count; i++) {
        const struct kafka_field *field = &schema->fields[i];
        const json_t *value = json_object_get(object, field->name);
        if (value == NULL) {
            continue;
        }
        known_fields++;
        if (field->kind == KIND_array || field->kind == KIND_list) {
            read_items(value, field, out, arena);
        } else {
            read_scalar(value, field->kind, out + field->offset, arena);
        }
    }
    ensure(known_fields == json_object_size(object));
}

void record_json_append(struct buf *out, const json_t *record)
{
    enum record_type type = (enum record_type)json_integer_value(json_object_get(record, "type"));
    const struct kafka_schema *schema = record_schema(type);
    ensure(schema != NULL);

    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    uint8_t *body = arena_alloc(&arena, schema->size);
    read_struct(json_object_get(record, "body"), schema, body, &arena);
    record_append(out, type, body);
    arena_close(&arena);
}
