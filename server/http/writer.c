#include "server/http/writer.h"

#include "server/http/shape.h"

void writer_separate(struct buf *out)
{
    uint8_t last = out->len == 0 ? '[' : out->data[out->len - 1];
    if (last != '[' && last != '{' && last != ':') {
        buf_put_u8(out, ',');
    }
}

void writer_text(struct buf *out, struct span text)
{
    bool is_plain = !span_is_null(text);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t ch = text.data[i];
        is_plain &= ch >= ' ' && ch <= '~' && ch != '"' && ch != '\\';
    }
    writer_separate(out);
    if (is_plain) {
        buf_put_u8(out, '"');
        buf_append(out, text.data, text.len);
        buf_put_u8(out, '"');
    } else {
        shape_write(out, shape_text(text));
    }
}

void writer_digits(struct buf *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;
    do {
        digits[--at] = (char)('0' + number % 10);
    } while ((number /= 10) > 0);
    buf_append(out, digits + at, sizeof digits - at);
}

void writer_number(struct buf *out, int64_t number)
{
    writer_separate(out);
    if (number < 0) {
        buf_put_u8(out, '-');
    }
    writer_digits(out, number < 0 ? -(uint64_t)number : (uint64_t)number);
}

void writer_name(struct buf *out, struct span name)
{
    writer_text(out, name);
    buf_put_u8(out, ':');
}

void writer_begin_object(struct buf *out)
{
    writer_separate(out);
    buf_put_u8(out, '{');
}

void writer_end_object(struct buf *out)
{
    buf_put_u8(out, '}');
}

void writer_set_text(struct buf *out, const char *name, struct span text)
{
    writer_name(out, span_from_cstr(name));
    writer_text(out, text);
}

void writer_set_number(struct buf *out, const char *name, int64_t number)
{
    writer_name(out, span_from_cstr(name));
    writer_number(out, number);
}
