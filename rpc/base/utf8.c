#include "rpc/base/utf8.h"

#include <stdio.h>

enum { SURROGATE_FIRST = 0xd800, SURROGATE_LAST = 0xdfff, CODE_POINT_MAX = 0x10ffff };

static bool is_continuation(uint8_t byte)
{
    return (byte & 0xc0) == 0x80;
}

/* The length of the character that begins with [lead], or 0 if none can. */
static size_t announced_len(uint8_t lead)
{
    if (lead < 0x80) {
        return 1;
    }
    if (is_continuation(lead) || lead > 0xf4) {
        return 0;
    }
    if (lead < 0xe0) {
        return 2;
    }
    return lead < 0xf0 ? 3 : 4;
}

size_t utf8_sequence_len(const uint8_t *at, size_t left)
{
    size_t len = announced_len(at[0]);
    if (len <= 1) {
        return len;
    }
    if (len > left) {
        return 0;
    }

    uint32_t code = at[0] & (0x7fU >> len);
    for (size_t i = 1; i < len; i++) {
        if (!is_continuation(at[i])) {
            return 0;
        }
        code = code << 6 | (at[i] & 0x3fU);
    }

    static const uint32_t least_code_by_len[] = {0, 0, 0x80, 0x800, 0x10000};
    bool is_overlong = code < least_code_by_len[len];
    bool is_surrogate = code >= SURROGATE_FIRST && code <= SURROGATE_LAST;
    if (is_overlong || is_surrogate || code > CODE_POINT_MAX) {
        return 0;
    }
    return len;
}

bool utf8_is_valid(struct span text)
{
    for (size_t at = 0; at < text.len;) {
        size_t len = utf8_sequence_len(text.data + at, text.len - at);
        if (len == 0) {
            return false;
        }
        at += len;
    }
    return true;
}

size_t utf8_count(struct span text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.len; i++) {
        bool is_continuation = (text.data[i] & 0xc0) == 0x80;
        if (!is_continuation) {
            count++;
        }
    }
    return count;
}

uint32_t utf8_code_point(struct span character)
{
    if (character.len == 1) {
        return character.data[0];
    }
    uint32_t code = character.data[0] & (0x7fU >> character.len);
    for (size_t i = 1; i < character.len; i++) {
        code = code << 6 | (character.data[i] & 0x3fU);
    }
    return code;
}

/* In ascending order. The joiners U+200C and U+200D are absent: Persian and emoji need them. */
static const struct {
    uint16_t first;
    uint16_t last;
} UNPRINTABLE[] = {
    {0x0000, 0x001f}, /* C0 controls */
    {0x007f, 0x009f}, /* DEL and C1 controls */
    {0x061c, 0x061c}, /* Arabic letter mark */
    {0x200b, 0x200b}, /* zero width space */
    {0x200e, 0x200f}, /* directional marks */
    {0x2028, 0x202e}, /* line and paragraph separators, directional embeddings and overrides */
    {0x2060, 0x206f}, /* invisible operators, directional isolates */
    {0xfeff, 0xfeff}, /* byte order mark */
};

/* The length of the character at [at], or 0 if it is invalid or unprintable. */
static size_t printable_len(const uint8_t *at, size_t left)
{
    size_t len = utf8_sequence_len(at, left);
    if (len == 0) {
        return 0;
    }
    uint32_t code = utf8_code_point(span_of(at, len));
    for (size_t i = 0; i < sizeof UNPRINTABLE / sizeof UNPRINTABLE[0]; i++) {
        if (code <= UNPRINTABLE[i].last) {
            return code < UNPRINTABLE[i].first ? len : 0;
        }
    }
    return len;
}

bool utf8_is_printable(struct span text)
{
    for (size_t at = 0; at < text.len;) {
        size_t len = printable_len(text.data + at, text.len - at);
        if (len == 0) {
            return false;
        }
        at += len;
    }
    return true;
}

size_t utf8_escape(char *out, size_t room, struct span text)
{
    size_t written = 0;
    for (size_t at = 0; at < text.len;) {
        char escape[UTF8_ESCAPE_BYTES + 1];
        struct span piece = span_of(text.data + at, printable_len(text.data + at, text.len - at));
        if (piece.len > 0) {
            at += piece.len;
        } else {
            snprintf(escape, sizeof escape, "\\x%02x", text.data[at]);
            piece = span_of(escape, UTF8_ESCAPE_BYTES);
            at++;
        }
        if (piece.len > room - written) {
            break;
        }
        memcpy(out + written, piece.data, piece.len);
        written += piece.len;
    }
    return written;
}
