#include "server/http/percent.h"

#include <string.h>

static int hex_digit(uint8_t ch)
{
    if (ch >= '0' && ch <= '9') {
        return ch - '0';
    }
    if (ch >= 'a' && ch <= 'f') {
        return ch - 'a' + 10;
    }
    if (ch >= 'A' && ch <= 'F') {
        return ch - 'A' + 10;
    }
    return -1;
}

bool percent_decode(struct arena *arena, struct span text, bool plus_is_blank, struct span *out)
{
    uint8_t *bytes = arena_alloc(arena, text.len);
    size_t len = 0;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t ch = text.data[i];
        if (ch == '%') {
            if (i + 2 >= text.len) {
                return false;
            }
            int high = hex_digit(text.data[i + 1]);
            int low = hex_digit(text.data[i + 2]);
            if (high < 0 || low < 0) {
                return false;
            }
            ch = (uint8_t)(high << 4 | low);
            i += 2;
        } else if (ch == '+' && plus_is_blank) {
            ch = ' ';
        }
        bytes[len++] = ch;
    }
    *out = span_of(bytes, len);
    return true;
}

/* RFC 3986, section 2.3. */
static bool is_unreserved(uint8_t ch)
{
    bool is_lower = ch >= 'a' && ch <= 'z';
    bool is_upper = ch >= 'A' && ch <= 'Z';
    bool is_digit = ch >= '0' && ch <= '9';
    bool is_mark = ch != '\0' && strchr("-._~", ch) != NULL;
    return is_lower || is_upper || is_digit || is_mark;
}

char *percent_encode(struct arena *arena, const char *before, struct span segment)
{
    static const char digits[] = "0123456789ABCDEF";
    size_t len = strlen(before);
    char *text = arena_alloc(arena, len + 3 * segment.len + 1);
    memcpy(text, before, len);
    /* A client that follows the path would resolve "." and "..", so these are encoded, too. */
    bool only_dots =
        span_equal(segment, SPAN_LITERAL(".")) || span_equal(segment, SPAN_LITERAL(".."));
    for (size_t i = 0; i < segment.len; i++) {
        uint8_t ch = segment.data[i];
        if (is_unreserved(ch) && !only_dots) {
            text[len++] = (char)ch;
        } else {
            text[len++] = '%';
            text[len++] = digits[ch >> 4];
            text[len++] = digits[ch & 15];
        }
    }
    text[len] = '\0';
    return text;
}
