#include "server/http/json/json_writer.h"

#include <math.h>
#include <stdio.h>
#include <time.h>

#include "rpc/base/ensure.h"
#include "rpc/base/utf8.h"

void json_writer_separate(struct buf *out)
{
    if (out->len == 0) {
        return;
    }
    uint8_t last = out->data[out->len - 1];
    bool is_first_item = last == '[' || last == '{';
    if (!is_first_item && last != ':') {
        buf_put_u8(out, ',');
    }
}

static void put_escaped(struct buf *out, struct span text)
{
    static const char special[] = "\"\\\b\f\n\r\t";
    static const char letters[] = "\"\\bfnrt"; /* the escape of each special character */
    static const char hex[] = "0123456789ABCDEF";
    static const char replacement[] = "\xef\xbf\xbd"; /* U+FFFD */

    for (size_t i = 0, len; i < text.len; i += len) {
        uint8_t ch = text.data[i];
        const char *found = memchr(special, ch, sizeof special - 1);
        len = utf8_sequence_len(text.data + i, text.len - i);
        if (len == 0) {
            buf_append(out, replacement, sizeof replacement - 1);
            len = 1;
        } else if (found != NULL) {
            buf_append(out, (char[]){'\\', letters[found - special]}, 2);
        } else if (ch < ' ') {
            buf_append(out, (char[]){'\\', 'u', '0', '0', hex[ch >> 4], hex[ch & 15]}, 6);
        } else {
            buf_append(out, text.data + i, len);
        }
    }
}

/* Whether [text] can be copied without escaping or validating it, as most texts can. */
static bool is_plain(struct span text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t ch = text.data[i];
        if (ch < ' ' || ch > '~') {
            return false;
        }
        if (ch == '"' || ch == '\\') {
            return false;
        }
    }
    return true;
}

void json_writer_text(struct buf *out, struct span text)
{
    json_writer_separate(out);
    if (span_is_null(text)) {
        buf_append(out, "null", 4);
        return;
    }

    buf_put_u8(out, '"');
    if (is_plain(text)) {
        buf_append(out, text.data, text.len);
    } else {
        put_escaped(out, text);
    }
    buf_put_u8(out, '"');
}

void json_writer_digits(struct buf *out, uint64_t number)
{
    char digits[20];
    size_t at = sizeof digits;
    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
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

void json_writer_end_array(struct buf *out)
{
    buf_put_u8(out, ']');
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

void json_writer_set_string(struct buf *out, const char *name, const char *text)
{
    json_writer_set_text(out, name, span_from_cstr(text));
}

void json_writer_set_null(struct buf *out, const char *name)
{
    json_writer_set_text(out, name, SPAN_NULL);
}

void json_writer_set_bool(struct buf *out, const char *name, bool value)
{
    const char *text = value ? "true" : "false";
    json_writer_name(out, span_from_cstr(name));
    buf_append(out, text, strlen(text));
}

void json_writer_set_unsigned(struct buf *out, const char *name, uint64_t number)
{
    json_writer_name(out, span_from_cstr(name));
    json_writer_digits(out, number);
}

void json_writer_set_optional(struct buf *out, const char *name, int64_t number)
{
    if (number < 0) {
        json_writer_set_null(out, name);
    } else {
        json_writer_set_number(out, name, number);
    }
}

void json_writer_set_real(struct buf *out, const char *name, double number)
{
    char text[32];
    ensure(isfinite(number));
    int len = snprintf(text, sizeof text, "%.17g", number);
    json_writer_name(out, span_from_cstr(name));
    buf_append(out, text, (size_t)len);
    /* Many parsers choose a number's type by its form. */
    if (strpbrk(text, ".e") == NULL) {
        buf_append(out, ".0", 2);
    }
}

void json_writer_set_time(struct buf *out, const char *name, int64_t wall_ms)
{
    enum { TM_YEAR_MAX = 9999 - 1900 }; /* the format has four digits for the year */
    struct tm parts;
    time_t seconds = (time_t)(wall_ms / 1000);
    bool is_known = wall_ms >= 0 && gmtime_r(&seconds, &parts) != NULL;
    if (!is_known || parts.tm_year > TM_YEAR_MAX) {
        json_writer_set_null(out, name);
        return;
    }

    char text[40];
    size_t len = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(text + len, sizeof text - len, ".%03dZ", (int)(wall_ms % 1000));
    json_writer_set_string(out, name, text);
}

void json_writer_set_uuid(struct buf *out, const char *name, struct uuid uuid)
{
    char text[UUID_TEXT_LEN + 1];
    uuid_format(uuid, text);
    json_writer_set_string(out, name, text);
}

void json_writer_set_object(struct buf *out, const char *name)
{
    json_writer_name(out, span_from_cstr(name));
    buf_put_u8(out, '{');
}

void json_writer_set_array(struct buf *out, const char *name)
{
    json_writer_name(out, span_from_cstr(name));
    buf_put_u8(out, '[');
}
