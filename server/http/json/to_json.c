#include "server/http/json/to_json.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/kafka/uuid.h"

void to_json_set(json_t *object, const char *name, json_t *value)
{
    ensure(value != NULL && json_object_set_new_nocheck(object, name, value) == 0);
}

void to_json_add(json_t *array, json_t *value)
{
    ensure(value != NULL && json_array_append_new(array, value) == 0);
}

json_t *to_json_object(void)
{
    json_t *object = json_object();
    ensure(object != NULL);
    return object;
}

json_t *to_json_array(void)
{
    json_t *array = json_array();
    ensure(array != NULL);
    return array;
}

size_t to_json_utf8_len(const uint8_t *at, size_t left)
{
    static const struct {
        uint8_t mask, lead;
        uint32_t min;
    } forms[] = {{0x80, 0x00, 0}, {0xe0, 0xc0, 0x80}, {0xf0, 0xe0, 0x800}, {0xf8, 0xf0, 0x10000}};
    for (size_t n = 0; n < 4; n++) {
        if ((at[0] & forms[n].mask) != forms[n].lead) {
            continue;
        }
        uint32_t code = at[0] & (uint8_t)~forms[n].mask;
        for (size_t i = 1; i <= n; i++) {
            if (i >= left || (at[i] & 0xc0) != 0x80) {
                return 0;
            }
            code = code << 6 | (at[i] & 0x3f);
        }
        bool is_character = code >= forms[n].min && code <= 0x10ffff && (code >> 11) != 0x1b;
        return is_character ? n + 1 : 0;
    }
    return 0;
}

json_t *to_json_text(struct span text)
{
    if (span_is_null(text)) {
        return json_null();
    }
    json_t *json = json_stringn((const char *)text.data, text.len);
    if (json != NULL) {
        return json;
    }
    struct buf repaired = BUF_EMPTY;
    for (size_t i = 0; i < text.len;) {
        size_t n = to_json_utf8_len(text.data + i, text.len - i);
        if (n > 0) {
            buf_append(&repaired, text.data + i, n);
        } else {
            buf_append(&repaired, "\xef\xbf\xbd", 3);
        }
        i += n > 0 ? n : 1;
    }
    json = json_stringn((const char *)repaired.data, repaired.len);
    ensure(json != NULL);
    buf_close(&repaired);
    return json;
}

json_t *to_json_number(uint64_t number)
{
    return json_integer((json_int_t)number);
}

json_t *to_json_optional(int64_t number)
{
    return number < 0 ? json_null() : json_integer(number);
}

json_t *to_json_time(int64_t wall_ms)
{
    char text[40];
    struct tm parts;
    time_t seconds = (time_t)(wall_ms / 1000);
    if (wall_ms < 0 || gmtime_r(&seconds, &parts) == NULL || parts.tm_year > 8099) {
        return json_null();
    }
    size_t len = strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(text + len, sizeof text - len, ".%03dZ", (int)(wall_ms % 1000));
    return json_string(text);
}

json_t *to_json_uuid(struct uuid uuid)
{
    char text[UUID_TEXT_LEN + 1];
    uuid_format(uuid, text);
    return json_string(text);
}

json_t *to_json_cursor(bool any, uint64_t major, uint64_t minor)
{
    char text[48];
    snprintf(text, sizeof text, "%llu.%llu", (unsigned long long)major, (unsigned long long)minor);
    return any ? json_string(text) : json_null();
}

static int append(const char *bytes, size_t len, void *text)
{
    buf_append(text, bytes, len);
    return 0;
}

void to_json_write(struct buf *text, json_t *value)
{
    ensure(json_dump_callback(value, append, text, JSON_COMPACT | JSON_ENCODE_ANY) == 0);
    json_decref(value);
}
