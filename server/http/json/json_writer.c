#include "server/http/json/json_writer.h"

#include "server/http/json/to_json.h"

void json_writer_separate(struct buf *out)
{
    uint8_t last = out->len == 0 ? '[' : out->data[out->len - 1];
    if (last != '[' && last != '{' && last != ':') {
        buf_put_u8(out, ',');
    }
}

void json_writer_text(struct buf *out, struct span text)
{
    bool is_plain = !span_is_null(text);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t ch = text.data[i];
        is_plain &= ch >= ' ' && ch <= '~' && ch != '"' && ch != '\\';
    }
    json_writer_separate(out);
    if (is_plain) {
        buf_put_u8(out, '"');
        buf_append(out, text.data, text.len);
        buf_put_u8(out, '"');
    } else {
        to_json_write(out, to_json_text(text));
    }
}

void json_writer_digits(struct buf *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;
    do {
        digits[--at] = (char)('0' + number % 10);
    } while ((number /= 10) > 0);
    buf_append(out, digits + at, sizeof digits - at);
}

void json_writer_number(struct buf *out, int64_t number)
{
    json_writer_separate(out);
    if (number < 0) {
        buf_put_u8(out, '-');
    }
    json_writer_digits(out, number < 0 ? -(uint64_t)number : (uint64_t)number);
}

void json_writer_name(struct buf *out, struct span name)
{
    json_writer_text(out, name);
    buf_put_u8(out, ':');
}

void json_writer_begin_object(struct buf *out)
{
    json_writer_separate(out);
    buf_put_u8(out, '{');
}

void json_writer_end_object(struct buf *out)
{
    buf_put_u8(out, '}');
}

void json_writer_set_text(struct buf *out, const char *name, struct span text)
{
    json_writer_name(out, span_from_cstr(name));
    json_writer_text(out, text);
}

void json_writer_set_number(struct buf *out, const char *name, int64_t number)
{
    json_writer_name(out, span_from_cstr(name));
    json_writer_number(out, number);
}
