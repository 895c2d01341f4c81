#include "jepsen/logdump/json.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/utf8.h"
#include "rpc/kafka/value.h"

struct printer {
    struct buf *out;
    int version;
    json_name_fn *name;
    void *ctx;
};

void json_print(struct buf *out, const char *format, ...)
{
    char text[1024];
    va_list arguments;
    va_start(arguments, format);
    int n = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    ensure(n >= 0 && (size_t)n < sizeof text);
    buf_append(out, text, (size_t)n);
}

static void put_hex(struct buf *out, struct span bytes)
{
    static const char digits[] = "0123456789abcdef";
    buf_put_u8(out, '"');
    for (size_t i = 0; i < bytes.len; i++) {
        buf_put_u8(out, (uint8_t)digits[bytes.data[i] >> 4]);
        buf_put_u8(out, (uint8_t)digits[bytes.data[i] & 15]);
    }
    buf_put_u8(out, '"');
}

void json_quoted(struct buf *out, struct span text)
{
    if (span_is_null(text)) {
        json_print(out, "null");
        return;
    }
    if (!utf8_is_valid(text)) {
        json_print(out, "{\"hex\":");
        put_hex(out, text);
        json_print(out, "}");
        return;
    }
    buf_put_u8(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c < 0x20 || c == 0x7f) {
            json_print(out, "\\u%04x", c);
        } else {
            if (c == '"' || c == '\\') {
                buf_put_u8(out, '\\');
            }
            buf_put_u8(out, c);
        }
    }
    buf_put_u8(out, '"');
}

static void put_scalar(struct printer *printer, enum kafka_kind kind, const uint8_t *at)
{
    char text[UUID_TEXT_LEN + 1];
    const struct span *span = (const void *)at;
    switch (kind) {
        case KIND_bool:
            json_print(printer->out, *(const bool *)(const void *)at ? "true" : "false");
            break;
        case KIND_f64:
            json_print(printer->out, "%.17g", *(const double *)(const void *)at);
            break;
        case KIND_uvarint:
            json_print(printer->out, "%" PRIu64, (uint64_t)value_load(kind, at));
            break;
        case KIND_uuid:
            uuid_format(*(const struct uuid *)(const void *)at, text);
            json_print(printer->out, "\"%s\"", text);
            break;
        case KIND_string:
            json_quoted(printer->out, *span);
            break;
        case KIND_bytes:
        case KIND_records:
            if (span_is_null(*span)) {
                json_print(printer->out, "null");
            } else {
                put_hex(printer->out, *span);
            }
            break;
        default:
            json_print(printer->out, "%" PRId64, value_load(kind, at));
            break;
    }
}

bool json_is_id(const struct kafka_field *field)
{
    static const char *const names[] = {"group", "topic", "member", "members", "old", "leader"};
    bool is_number = field->kind == KIND_uvarint;
    bool is_number_list = field->kind == KIND_list && field->item_kind == KIND_uvarint;
    if (!is_number && !is_number_list) {
        return false;
    }
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(names[i], field->name) == 0) {
            return true;
        }
    }
    return false;
}

static uint64_t id_at(const uint8_t *at)
{
    return (uint64_t)value_load(KIND_uvarint, at);
}

static void put_names(struct printer *printer, const struct kafka_field *field, const uint8_t *in)
{
    json_print(printer->out, ",\"%s_name\":", field->name);
    if (field->kind == KIND_uvarint) {
        json_quoted(printer->out,
                    printer->name(printer->ctx, field->name, id_at(in + field->offset)));
        return;
    }
    const uint8_t *item = value_pointer(field, in);
    buf_put_u8(printer->out, '[');
    for (int32_t i = 0; i < value_get_count(field, in); i++, item += value_size(KIND_uvarint)) {
        json_print(printer->out, i == 0 ? "" : ",");
        json_quoted(printer->out, printer->name(printer->ctx, field->name, id_at(item)));
    }
    buf_put_u8(printer->out, ']');
}

static void put_struct(struct printer *printer,
                       const struct kafka_schema *schema,
                       const uint8_t *in);

static void put_items(struct printer *printer, const struct kafka_field *field, const uint8_t *in)
{
    const struct kafka_schema *element = field->kind == KIND_array ? field->element() : NULL;
    size_t size = element != NULL ? element->size : value_size(field->item_kind);
    const uint8_t *item = value_pointer(field, in);
    int32_t count = value_get_count(field, in);
    if (count < 0) {
        json_print(printer->out, "null");
        return;
    }
    buf_put_u8(printer->out, '[');
    for (int32_t i = 0; i < count; i++, item += size) {
        json_print(printer->out, i == 0 ? "" : ",");
        if (element != NULL) {
            put_struct(printer, element, item);
        } else {
            put_scalar(printer, field->item_kind, item);
        }
    }
    buf_put_u8(printer->out, ']');
}

static void put_value(struct printer *printer, const struct kafka_field *field, const uint8_t *in)
{
    const uint8_t *part;
    if (strcmp(field->name, "stored_key") == 0 || strcmp(field->name, "server_key") == 0) {
        /* A dump is passed on more freely than a data directory. */
        json_print(printer->out, "\"secret\"");
        return;
    }
    switch (field->kind) {
        case KIND_array:
        case KIND_list:
            put_items(printer, field, in);
            break;
        case KIND_nested:
            put_struct(printer, field->element(), in + field->offset);
            break;
        case KIND_optional:
            part = value_pointer(field, in);
            if (part == NULL) {
                json_print(printer->out, "null");
            } else {
                put_struct(printer, field->element(), part);
            }
            break;
        default:
            put_scalar(printer, field->kind, in + field->offset);
            break;
    }
}

static void put_struct(struct printer *printer,
                       const struct kafka_schema *schema,
                       const uint8_t *in)
{
    bool is_first = true;
    buf_put_u8(printer->out, '{');
    for (unsigned i = 0; i < schema->field_count; i++) {
        const struct kafka_field *field = &schema->fields[i];
        if (!value_is_on_wire(field, printer->version)) {
            continue;
        }
        json_print(printer->out, "%s\"%s\":", is_first ? "" : ",", field->name);
        put_value(printer, field, in);
        if (json_is_id(field)) {
            put_names(printer, field, in);
        }
        is_first = false;
    }
    buf_put_u8(printer->out, '}');
}

void json_struct(struct buf *out,
                 const struct kafka_schema *schema,
                 int version,
                 const void *in,
                 json_name_fn *name,
                 void *ctx)
{
    struct printer printer = {.out = out, .version = version, .name = name, .ctx = ctx};
    put_struct(&printer, schema, in);
}

void json_visit_ids(const struct kafka_schema *schema,
                    const void *in,
                    void (*fn)(void *ctx, const char *field, uint64_t id),
                    void *ctx)
{
    for (unsigned i = 0; i < schema->field_count; i++) {
        const struct kafka_field *field = &schema->fields[i];
        bool is_many = field->kind == KIND_array || field->kind == KIND_list;
        const struct kafka_schema *element = field->kind == KIND_array ? field->element() : NULL;
        const uint8_t *at =
            is_many ? value_pointer(field, in) : (const uint8_t *)in + field->offset;
        int32_t count = is_many ? value_get_count(field, in) : 1;
        for (int32_t n = 0; n < count; n++) {
            if (element != NULL) {
                json_visit_ids(element, at, fn, ctx);
                at += element->size;
            } else if (json_is_id(field)) {
                fn(ctx, field->name, id_at(at));
                at += value_size(KIND_uvarint);
            }
        }
    }
}
