#include "rpc/base/utf8.h"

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
