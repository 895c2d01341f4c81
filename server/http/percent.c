#include "server/http/percent.h"

#include <string.h>

static int hex_digit(uint8_t ch)
{
    if (ch >= '0' && ch <= '9') {
        return ch - '0';
    }
    ch |= 0x20;
    return ch >= 'a' && ch <= 'f' ? ch - 'a' + 10 : -1;
}

bool percent_decode(struct arena *arena, struct span text, bool plus_is_blank, struct span *out)
{
    uint8_t *bytes = arena_alloc(arena, text.len);
    size_t len = 0;
    for (size_t i = 0; i < text.len; i++) {
        uint8_t ch = text.data[i];
        if (ch == '%') {
            int high = i + 2 < text.len ? hex_digit(text.data[i + 1]) : -1;
            int low = i + 2 < text.len ? hex_digit(text.data[i + 2]) : -1;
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

static bool is_plain(uint8_t ch)
{
    return (ch >= 'a' && ch <= 'z') || (ch >= 'A' && ch <= 'Z') || (ch >= '0' && ch <= '9') ||
           ch == '-' || ch == '.' || ch == '_' || ch == '~';
}

char *percent_encode(struct arena *arena, const char *before, struct span segment)
{
    static const char digits[] = "0123456789ABCDEF";
    size_t len = strlen(before);
    char *text = arena_alloc(arena, len + 3 * segment.len + 1);
    memcpy(text, before, len);
    /* A client that follows the path would resolve "." and "..", so these are encoded, too. */
    bool only_dots = segment.len <= 2;
    for (size_t i = 0; i < segment.len; i++) {
        only_dots = only_dots && segment.data[i] == '.';
    }
    for (size_t i = 0; i < segment.len; i++) {
        uint8_t ch = segment.data[i];
        if (is_plain(ch) && !only_dots) {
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
